import { ledgermq } from '#generated/command.js';
import { mergedRanges, type OffsetRange } from '@ledgermq/protocol';
import type { CommandOf } from '../command.ts';
import type { Incarnations } from '../incarnation.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Plain } from '../proto-fields.ts';
import { RowTable, type CommandReply, type Commands, type DecodedRow, type Pausing } from '../table.ts';

type Row = ledgermq.machine.KeyEpochsRow;
/** See command.proto. A change replaces the object. */
export type KeyEpochs = Plain<Row>;

type KeyCommand =
  | 'guardKeys'
  | 'enterKeyEpoch'
  | 'openKeyEpoch'
  | 'passKeyEpoch'
  | 'finishOffsets'
  | 'endKeyGuard';

interface Needs {
  readonly topics: Incarnations;
  readonly groups: Incarnations;
  readonly offsets: { get(group: string, topic: string, queueId: number): number | undefined };
}

const ROWS_PER_TURN = 50;
/** A rule of the log: the finished ranges of one topic. Beyond it, keys wait for the offset of their group. */
const FINISHED_RANGES_MAX = 8_192;

/** The topics whose sharding keys are about to move to other queues, or have moved. See decision 73. */
export class KeyEpochTable extends RowTable<Row> {
  readonly #endsOf: (topic: string) => number[];
  #rows = new Map<string, KeyEpochs>();

  readonly commands: Commands<KeyCommand, Needs> = {
    guardKeys: {
      apply: (command, { topics }, { incarnation }) =>
        topics.incarnationOf(command.topic) === undefined ? 'invalid' : this.#guard(command, incarnation),
    },
    enterKeyEpoch: {
      apply: ({ epoch, share, ...command }, _, { incarnation: revision }) => {
        const row = this.#meantBy(command);
        if (row?.guarded !== true || epoch <= row.epoch) return 'unchanged';
        return this.#put({ ...row, revision, epoch, share });
      },
    },
    openKeyEpoch: {
      apply: ({ layout, ...command }, _, { incarnation: revision }) => {
        const row = this.#meantBy(command);
        if (row === undefined || !isSwitching(row)) return 'unchanged';
        return this.#put({ ...row, revision, openEpoch: row.epoch, layout, ended: this.#endOpenEpoch(row) });
      },
    },
    passKeyEpoch: {
      apply: (command, { groups }) => this.#pass(command, groups),
    },
    finishOffsets: {
      apply: (command, tables) => this.#finish(command, tables),
    },
    endKeyGuard: {
      apply: ({ forget, ...command }, _, { incarnation: revision }) => {
        const row = this.#meantBy(command);
        if (row === undefined || isSwitching(row)) return 'unchanged';
        if (!forget) return this.#put({ ...row, revision, guarded: false });
        this.deleteTopic(row.topic);
        return 'changed';
      },
    },
  };

  /** @param endsOf the next offsets of the queues of a topic, by queue id */
  constructor(endsOf: (topic: string) => number[]) {
    super('keys/', ledgermq.machine.KeyEpochsRow, ROWS_PER_TURN);
    this.#endsOf = endsOf;
  }

  get(topic: string): KeyEpochs | undefined {
    // Every send asks, and the lookup would compute the hash of its topic.
    return this.#rows.size === 0 ? undefined : this.#rows.get(topic);
  }

  all(): Iterable<KeyEpochs> {
    return this.#rows.values();
  }

  deleteTopic(topic: string): void {
    if (!this.#rows.has(topic)) return;
    this.willChange(topic);
    this.#rows.delete(topic);
  }

  /** A restored cluster may have other broker groups, and none of its producers has an old route. */
  endGuards(revision: number): void {
    for (const row of this.#rows.values())
      if (row.guarded) this.#put({ ...row, revision, guarded: false, epoch: row.openEpoch });
  }

  /** After a reset a group may have to pass the same epochs again. */
  offsetReset(group: string, topic: string, revision: number): void {
    const row = this.get(topic);
    if (row === undefined) return;
    const isOther = (one: { readonly group: string }): boolean => one.group !== group;
    this.#put({
      ...row,
      revision,
      passed: row.passed.filter(isOther),
      finished: row.finished.filter(isOther),
    });
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new KeyEpochTable(this.#endsOf), rows);
    return () => {
      this.reset();
      this.#rows = next.#rows;
    };
  }

  protected rowOf(topic: string): KeyEpochs | undefined {
    return this.#rows.get(topic);
  }

  protected addRow(row: KeyEpochs): void {
    this.#rows.set(row.topic, row);
  }

  protected clear(): void {
    this.#rows.clear();
  }

  #meantBy({ topic, revision }: Pick<KeyEpochs, 'topic' | 'revision'>): KeyEpochs | undefined {
    const row = this.#rows.get(topic);
    return row?.revision === revision ? row : undefined;
  }

