/** Loaded into a node with `--import`. From SIGUSR2 on, it slows the node down as the query of its URL says: see `Throttle`. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const THREAD_TIMES = '/proc/thread-self/schedstat';
/** An idle event loop saves up its share of this time. */
const CREDIT_MS = 20;
const ALL_FILES = -1;

const neverChanged = new Int32Array(new SharedArrayBuffer(4));

function blockUntil(time: number): void {
  Atomics.wait(neverChanged, 0, 0, time - performance.now());
}

/** Unless it is shared, each file has the whole rate, so that indexes take nothing from the known capacity of the log. */
function slowDisk(bytesPerSecond: number, syncMs: number, isShared: boolean): void {
  const { writeSync, writevSync, fdatasync, fdatasyncSync, closeSync } = fs;
  const unsynced = new Map<number, number>();
  const busyUntil = new Map<number, number>();
  const counted =
    (write: (fd: number, ...rest: never[]) => number) =>
    (fd: number, ...rest: never[]): number => {
      const bytes = write(fd, ...rest);
      unsynced.set(fd, (unsynced.get(fd) ?? 0) + bytes);
      return bytes;
    };
  const endOfSync = (fd: number): number => {
    const queue = isShared ? ALL_FILES : fd;
    const start = Math.max(performance.now(), busyUntil.get(queue) ?? 0);
    const written = start + (1_000 * (unsynced.get(fd) ?? 0)) / bytesPerSecond;
    unsynced.delete(fd);
    busyUntil.set(queue, written);
    return written + syncMs;
  };
  Object.assign(fs, {
    writeSync: counted(writeSync),
    writevSync: counted(writevSync),
    fdatasync(fd: number, done: fs.NoParamCallback): void {
      const end = endOfSync(fd);
      fdatasync(fd, (error) => setTimeout(done, Math.max(0, end - performance.now()), error));
    },
    fdatasyncSync(fd: number): void {
      const end = endOfSync(fd);
      fdatasyncSync(fd);
      blockUntil(end);
    },
    closeSync(fd: number): void {
      unsynced.delete(fd);
      busyUntil.delete(fd);
      closeSync(fd);
    },
  });
  syncBuiltinESMExports();
}

/** Reads the CPU time of this thread in ms; outside Linux, that of the process. */
function cpuClock(): () => number {
  if (!fs.existsSync(THREAD_TIMES)) {
    return () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e3;
    };
  }
  const fd = fs.openSync(THREAD_TIMES, 'r');
  const text = Buffer.alloc(64);
  return () =>
    Number.parseInt(text.toString('latin1', 0, fs.readSync(fd, text, 0, text.length, 0)), 10) / 1e6;
}

/** After each iteration, the event loop sleeps for the CPU time that it has used. */
function slowEventLoop(coreShare: number): void {
  const cpuMs = cpuClock();
  let paidMs = cpuMs();
  let resumeAt = performance.now();
  const pay = (): void => {
    const usedMs = cpuMs() - paidMs;
    paidMs += usedMs;
    resumeAt = Math.max(resumeAt + usedMs / coreShare, performance.now() - CREDIT_MS);
    blockUntil(resumeAt);
    // Without a reference, an immediate runs in the next iteration but causes none.
    setImmediate(pay).unref();
  };
  pay();
}

process.once('SIGUSR2', () => {
  const query = new URL(import.meta.url).searchParams;
  if (query.has('coreShare')) slowEventLoop(Number(query.get('coreShare')));
  if (query.has('bytesPerSecond') || query.has('syncMs'))
    slowDisk(
      Number(query.get('bytesPerSecond') ?? Infinity),
      Number(query.get('syncMs') ?? 0),
      query.has('isShared'),
    );
});
