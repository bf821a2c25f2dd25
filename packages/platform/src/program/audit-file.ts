import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';
import { LogOutput } from './log-output.ts';
import { messageOf } from './program.ts';

const FILE_BYTES_MAX = 20 * 1024 * 1024;
/** Besides the current file: NAME.1, the newest, to NAME.4. */
const ROTATED_FILES = 4;
const LINE_FEED = 0x0a;
/** A pipe that nobody reads must not block the server. Windows has no such flag. */
const APPEND = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | (constants.O_NONBLOCK ?? 0);
const OWNER_WRITES_GROUP_READS = 0o640;

export interface AuditFilePorts {
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  /** Is told when writing begins to fail. */
  readonly logger: Pick<Logger, 'error'>;
  readonly fileBytesMax?: number;
}

/**
 * The file of `auditLogFile`. Like the log of the process, it never throws and never waits for space. It is opened for each entry, so it
 * may be moved or deleted at any time.
 */
export class AuditFile {
  readonly #path: string;
  readonly #ports: AuditFilePorts;
  readonly #output: LogOutput;
  /** Part of a line was written. Its rest belongs in the same file. */
  #midLine = false;
  #failing = false;

  constructor(path: string, ports: AuditFilePorts) {
    this.#path = path;
    this.#ports = ports;
    this.#output = new LogOutput({ write: (bytes) => this.#append(bytes), clock: ports.clock });
  }

  /** For the lifetime of the process. Throws if the file cannot be written for another reason than a full disk. */
  static open(path: string, ports: AuditFilePorts): AuditFile {
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o750 });
      const stats = withFile(openSync(path, APPEND, OWNER_WRITES_GROUP_READS), (file) => fstatSync(file));
      // Windows opens a directory too.
      if (stats.isDirectory()) throw new Error(`EISDIR: ${path} is a directory`);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOSPC' && code !== 'EDQUOT')
        throw new Error(`cannot write auditLogFile: ${messageOf(error)}`, { cause: error });
    }
    const file = new AuditFile(path, ports);
    if (endsMidLine(path)) file.write('\n');
    process.on('exit', () => file.#output.flush());
    return file;
  }

  /** Entries that wait in memory because the file cannot be written. */
  get waiting(): number {
    return this.#output.waiting;
  }

  /** Entries that were lost because too many waited. */
  get dropped(): number {
    return this.#output.droppedTotal;
  }

  write(line: string): void {
    this.#output.write(line);
  }

  #append(bytes: Buffer): number {
    try {
      if (!this.#midLine) this.#makeRoom(bytes.length);
      const written = withFile(openSync(this.#path, APPEND, OWNER_WRITES_GROUP_READS), (file) =>
        writeSync(file, bytes),
      );
      this.#midLine = written < bytes.length;
      this.#failing = false;
      return written;
    } catch (error) {
      if (!this.#failing) this.#ports.logger.error('cannot write auditLogFile', { reason: messageOf(error) });
      this.#failing = true;
      throw error;
    }
  }

  /** Links, pipes and devices are not rotated. */
  #makeRoom(bytes: number): void {
    const { fileBytesMax = FILE_BYTES_MAX } = this.#ports;
    const stats = lstatSync(this.#path, { throwIfNoEntry: false });
    if (stats?.isFile() !== true || stats.size === 0 || stats.size + bytes <= fileBytesMax) return;
    const nameOf = (age: number): string => (age === 0 ? this.#path : `${this.#path}.${age}`);
    // Files move only up to the first gap, so that a rotation that fails again and again deletes no further ones.
    let gap = 1;
    while (gap < ROTATED_FILES && lstatSync(nameOf(gap), { throwIfNoEntry: false }) !== undefined) gap += 1;
    for (let age = gap; age > 0; age -= 1) renameSync(nameOf(age - 1), nameOf(age));
  }
}

/** An earlier process has ended while the disk was full. */
function endsMidLine(path: string): boolean {
  try {
    if (!lstatSync(path).isFile()) return false;
    return withFile(openSync(path, 'r'), (file) => {
      const last = Buffer.alloc(1);
      const { size } = fstatSync(file);
      return size > 0 && readSync(file, last, 0, 1, size - 1) === 1 && last[0] !== LINE_FEED;
    });
  } catch {
    return false;
  }
}

function withFile<Result>(file: number, use: (file: number) => Result): Result {
  try {
    return use(file);
  } finally {
    closeSync(file);
  }
}
