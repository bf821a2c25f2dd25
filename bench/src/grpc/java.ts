import { join } from 'node:path';
import { JavaProgram } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';

export interface Load {
  readonly action: 'send' | 'receive';
  /** A receive counts until its messages are acknowledged. */
  readonly inFlight: number;
}

export interface Turn {
  readonly messages: number;
  readonly failed: number;
  readonly seconds: number;
  readonly p50Ms: number;
}

/** The arguments of `java` that run a source file of `bench/grpc`. */
export function withSdk(file: string): string[] {
  return ['-cp', join(ROCKETMQ_PROJECT, 'target/sdk/*'), join(ROCKETMQ_PROJECT, file)];
}

/** One process of `Load.java`, which serves all systems. */
export class JavaClient extends JavaProgram {
  /** @param home gets the logs of the SDK */
  constructor(home: string, topic: string, bodyBytes: number) {
    super(home, [...withSdk('Load.java'), topic, String(bodyBytes)]);
  }

  turn(address: string, { action, inFlight }: Load, ms: number): Promise<Turn> {
    return this.ask(`${action} ${address} ${inFlight} ${Math.round(ms)}`);
  }

  /** Closes the producer and consumer of a system, which would go on calling it. */
  async leave(address: string): Promise<void> {
    await this.ask(`leave ${address}`);
  }
}
