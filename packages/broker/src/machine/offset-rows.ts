import { ledgermq } from '#generated/command.js';
import { rowPrefix, StateChangeList, type StateChanges } from './state-row.ts';

/** Next offset of each queue, for one group and topic. */
export class QueueOffsets extends Map<number, number> {
  /** Wall-clock time of the group's first commit in the topic, ms; 0 if that was before cluster version 3. */
  readonly startedAt: number;

  constructor(startedAt: number) {
    super();
    this.startedAt = startedAt;
  }
}

/**
 * Rows of committed offsets that changed since the last checkpoint. Encoding hundreds of thousands of rows would block
 * the event loop, so a checkpoint claims them at once and encodes them in small batches. If a claimed row is about to
 * change again, its current version is encoded first.
 */
export class ChangedOffsetRows {
  readonly #offsetsOf: (group: string, topic: string) => QueueOffsets | undefined;
  /** Topics by group. */
  #changed = new Map<string, Set<string>>();
  /** Rows claimed by the current checkpoint and not encoded yet. */
  #taken = new Map<string, Set<string>>();
  #writtenEarly = new StateChangeList();

  constructor(offsetsOf: (group: string, topic: string) => QueueOffsets | undefined) {
    this.#offsetsOf = offsetsOf;
  }

  has(group: string, topic: string): boolean {
    return this.#changed.get(group)?.has(topic) === true;
  }

  /** Must be called before a row is added, changed or deleted. */
  willChange(group: string, topic: string): void {
    this.keep(group, topic);
    add(this.#changed, group, topic);
  }

  /**
   * Encodes the current version of a row if a checkpoint has claimed it; for changes that the caller records itself.
   */
  keep(group: string, topic: string): void {
    if (this.#taken.size === 0) return;
    const topics = this.#taken.get(group);
    if (topics?.delete(topic) !== true) return;
    if (topics.size === 0) this.#taken.delete(group);
    this.#write(group, topic, this.#writtenEarly);
  }

  /** Claims all changes so far for a checkpoint, which reads them with `next`. */
  take(): void {
    // Rows that an earlier checkpoint claimed but did not read.
    for (const [group, topics] of this.#taken) for (const topic of topics) add(this.#changed, group, topic);
    this.#taken = this.#changed;
    this.#changed = new Map();
    this.#writtenEarly = new StateChangeList();
  }

  /** The next `count` rows of the checkpoint, and those encoded early; null if none are left. */
  next(count: number): StateChanges | null {
    const changes = this.#writtenEarly;
    this.#writtenEarly = new StateChangeList();
    let left = count;
    for (const [group, topics] of this.#taken) {
      for (const topic of topics) {
        if (left === 0) return changes;
        left -= 1;
        topics.delete(topic);
        this.#write(group, topic, changes);
      }
      this.#taken.delete(group);
    }
    return changes.puts.length + changes.deletes.length > 0 ? changes : null;
  }

  clear(): void {
    this.#changed.clear();
    this.#taken.clear();
    this.#writtenEarly = new StateChangeList();
  }

  #write(group: string, topic: string, changes: StateChangeList): void {
    const offsets = this.#offsetsOf(group, topic);
    const key = offsetRowKey(group, topic);
    if (offsets === undefined) changes.delete(key);
    else changes.put(key, encodeRow(group, topic, offsets));
  }
}

/** The length of the group name makes the key unambiguous, whatever characters the names contain. */
export function offsetRowKey(group: string, topic: string): string {
  return `${rowPrefix.consumerOffset}${group.length}/${group}/${topic}`;
}

function add(rows: Map<string, Set<string>>, group: string, topic: string): void {
  const topics = rows.get(group);
  if (topics === undefined) rows.set(group, new Set([topic]));
  else topics.add(topic);
}

function encodeRow(group: string, topic: string, offsets: QueueOffsets): Uint8Array {
  return ledgermq.machine.OffsetRow.encode({
    group,
    topic,
    queueIds: [...offsets.keys()],
    offsets: [...offsets.values()],
    ...(offsets.startedAt === 0 ? {} : { startedAt: offsets.startedAt }),
  }).finish();
}
