import { join } from 'node:path/posix';
import { within, type Clock } from '@ledgermq/platform';
import { folderUsage, quarantineFolder, type Disk, type FolderUsage } from '@ledgermq/store';
import { replicaFolder } from './replica-folder.ts';

import type { StoreUsage } from '../../metrics/store-figures.ts';

/** How long a result is reused, ms. */
export const USAGE_AGE_MS = 5_000;
/** How long a caller waits for a slow disk before it gets the previous result, ms. */
export const USAGE_WAIT_MS = 1_000;

const nothingKnown: StoreUsage = { files: {}, quarantined: {} };

export interface StoreUsagePorts {
  readonly disk: Pick<Disk, 'listSizes'>;
  /** Directory of the replica. */
  readonly directory: string;
  readonly clock: Pick<Clock, 'monotonic' | 'setTimer' | 'clearTimer'>;
}

/** Determines the disk usage of a replica, asynchronously and on request. Concurrent requests share one run. */
export class UsageWatch {
  readonly #ports: StoreUsagePorts;
  #found: StoreUsage = nothingKnown;
  #foundAt = -Infinity;
  #look: Promise<void> | null = null;

  constructor(ports: StoreUsagePorts) {
    this.#ports = ports;
  }

  /** Returns the latest result; an empty one if the first run takes too long. Never rejects because of a disk error. */
  async latest(): Promise<StoreUsage> {
    const { clock } = this.#ports;
    if (clock.monotonic() - this.#foundAt < USAGE_AGE_MS) return this.#found;
    this.#look ??= this.#lookAround().finally(() => {
      this.#look = null;
    });
    await within(clock, USAGE_WAIT_MS, this.#look);
    return this.#found;
  }

  async #lookAround(): Promise<void> {
    const { log, snapshots, derived, keyIndex } = replicaFolder;
    const found = {
      files: {
        log: await this.#used(log),
        snapshots: await this.#used(snapshots),
        derived: await this.#used(derived),
        'key-index': await this.#used(keyIndex),
      },
      quarantined: {
        log: await this.#kept(log),
        snapshots: await this.#kept(snapshots),
        derived: await this.#kept(derived),
        'key-index': await this.#kept(keyIndex),
        'hard-state': await this.#kept(''),
      },
    };
    this.#found = found;
    this.#foundAt = this.#ports.clock.monotonic();
  }

  #used(folder: string): Promise<FolderUsage> {
    const { disk, directory } = this.#ports;
    return folderUsage(disk, join(directory, folder), [quarantineFolder]);
  }

  #kept(folder: string): Promise<FolderUsage> {
    const { disk, directory } = this.#ports;
    return folderUsage(disk, join(directory, folder, quarantineFolder));
  }
}
