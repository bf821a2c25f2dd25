import { Buffer } from 'node:buffer';
import { join } from 'node:path/posix';
import type { KeptChanges, RecentChanges } from '@ledgermq/access';
import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';
import { isAuditedChange, parsedJson, shape } from '@ledgermq/protocol';
import { readContent, withFile, type Disk } from '@ledgermq/store';

export interface ChangesFilePorts {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
  readonly logger: Logger;
}

/** From a change to its write, because a script may make thousands. */
const DELAY_MS = 250;

const { natural, orNull, list, object } = shape;
const isKept = object({ droppedTo: orNull(natural), changes: list(isAuditedChange) });

/**
 * Keeps the recent changes of a node across restarts. Nothing waits for the file and it is not synced: the audit log proper is the
 * server's log and `auditLogFile`.
 */
export class ChangesFile {
  readonly #path: string;
  readonly #changes: RecentChanges;
  readonly #ports: ChangesFilePorts;
  #timer: TimerHandle | null = null;
  #failing = false;

  constructor(dataDir: string, changes: RecentChanges, ports: ChangesFilePorts) {
    this.#path = join(dataDir, 'recent-changes.json');
    this.#changes = changes;
    this.#ports = ports;
  }

  /** Reads the file, and from then on replaces it after changes. */
  open(): void {
    this.#changes.resume(this.#load(), () => {
      this.#timer ??= this.#ports.clock.setTimer(DELAY_MS, () => this.flush());
    });
  }

  /** Writes what is not written yet. Never throws. */
  flush(): void {
    if (this.#timer === null) return;
    const { disk, clock, logger } = this.#ports;
    clock.clearTimer(this.#timer);
    this.#timer = null;
    try {
      const path = `${this.#path}.new`;
      withFile(disk.open(path, 'read-write-create'), (draft) => {
        draft.truncateNow(0);
        draft.write(Buffer.from(JSON.stringify(this.#changes.list())), 0);
      });
      disk.rename(path, this.#path);
      this.#failing = false;
    } catch (error) {
      if (!this.#failing) logger.warn('cannot save the recent changes', { error: messageOf(error) });
      this.#failing = true;
    }
  }

  #load(): KeptChanges {
    const { disk, clock, logger } = this.#ports;
    if (!disk.exists(this.#path)) return { droppedTo: null, changes: [] };
    const kept = parsedJson(this.#read());
    if (isKept(kept)) return kept as KeptChanges;
    logger.warn('cannot read the recent changes; the list begins anew', { file: this.#path });
    return { droppedTo: Math.floor(clock.now()), changes: [] };
  }

  /** Empty if that fails, which must not keep the node from starting. */
  #read(): string {
    try {
      return readContent(this.#ports.disk, this.#path).toString();
    } catch {
      return '';
    }
  }
}
