import { fileURLToPath } from 'node:url';
import { Program, until, type Owner } from '@ledgermq/harness';
import type { RecordedJobs } from '../../src/history/recorded-jobs.ts';
import type { Role } from './names.ts';

const PROGRAM = fileURLToPath(new URL('./worker-program.js', import.meta.url));

/** A fixed number of processes with workers. */
export class WorkerProcesses {
  readonly #launch: () => Program;
  readonly #programs: Program[];
  readonly #killed: Program[] = [];

  constructor(owner: Owner, role: Role, namesrvAddr: string, count: number) {
    this.#launch = () => new Program(process.execPath, [PROGRAM, role, namesrvAddr], {}, owner);
    this.#programs = Array.from({ length: count }, this.#launch);
  }

  async ready(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.printed(/^ready$/)));
  }

  recordHandled(jobs: RecordedJobs): void {
    for (const { stdout } of [...this.#killed, ...this.#programs])
      for (const [, group = '', id = '', at] of stdout.matchAll(/^handled (\S+) (\S+) (\d+)$/gm))
        jobs.mark('handled', { group, id, at: Number(at) - jobs.startedAt });
  }

  /** Kills the first process in which a handler starts after `feed` was called, and starts another. */
  async killBusy(feed: () => Promise<unknown>): Promise<void> {
    const before = this.#programs.map(({ stdout }) => stdout.length);
    const isBusy = ({ stdout }: Program, at: number): boolean => stdout.includes('started', before[at]);
    const kill = async (): Promise<void> => {
      const victim = await until(() => this.#programs.find(isBusy), 'a handler starts');
      await victim.stop('SIGKILL');
      this.#killed.push(victim);
      this.#programs[this.#programs.indexOf(victim)] = this.#launch();
    };
    await Promise.all([feed(), kill()]);
  }
}
