import { LRUCache } from 'lru-cache';
import type { KeyProgress, KeyWait } from '@ledgermq/protocol';
import { endOfEpoch, passedEpoch, type KeyEpochs } from '../../machine/tables/key-epochs.ts';
import { pairKey } from '../../machine/table.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { keyAnswer } from './key-answer.ts';
import { askAll, type OtherGroups } from './other-groups.ts';
import type { QueueKeys } from './queue-keys.ts';

/** Interval at which a held consumer looks again, and at which its progress is asked for. */
export const HOLD_CHECK_MS = 200;
/** Pairs of group and topic whose progress is kept. */
const INQUIRIES_MAX = 10_000;
/** A group that has not asked for messages for this long does not wait. */
const IDLE_MS = 60_000;
/** Long lists of keys are asked for less often. */
const CHECK_MS_PER_KEY = 0.1;
/** The messages that one pull or take may look ahead in a queue. */
const LOOK_AHEAD = 1_024;

/** What a group that consumes in order may get of a topic, while it has not consumed all messages of earlier epochs. */
export class KeyHold {
  /** All messages of earlier epochs are consumed. */
  readonly passed: number;
  /** The same is true of this epoch, except for `keys`. */
  readonly reached: number;
  /** By hash: the epoch of the first unacknowledged message. */
  readonly keys: Map<number, number> = new Map();
  readonly #row: KeyEpochs;
  readonly #stored: QueueKeys;

  /** @param reports one of each broker group; undefined if it has not responded */
  constructor(
    row: KeyEpochs,
    stored: QueueKeys,
    passed: number,
    reports: readonly (KeyProgress | undefined)[],
  ) {
    this.#stored = stored;
    const epochs = reports.map((report) => (report === undefined ? passed : (report.epoch ?? Infinity)));
    this.#row = row;
    this.reached = this.passed = Math.max(passed, Math.min(row.openEpoch, ...epochs));
    for (const [key, first] of reports.flatMap((report) => report?.keys ?? [])) {
      const epoch = Math.max(passed, first);
      if (epoch < (this.keys.get(key) ?? this.reached)) this.keys.set(key, epoch);
      this.passed = Math.min(this.passed, epoch);
    }
  }