  #put(row: KeyEpochs): CommandReply {
    this.willChange(row.topic);
    this.addRow(row);
    return 'changed';
  }

  #guard({ topic, share, layout, ...command }: CommandOf<'guardKeys'>, revision: number): CommandReply {
    const row = this.#rows.get(topic);
    const partners = [...new Set([...(row?.partners ?? []), ...command.partners])].sort();
    if (partners.length > machineLimits.keyPartnersMax) return 'invalid';
    if (row?.guarded === true) return this.#put({ ...row, revision, partners });
    const epoch = Math.max(command.epoch, row?.epoch ?? 0);
    const { ended = [], passed = [], finished = [] } = row ?? {};
    return this.#put({
      topic,
      revision,
      partners,
      guarded: true,
      epoch,
      share,
      openEpoch: epoch,
      layout,
      ended,
      passed,
      finished,
    });
  }

  /** An epoch without messages is not listed. Above the limit, the messages of the oldest one count towards the next. */
  #endOpenEpoch(row: KeyEpochs): KeyEpochs['ended'] {
    const ends = this.#endsOf(row.topic);
    const before = row.ended.at(-1)?.ends ?? [];
    if (ends.every((end, queueId) => end === (before[queueId] ?? 0))) return row.ended;
    return [...row.ended, { epoch: row.openEpoch, ends }].slice(-machineLimits.endedEpochsMax);
  }

  #finish(
    { group, queueId, ...command }: CommandOf<'finishOffsets'>,
    { groups, offsets }: Needs,
  ): CommandReply {
    const row = this.#meantBy(command);
    const groupIncarnation = groups.incarnationOf(group);
    if (row === undefined || groupIncarnation === undefined) return 'unchanged';
    const ranges = mergedRanges([...finishedRanges(row, group, queueId, groups), ...command.ranges]);
    const others = row.finished.filter((one) => one.group !== group || one.queueId !== queueId);
    const finished = [...others, { group, groupIncarnation, queueId, ranges }].flatMap((one) => {
      const offset = offsets.get(one.group, row.topic, one.queueId) ?? Infinity;
      const ahead = one.ranges.filter(({ to }) => to > offset);
      return ahead.length === 0 ? [] : { ...one, ranges: ahead };
    });
    if (finished.reduce((sum, one) => sum + one.ranges.length, 0) > FINISHED_RANGES_MAX) return 'unchanged';
    return this.#put({ ...row, finished });
  }

  #pass({ group, epoch, ...command }: CommandOf<'passKeyEpoch'>, groups: Incarnations): CommandReply {
    const row = this.#meantBy(command);
    const groupIncarnation = groups.incarnationOf(group);
    if (row === undefined || groupIncarnation === undefined) return 'unchanged';
    if (epoch <= passedEpoch(row, group, groups)) return 'unchanged';
    const passed = [...row.passed.filter((one) => one.group !== group), { group, groupIncarnation, epoch }];
    return this.#put({ ...row, passed: passed.slice(-machineLimits.passedGroupsMax) });
  }
}

export function isSwitching({ epoch, openEpoch }: KeyEpochs): boolean {
  return openEpoch < epoch;
}

/** The group is known to have consumed all messages of earlier epochs. */
export function passedEpoch({ passed }: KeyEpochs, group: string, groups: Incarnations): number {
  const found = passed.find((one) => one.group === group);
  return found !== undefined && found.groupIncarnation === groups.incarnationOf(group) ? found.epoch : 0;
}

/** The epoch of the message at an offset. */
export function epochAt({ ended, openEpoch }: KeyEpochs, queueId: number, offset: number): number {
  return ended.find(({ ends }) => offset < (ends[queueId] ?? 0))?.epoch ?? openEpoch;
}

/** The offset at which the messages of later epochs begin; infinite if the epoch has not ended. */
export function endOfEpoch({ ended, openEpoch }: KeyEpochs, queueId: number, epoch: number): number {
  return epoch >= openEpoch ? Infinity : (ended.findLast((one) => one.epoch <= epoch)?.ends[queueId] ?? 0);
}

/** See `FinishedOffsets` in command.proto. */
export function finishedRanges(
  { finished }: KeyEpochs,
  group: string,
  queueId: number,
  groups: Incarnations,
): readonly OffsetRange[] {
  const found = finished.find((one) => one.group === group && one.queueId === queueId);
  return found !== undefined && found.groupIncarnation === groups.incarnationOf(group) ? found.ranges : [];
}

/** By queue id: the offset at which the open epoch begins. */
export function lastEnds({ ended }: KeyEpochs): readonly number[] {
  return ended.at(-1)?.ends ?? [];
}
