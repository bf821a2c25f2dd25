/**
 * `npm run bench:store [-- --only PART... --gigabytes N --messages N --rounds N --dir PATH --json FILE]`.
 *
 * Measures the store and the parts directly above it. Compared variants run alternately, because absolute values on a
 * shared machine drift more than ratios. This is a report, not a test: a missed target is only printed.
 */
import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { count, positive } from '../options.ts';
import { machine, printVerdicts, type Verdict, writeReport } from '../report.ts';
import { MemoryWatch, type MemoryPeak } from './memory-watch.ts';
import type { Figure } from './part.ts';
import { parts } from './parts.ts';

interface Options {
  readonly only?: readonly string[];
  readonly gigabytes: number;
  readonly messages: number;
  readonly rounds: number;
  readonly dir: string;
  readonly json?: string;
}

interface PartReport {
  readonly part: string;
  readonly seconds: number;
  readonly figures: readonly Figure[];
  readonly verdicts: readonly Verdict[];
  readonly memory: MemoryPeak;
  readonly details: unknown;
}

const HELP = `
Parts:
  queue-memory  heap per queue with 50,000 queues, before and after a restart
  append        the log compared with a plain file; on a memory file system, its CPU cost alone
  index         CPU time and disk space per message of each index and of the state machine
  queues        throughput and open files with one queue and with 50,000
  snapshot      size and duration of snapshots under load, and the longest event-loop iteration
  start         time from process start to master after kill -9
  backlog       four consumers read old messages, alone and during sends;
                node bench/dist/src/backlog.js --help has more options
  scale         CPU time of a send, memory and start with many small stored messages, and with a tenth of them

With 10 GB of log it needs 25 GB of disk space, and with 10^8 messages 30 GB.
Figures with an empty page cache need root.
On a machine with other load, rely on ratios and CPU times.`;

const program = new Command('bench:store')
  .description('measure the store: appends, indexes, many queues, snapshots, start-up')
  .addOption(new Option('--only <part...>', 'parts to run').choices(parts.map(({ name }) => name)))
  .option('--gigabytes <n>', 'log size for the start-up and backlog parts', positive, 10)
  .option('--messages <n>', 'stored messages for the scale part', positive, 100_000_000)
  .option('--rounds <n>', 'repetitions of comparisons', count, 3)
  .option('--dir <path>', 'directory on the disk to measure', tmpdir())
  .option('--json <file>', 'also write the report to this file')
  .addHelpText('after', HELP);
program.parse();
const options = program.opts<Options>();

mkdirSync(options.dir, { recursive: true });
const directory = mkdtempSync(join(options.dir, 'ledgermq-store-bench-'));
const { bsize, blocks, bavail } = statfsSync(directory);
const report = {
  method:
    `1 KiB bodies (scale: 16 bytes), one process, one replica; medians of ${options.rounds} rounds, compared variants run alternately; ` +
    'bytes per message are disk space, us/message are CPU time; index values include checkpoints',
  machine: {
    ...machine(),
    diskGB: Math.round((bsize * blocks) / 1e9),
    diskFreeGB: Math.round((bsize * bavail) / 1e9),
  },
  parts: [] as PartReport[],
};

try {
  for (const { name, run } of parts) {
    if (options.only !== undefined && !options.only.includes(name)) continue;
    const folder = join(directory, name);
    mkdirSync(folder);
    console.log(`\n== ${name}`);
    const memory = new MemoryWatch();
    const began = performance.now();
    const { gigabytes, messages, rounds } = options;
    const say = (text: string): void => console.log(`   ${text}`);
    const result = await run({ directory: folder, gigabytes, messages, rounds, say });
    const seconds = (performance.now() - began) / 1000;
    const { figures, verdicts, details = null } = result;
    const part = { part: name, seconds, figures, verdicts, memory: memory.stop(), details };
    report.parts.push(part);
    printPart(part);
    rmSync(folder, { recursive: true });
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
console.log(`\n${report.method}\n${JSON.stringify(report.machine)}\n`);
printVerdicts(report.parts.flatMap(({ verdicts }) => verdicts));
console.log(JSON.stringify(report));
writeReport(options.json, report);

function printPart({ figures, verdicts, memory, seconds }: PartReport): void {
  const { heapMB, rssMB, arrayBuffersMB } = memory;
  const rows = [
    ...figures,
    { name: 'largest heap', value: heapMB, unit: 'MB' },
    { name: 'largest array buffers', value: arrayBuffersMB, unit: 'MB' },
    { name: 'largest resident memory', value: rssMB, unit: 'MB' },
    { name: 'duration of this part', value: seconds, unit: 's' },
  ];
  const width = Math.max(...rows.map(({ name }) => name.length));
  for (const { name, value, unit } of rows) {
    const digits = Math.abs(value) < 100 && !Number.isInteger(value) ? 2 : 0;
    console.log(`${name.padEnd(width)}  ${value.toFixed(digits).padStart(10)} ${unit}`);
  }
  printVerdicts(verdicts);
}
