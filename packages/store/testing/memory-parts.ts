import { derivedStateDefaults, type DerivedStateConfig } from '../src/state/derived-config.ts';
import { openParts } from '../src/state/derived-parts.ts';
import type { DerivedState } from '../src/state/derived-state.ts';
import { MemoryDisk } from './memory-disk.ts';

export type MemoryParts = Pick<DerivedState, 'consumeQueues' | 'dedupWindow' | 'timers'>;

/** The parts of an empty derived state on a disk in memory. They open synchronously, and have no checkpoints. */
export function memoryParts(settings: Partial<DerivedStateConfig> = {}): MemoryParts {
  const disk = new MemoryDisk();
  const directory = '/derived';
  disk.mkdir(directory);
  const { queues, dedup, timers } = openParts({
    disk,
    directory,
    config: { ...derivedStateDefaults, ...settings },
    restored: { mark: null, rows: new Map(), timers: [], entries: [] },
    onDamage: undefined,
  });
  return { consumeQueues: queues.store, dedupWindow: dedup.window, timers: timers.index };
}
