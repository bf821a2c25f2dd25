import { writeSync } from 'node:fs';
import process from 'node:process';
import { ownCopy } from '../system/own-copy.ts';
import type { Clock } from '../ports/clock.ts';
import { SystemClock } from '../ports/system-clock.ts';
import { printableLines } from '../text/printable.ts';

/** Lines wait in memory up to this size while they cannot be written. Further ones are dropped. */
export const LOG_WAITING_BYTES_MAX: number = 1024 * 1024;
const RETRY_MS = 100;

export interface LogOutputPorts {
  /** Writes some of the bytes without waiting for a reader, and returns their number. Throws if it writes none. */
  readonly write: (bytes: Buffer) => number;
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
}

/**
 * A destination for log lines that never throws and never waits. A full disk, a slow reader and a closed pipe are all
 * treated alike: the lines wait, and writing resumes at the byte where it stopped. One line then reports how many were dropped.
 */
export class LogOutput {
  readonly #ports: LogOutputPorts;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  /** Since the last notice. */
  #dropped = 0;
  #droppedTotal = 0;
  #retrying = false;

  constructor(ports: LogOutputPorts) {
    this.#ports = ports;
  }

  /** Number of lines. */
  get waiting(): number {
    return this.#waiting.length;
  }

  get droppedTotal(): number {
    return this.#droppedTotal;
  }

  write(line: string): void {
    if (this.#waitingBytes >= LOG_WAITING_BYTES_MAX) this.flush();
    if (this.#dropped > 0 || this.#waitingBytes >= LOG_WAITING_BYTES_MAX) {
      this.#dropped += 1;
      this.#droppedTotal += 1;
      return;
    }
    this.#add(line);
    this.flush();
  }

  /** Writes as much as the destination accepts now. */
  flush(): void {
    while (this.#writeWaiting()) {
      if (this.#dropped === 0) return;
      const time = this.#ports.clock.now();
      const notice = { level: 40, time, count: this.#dropped, msg: 'log lines were dropped' };
      this.#dropped = 0;
      this.#add(`${JSON.stringify(notice)}\n`);
    }
    if (this.#retrying) return;
    this.#retrying = true;
    this.#ports.clock.setTimer(RETRY_MS, () => {
      this.#retrying = false;
      this.flush();
    });
  }

  /** JSON escapes only the controls of ASCII, and operators read logs in terminals. */
  #add(line: string): void {
    const pooled = Buffer.from(printableLines(line));
    const bytes = this.#waiting.length > 0 ? ownCopy(pooled) : pooled;
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  /** Returns whether nothing waits any more. */
  #writeWaiting(): boolean {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      let written: number;
      try {
        written = this.#ports.write(next);
      } catch {
        return false;
      }
      this.#waitingBytes -= written;
      if (written < next.length) {
        this.#waiting[0] = next.subarray(written);
        return false;
      }
      this.#waiting.shift();
    }
    return true;
  }
}

let standard: LogOutput | null = null;

/**
 * The log of this process, on standard output. It replaces the destination of pino, which throws on a full disk and then
 * retries for ever while the process exits.
 */
export function standardLog(): LogOutput {
  if (standard !== null) return standard;
  // Opening `process.stdout` makes a pipe non-blocking. Node makes a terminal blocking, and Ctrl-S would stop the server.
  const stdout: typeof process.stdout & { _handle?: { setBlocking?(blocking: boolean): void } } =
    process.stdout;
  if (stdout.isTTY && process.platform !== 'win32') stdout._handle?.setBlocking?.(false);
  const output = new LogOutput({ write: (bytes) => writeSync(stdout.fd, bytes), clock: new SystemClock() });
  process.on('exit', () => output.flush());
  standard = output;
  return output;
}