  /** The offset from which the messages of a key have to wait; with 0, from which those of all keys have to. */
  endFor(queueId: number, key: number): number {
    return endOfEpoch(this.#row, queueId, this.keys.get(key) ?? this.reached);
  }

  /** No message before this offset has to wait. */
  endOfQueue(queueId: number): number {
    return endOfEpoch(this.#row, queueId, this.passed);
  }

  /**
   * How far a consumer may read from an offset now. Messages without a key never stop it.
   *
   * @param byKey whether it can pass over the messages of single keys
   */
  endOfRead(queueId: number, from: number, byKey: boolean): number {
    const keyAt = this.#stored.of(this.#row.topic, queueId);
    let offset = Math.max(from, byKey ? this.endFor(queueId, 0) : this.endOfQueue(queueId));
    while (offset < from + LOOK_AHEAD && this.#isFree(queueId, offset, keyAt(offset))) offset += 1;
    return offset;
  }

  /** Tells for a message of the queue whether it need not wait. */
  freeIn(queueId: number): (offset: number) => boolean {
    const keyAt = this.#stored.of(this.#row.topic, queueId);
    const end = this.endOfQueue(queueId);
    return (offset) => offset < end || this.#isFree(queueId, offset, keyAt(offset));
  }

  #isFree(queueId: number, offset: number, key: number | null): boolean {
    return key !== null && (key === 0 || offset < this.endFor(queueId, key));
  }
}

/** What is known of one consumer group in one topic. It stays true until the row gets another revision. Times are monotonic. */
interface Inquiry {
  readonly row: KeyEpochs;
  readonly group: string;
  readonly groupIncarnation: number | undefined;
  readonly beganAt: number;
  /** By broker name. */
  readonly reports: Map<string, KeyProgress>;
  hold: KeyHold;
  silent: readonly string[];
  /** Infinite while a question is open. */
  askedAt: number;
}

/**
 * Holds back the messages of an epoch from a consumer group until it has consumed those of earlier epochs in all broker groups. The
 * requests of its consumers drive the questions to the partners, so a group without consumers costs nothing and delays nobody.
 */
export class KeyHolds {
  readonly #context: ServiceContext;
  readonly #others: OtherGroups;
  readonly #keys: QueueKeys;
  readonly #inquiries = new LRUCache<string, Inquiry>({ maxSize: INQUIRIES_MAX, sizeCalculation: () => 1 });

  constructor(context: ServiceContext, others: OtherGroups, keys: QueueKeys) {
    this.#keys = keys;
    this.#context = context;
    this.#others = others;
  }

  /** For a group that consumes in order. Null if it may get all messages. */
  of(group: string, topic: string): KeyHold | null {
    const { replica, leadership, clock } = this.#context;
    const row = replica.tables.keyEpochs.get(topic);
    if (row === undefined || passedEpoch(row, group, replica.groups) >= row.openEpoch) return null;
    const inquiry = this.#known(row, group) ?? this.#begin(row, group);
    if (inquiry.hold.passed >= row.openEpoch) return null;
    const pauseMs = HOLD_CHECK_MS + inquiry.hold.keys.size * CHECK_MS_PER_KEY;
    if (clock.monotonic() - inquiry.askedAt >= pauseMs && leadership.current().leading) {
      this.#ask(inquiry).catch((error: unknown) =>
        replica.faults.report('key-holds', 'cannot find the progress of a consumer group', error),
      );
    }
    return inquiry.hold;
  }

  /** Why a message is held back, itself or behind the next one that its group would get; null if it is not. */
  waitOf(group: string, topic: string, queueId: number, offset: number, next: number): KeyWait | null {
    const row = this.#context.replica.tables.keyEpochs.get(topic);
    const inquiry = row && this.#known(row, group);
    if (inquiry === undefined || !this.#isActive(inquiry)) return null;
    return [offset, Math.min(offset, next)].every(inquiry.hold.freeIn(queueId))
      ? null
      : this.#describe(inquiry);
  }

  /** The groups from which messages are held back. */
  *waits(): Generator<KeyWait> {
    const { topics, queues, offsets } = this.#context.replica;
    for (const inquiry of this.#inquiries.values()) {
      const { row, group, hold } = inquiry;
      if (hold.passed >= row.openEpoch || !this.#isActive(inquiry)) continue;
      const holdsAny = [...(topics.topic(row.topic)?.queues.all() ?? [])].some(({ queueId }) => {
        const from = Math.max(hold.endOfQueue(queueId), offsets.get(group, row.topic, queueId) ?? 0);
        const to = Math.min(from + LOOK_AHEAD, queues.bounds(row.topic, queueId)?.maxOffset ?? 0);
        return hold.endOfRead(queueId, from, false) < to;
      });
      if (holdsAny) yield this.#describe(inquiry);
    }
  }

  #isActive({ row, askedAt }: Inquiry): boolean {
    const { replica, leadership, clock } = this.#context;
    const isCurrent = replica.tables.keyEpochs.get(row.topic)?.revision === row.revision;
    return isCurrent && leadership.current().leading && clock.monotonic() - askedAt < IDLE_MS;
  }

  #describe({ row, group, beganAt, reports, hold, silent }: Inquiry): KeyWait {
    const behind = [...reports].filter(
      ([, { epoch, keys }]) => (epoch ?? Infinity) < row.openEpoch || keys.length > 0,
    );
    return {
      topic: row.topic,
      group,
      waitedMs: Math.round(this.#context.clock.monotonic() - beganAt),
      behind: behind.map(([brokerName]) => brokerName).sort(),
      silent,
      keys: hold.reached < row.openEpoch ? null : hold.keys.size,
    };
  }

  #known({ topic, revision }: KeyEpochs, group: string): Inquiry | undefined {
    const inquiry = this.#inquiries.get(pairKey(group, topic));
    const incarnation = this.#context.replica.groups.incarnationOf(group);
    return inquiry?.row.revision === revision && inquiry.groupIncarnation === incarnation
      ? inquiry
      : undefined;
  }

  #begin(row: KeyEpochs, group: string): Inquiry {
    const { replica, clock } = this.#context;
    const inquiry: Inquiry = {
      row,
      group,
      groupIncarnation: replica.groups.incarnationOf(group),
      beganAt: clock.monotonic(),
      reports: new Map(),
      hold: new KeyHold(row, this.#keys, passedEpoch(row, group, replica.groups), [undefined]),
      silent: [],
      askedAt: -Infinity,
    };
    this.#inquiries.set(pairKey(group, row.topic), inquiry);
    return inquiry;
  }

  async #ask(inquiry: Inquiry): Promise<void> {
    const { replica, clock } = this.#context;
    const { row, group, reports, hold: before } = inquiry;
    const { topic, revision, partners } = row;
    const question = { topic, epoch: row.epoch, group };
    const askedAt = clock.monotonic();
    inquiry.askedAt = Infinity;
    const { answers, silent } = await askAll(this.#others, partners, question);
    inquiry.askedAt = askedAt;
    inquiry.silent = silent;
    if (!this.#context.leadership.current().leading || this.#known(row, group) !== inquiry) return;
    for (const [name, { progress }] of new Map(answers).set(
      replica.brokerName,
      keyAnswer(this.#context, this.#keys, question),
    ))
      if (progress !== null) reports.set(name, progress);
    const all = [replica.brokerName, ...partners].map((name) => reports.get(name));
    const { passed } = (inquiry.hold = new KeyHold(row, this.#keys, before.passed, all));
    // With this in the log, the next master does not depend on the partners.
    if (passed > before.passed)
      replica.proposer.propose({ type: 'passKeyEpoch', topic, revision, group, epoch: passed });
  }
}
