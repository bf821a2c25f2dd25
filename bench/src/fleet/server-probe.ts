/**
 * Loaded into the servers with `--import`. On SIGUSR2 a server collects its garbage, and sends a `ServerReading` over its IPC channel.
 * It times its event loop from the first reading on, in CPU time of its main thread, which other programs change little.
 */
import { openSync, readdirSync, readlinkSync, readSync } from 'node:fs';
import { Session } from 'node:inspector';
import { isMainThread } from 'node:worker_threads';

export interface ServerReading {
  readonly type: 'server-reading';
  /** The longest turn of the event loop since the last reading. It may include up to 10 ms of other turns. */
  readonly turnMs: number;
  readonly heapBytes: number;
  readonly timers: number;
  readonly sockets: number;
}

const TICK_MS = 10;

function serveReadings(): void {
  const schedstat = openSync('/proc/thread-self/schedstat', 'r');
  const line = Buffer.alloc(64);
  const cpuMs = (): number =>
    parseInt(line.toString('latin1', 0, readSync(schedstat, line, { position: 0 }))) / 1e6;
  let [tickedAt, turnMs] = [Number.NaN, 0];
  let ticker: NodeJS.Timeout | undefined;
  process.on('SIGUSR2', () => {
    ticker ??= setInterval(() => {
      const now = cpuMs();
      if (now - tickedAt > turnMs) turnMs = now - tickedAt;
      tickedAt = now;
    }, TICK_MS).unref();
    const timers = countTimers();
    const heapBytes = process.memoryUsage().heapUsed;
    const reading: ServerReading = {
      type: 'server-reading',
      turnMs,
      heapBytes,
      timers,
      sockets: countSockets(),
    };
    process.send?.(reading);
    [tickedAt, turnMs] = [Number.NaN, 0];
  });
}

/** Collects the garbage first. `v8.queryObjects` would take a heap snapshot, which takes seconds. */
function countTimers(): number {
  const session = new Session();
  let count = Number.NaN;
  session.connect();
  // In its own thread, a session calls back at once.
  session.post(
    'Runtime.evaluate',
    { expression: 'Object.getPrototypeOf(setTimeout(() => {}))' },
    (_, { result }) => {
      session.post(
        'Runtime.queryObjects',
        { prototypeObjectId: result.objectId ?? '' },
        (__, { objects }) => {
          count = Number(/\d+/.exec(objects.description ?? '')?.[0]);
        },
      );
    },
  );
  session.disconnect();
  return count;
}

function countSockets(): number {
  return readdirSync('/proc/self/fd').filter((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).startsWith('socket:');
    } catch {
      // It has been closed since the listing.
      return false;
    }
  }).length;
}

// The processes of the clients inherit the option, but have no IPC channel.
if (isMainThread && process.send !== undefined) serveReadings();
