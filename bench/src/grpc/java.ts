import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export const PROJECT: string = fileURLToPath(new URL('../../../grpc', import.meta.url));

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

/** @throws Error */
export function downloadLibraries(): void {
  const args = ['-q', '-B', '-Dstyle.color=never', 'process-classes'];
  if (spawnSync('mvn', args, { cwd: PROJECT, stdio: 'inherit' }).status !== 0)
    throw new Error('RocketMQ could not be downloaded; this benchmark needs Java and Maven');
}

export async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** One process of `Load.java`, which serves all systems, so that none has a client that is better compiled. */
export class JavaClient implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #lines: AsyncIterator<string>;

  /** @param home gets the logs of the SDK */
  constructor(home: string, topic: string, bodyBytes: number) {
    const options = ['-Xmx1g', '-XX:+UseParallelGC', `-Duser.home=${home}`, '-cp', 'target/sdk/*'];
    const child = spawn('java', [...options, 'Load.java', topic, String(bodyBytes)], {
      cwd: PROJECT,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    // The next turn reports that the program has ended.
    child.stdin.on('error', () => undefined);
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  async turn(address: string, { action, inFlight }: Load, ms: number): Promise<Turn> {
    this.#child.stdin?.write(`${action} ${address} ${inFlight} ${Math.round(ms)}\n`);
    for (let line = await this.#lines.next(); line.done !== true; line = await this.#lines.next())
      if (line.value.startsWith('{')) return JSON.parse(line.value) as Turn;
    throw new Error('the Java client has ended');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return kill(this.#child);
  }
}
