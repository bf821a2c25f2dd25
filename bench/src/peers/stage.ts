import { cpuSeconds } from '@ledgermq/cluster';
import { execFileSync } from 'node:child_process';
import type { Client } from './clients.ts';
import { LOADS, type LoadName, type Outcome, type Timing } from './loads.ts';
import type { SlowDisk } from './slow-disk.ts';
import type { System, SystemName } from './systems.ts';

export interface Cell {
  readonly system: System;
  readonly client: Client;
  readonly load: LoadName;
  readonly variant: string;
}

export interface Measurement extends Outcome {
  readonly system: SystemName;
  readonly client: Client['name'];
  readonly load: LoadName;
  readonly variant: string;
  readonly messagesPerSecond: number;
  /** CPU time per message, by the name of the process; the client is one of them. */
  readonly micros: Readonly<Record<string, number>>;
}

/** Lets one system and one client run. All others are suspended with SIGSTOP, because an idle server still uses the processor. */
export class Stage implements Disposable {
  readonly #directory: string;
  readonly #systems: readonly System[];
  readonly #clients: readonly Client[];

  readonly #disk: SlowDisk | null;
  #running: System | null = null;

  constructor(
    directory: string,
    systems: readonly System[],
    clients: readonly Client[],
    disk: SlowDisk | null,
  ) {
    this.#disk = disk;
    this.#directory = directory;
    this.#systems = systems;
    this.#clients = clients.filter(({ pid }) => pid !== process.pid);
  }

  /** Also writes out what the previous turn has left in the page cache. */
  async give(system: System | null, client: Client): Promise<void> {
    this.#signal('SIGSTOP', (one) => one !== system && one !== client);
    execFileSync('sync', ['--file-system', this.#directory]);
    this.#signal('SIGCONT', (one) => one === system || one === client);
    if (system !== this.#running) await system?.recovered?.();
    this.#running = system;
  }

  async measure({ system, client, load, variant }: Cell, timing: Timing): Promise<Measurement> {
    await this.give(system, client);
    const pids = [...system.pids(), ['client', client.pid] as const];
    const used = new Map<string, number>();
    const add = (sign: number): void => {
      for (const [name, pid] of pids)
        used.set(name, (used.get(name) ?? 0) + sign * (cpuSeconds(pid) ?? Number.NaN));
    };
    const window = { open: () => add(-1), close: () => add(1) };
    this.#disk?.delay(LOADS[load].syncMs ?? 0);
    const outcome = await client.turn(system.address, LOADS[load], variant, timing, window);
    this.#disk?.delay(0);
    return {
      ...{ system: system.name, client: client.name, load, variant, ...outcome },
      messagesPerSecond: outcome.messages / outcome.seconds,
      micros: Object.fromEntries(
        [...used].map(([name, seconds]) => [name, (seconds * 1e6) / outcome.messages]),
      ),
    };
  }

  [Symbol.dispose](): void {
    this.#signal('SIGCONT', () => true);
  }

  #signal(signal: NodeJS.Signals, concerns: (one: System | Client) => boolean): void {
    const pids = [
      ...this.#systems.filter(concerns).flatMap((system) => [...system.pids().values()]),
      ...this.#clients.filter(concerns).map(({ pid }) => pid),
    ];
    // A process that has ended fails its next turn.
    for (const pid of pids) if (cpuSeconds(pid) !== null) process.kill(pid, signal);
  }
}
