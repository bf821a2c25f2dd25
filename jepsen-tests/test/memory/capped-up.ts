import { LEDGERMQ } from '@ledgermq/harness';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { freePortOfUp } from '@ledgermq/harness/cluster';

export const MIB: number = 1024 * 1024;
export const CAP_MIB = 512;

/** What a program sees in a container of this size. A test cannot create one, so it compares the peak of each process with the cap. */
const CAPPED = {
  ...process.env,
  LEDGERMQ_MEMORY_BYTES: String(CAP_MIB * MIB),
  NODE_OPTIONS: `--max-old-space-size=${CAP_MIB / 2}`,
};

/** Empty if the process has ended. */
function procFile(pid: number | undefined, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** The most memory that a process has had; NaN if it has ended. */
export function peakMibOf(pid: number | undefined): number {
  return Math.round(Number(/^VmHWM:\s+(\d+)/m.exec(procFile(pid, 'status'))?.[1]) / 1024);
}

/** `ledgermq up` with one node, and the cap for each of its processes. */
export class CappedUp {
  /** What it has printed. */
  output: string = '';
  #child: ChildProcess | null = null;

  async start(): Promise<void> {
    const args = [
      'up',
      '--ephemeral',
      '--nodes=1',
      '--groups=1',
      '--flush=ASYNC_FLUSH',
      `--port=${await freePortOfUp()}`,
    ];
    const child = spawn(process.execPath, [LEDGERMQ, ...args], {
      env: CAPPED,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#child = child;
    await new Promise<void>((resolve, reject) => {
      child.once('exit', () => reject(new Error(this.output)));
      createInterface({ input: child.stdout }).on('line', (line) => {
        this.output += `${line}\n`;
        if (line.startsWith('Press Ctrl-C')) resolve();
        if (line.startsWith('No master')) reject(new Error(line));
      });
    });
  }

  address(name: 'console' | 'name server' | 'gRPC'): string {
    const address = new RegExp(`^${name} +(\\S+:\\d+)`, 'm').exec(this.output)?.[1];
    if (address === undefined) throw new Error(this.output);
    return address;
  }

  /** Its own, and those of its children, by program. */
  pids(): Map<string, number> {
    const own = this.#child?.pid ?? NaN;
    const children = readdirSync('/proc')
      .map(Number)
      .filter((pid) => procFile(pid, 'status').includes(`\nPPid:\t${own}\n`));
    const nameOf = (pid: number): string =>
      /console(?=-of-up)|(broker|gateway|namesrv)(?=\/dist)/.exec(procFile(pid, 'cmdline'))?.[0] ?? '';
    return new Map([['up', own], ...children.map((pid) => [nameOf(pid), pid] as const)]);
  }

  /** Runs a client of this cluster under the cap, and counts the lines that it prints. */
  async run(...args: string[]): Promise<{ code: unknown; lines: number; peakMib: number }> {
    const env = { ...CAPPED, NAMESRV_ADDR: this.address('name server') };
    const child = spawn(process.execPath, args, {
      env,
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: 100_000,
    });
    let [lines, peakMib] = [0, 0];
    const watch = setInterval(() => (peakMib = peakMibOf(child.pid) || peakMib), 10);
    child.stdout.on('data', (chunk: Buffer) => {
      for (let at = chunk.indexOf('\n'); at >= 0; at = chunk.indexOf('\n', at + 1)) lines += 1;
    });
    const [code] = (await once(child, 'close')) as unknown[];
    clearInterval(watch);
    return { code, lines, peakMib };
  }

  async stop(): Promise<void> {
    if (this.#child?.kill('SIGTERM') === true) await once(this.#child, 'exit');
  }
}
