import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const MIB = 1024 * 1024;
const FILE_BYTES = 512;
const PAGE_BYTES = 4_096;
/** The words and the kinds of files of volume.c. */
const Word = {
  RATE: 0,
  OPERATIONS: 1,
  LATENCY: 2,
  CACHE: 3,
  EVICTIONS: 4,
  COUNTS: 8,
  TURN_WAIT: 11,
  READS: 16,
};
const KINDS = ['log', 'ConsumeQueue', 'key index', 'snapshots', 'hints', 'other'];

/** The cheapest general-purpose volume of a large cloud. */
const MODEL = {
  bytesPerSecond: 125 * MIB,
  operationsPerSecond: 3_000,
  latencyUs: 1_000,
  cacheBytes: 512 * MIB,
};

export interface VolumeCounts {
  readonly readBytes: number;
  /** The longest time for which one event-loop iteration has waited for the volume; NaN on a real disk. */
  readonly turnWaitMaxMs: number;
  /** For each kind of file that an event loop has waited for: how often, and for how long in all. */
  readonly loopReads: readonly string[];
}

export interface Disk {
  slowDown(): void;
  emptyCache(): void;
  resetCounts(): void;
  counts(): VolumeCounts;
}

/** Compiles volume.c, and returns the path of the library. @throws Error without a C compiler */
export function buildVolume(directory: string): string {
  const source = fileURLToPath(new URL('../../../cold/volume.c', import.meta.url));
  const library = join(directory, 'volume.so');
  execFileSync('cc', ['-std=gnu23', '-O2', '-shared', '-fPIC', '-o', library, source, '-lpthread']);
  return library;
}

/** The modelled volume of one node. It takes no time until `slowDown`. */
export class Volume implements Disk {
  /** The command that starts a node on it. */
  readonly launcher: readonly string[];
  readonly #file: string;
  #evictions = 0;

  constructor(library: string, dataDir: string, file: string) {
    this.#file = file;
    writeFileSync(file, Buffer.alloc(FILE_BYTES));
    this.#set(Word.OPERATIONS, [MODEL.operationsPerSecond, MODEL.latencyUs, MODEL.cacheBytes / PAGE_BYTES]);
    const settings = { LD_PRELOAD: library, UV_USE_IO_URING: 0, VOLUME_DIR: dataDir, VOLUME_FILE: file };
    this.launcher = ['env', ...Object.entries(settings).map(([name, value]) => `${name}=${value}`)];
  }

  slowDown(): void {
    this.#set(Word.RATE, [MODEL.bytesPerSecond]);
  }

  emptyCache(): void {
    this.#set(Word.EVICTIONS, [(this.#evictions += 1)]);
  }

  resetCounts(): void {
    this.#set(Word.COUNTS, new Array<number>(FILE_BYTES / 8 - Word.COUNTS).fill(0));
  }

  counts(): VolumeCounts {
    const words = readFileSync(this.#file);
    const word = (at: number): number => Number(words.readBigInt64LE(8 * at));
    const rows = KINDS.map((kind, number) => ({
      kind,
      pool: Word.READS + 6 * number,
      loop: Word.READS + 6 * number + 3,
    }));
    return {
      readBytes: rows.reduce((sum, { pool, loop }) => sum + word(pool + 1) + word(loop + 1), 0),
      turnWaitMaxMs: word(Word.TURN_WAIT) / 1_000,
      loopReads: rows
        .filter(({ loop }) => word(loop) > 0)
        .map(({ kind, loop }) => `${kind} ${word(loop)} in ${Math.round(word(loop + 2) / 1_000)} ms`),
    };
  }

  /** The node has the file mapped into its memory, so it must not be truncated. */
  #set(first: number, values: readonly number[]): void {
    const fd = openSync(this.#file, 'r+');
    writeSync(fd, BigInt64Array.from(values, BigInt), 0, 8 * values.length, 8 * first);
    closeSync(fd);
  }
}
