import { Buffer } from 'node:buffer';
import type { MessageRecord, OffsetJump } from '@ledgermq/protocol';

const QUEUES_MAX = 8;

/** A change of the writable queues under a guard. Messages between the two lists of offsets were stored while it took place. */
export interface KeyMove {
  /** By queue id: earlier messages were stored before it. */
  readonly older: readonly number[];
  /** Messages from here on were stored after it. */
  readonly newer: readonly number[];
  /** False if the broker need not keep the order across it. */
  binds: boolean;
}

/** The broker did something that a user may not expect. */
export class Violation extends Error {
  /** The same for all failures of one kind. */
  readonly rule: string;

  constructor(rule: string, details: string) {
    super(`${rule}: ${details}`);
    this.rule = rule;
  }
}

export function expect(holds: boolean, rule: string, details: string): void {
  if (!holds) throw new Violation(rule, details);
}

/** What a message carries wherever it is moved. */
export interface Content {
  /** The start of its body; differs from that of all other messages. */
  readonly id: string;
  readonly body: Buffer;
  readonly flag: number;
  readonly tag: string;
  /** Its sharding key. */
  readonly key: string | null;
  /** The value of its property `note`. */
  readonly note: string;
}

/** One appearance of a message in a topic: its first delivery, a retry or a dead letter. */
export interface Delivery {
  readonly content: Content;
  readonly topic: string;
  readonly reconsumeTimes: number;
  notBefore: number;
  /** Deliveries with the same value keep their order within a queue; null for those that need not. */
  readonly series: string | null;
  /** Why it must not appear; null if it must. */
  barred:
    | 'refused'
    | 'not committed'
    | 'rolled back'
    | 'recalled'
    | 'deleted'
    | 'a duplicate'
    | 'the output of a stale step'
    | null;
  /** The queues that its priority allows, beginning with the one at its send; null if its queue is not a level. */
  levels: number[] | null;
  /** Above 1 if a request was repeated that the broker cannot recognise. */
  copiesMax: number;
  copies: number;
  /** Whether it may have been handed over while it waited, which ends its place in a series and its recall. */
  handedOver: boolean;
}

/** What a consumer group is owed in one topic. */
interface Debt {
  /** The offset from which it gets every message, by queue. Queues that are added later start at 0. */
  readonly from: Map<number, number>;
  readonly received: Set<string>;
  /** How an administrator has moved it in queue 0, oldest first. */
  readonly resets: { readonly from: number; readonly to: number }[];
}

const JUMPS_KEPT = 8;

/**
 * What the users of a broker group may expect. It knows nothing of logs, timers or masters:
 *
 * - A message that was accepted appears in its topic, once, unchanged, and not before its time.
 * - An administrator can bring that time forward. The message then cannot be recalled.
 * - A message that was refused, rolled back or recalled never appears, and a half message not before its commit.
 * - A message with a priority appears in the queue of that level, or in the highest one, however long it has waited.
 * - Deleting a topic deletes what waits for it. Nothing reaches a later topic of the same name.
 * - A message expires when it is older than the retention of its topic, not before, and never returns.
 * - A dead letter that was deleted never returns, and takes no other one with it.
 * - A consumer group receives every message from where it started, unless an administrator skips it.
 * - Brokers remember the last resets of a group, and take no commit of a push consumer for a jump forwards.
 */
export class ReferenceModel {
  readonly #deliveries: Delivery[] = [];
  /** The contents of each queue, by topic and queue id; null for those that expired unseen. */
  readonly #topics = new Map<string, (Content | null)[][]>();
  readonly #keyMoves = new Map<string, KeyMove[]>();
  readonly #incarnations = new Map<string, number>();
  /** By group and topic. */
  readonly #debts = new Map<string, Map<string, Debt>>();
  /** The position in `#deliveries` of the last delivery, by series and queue. */
  readonly #series = new Map<string, number>();
  /** By topic: its retention, ms, and the store time before which an earlier retention may have expired its messages. */
  readonly #retentions = new Map<string, { readonly ms: number; readonly earlier: number }>();
  /** By topic and queue id: the store times of its messages, and the first offset that a master has last named. */
  readonly #ages = new Map<string, { readonly storedAt: number[]; minOffset: number }[]>();
  /** By topic: the offsets of its deleted dead letters. */
  readonly #deletedLetters = new Map<string, Set<number>>();
  /** The messages of schedules, by topic and id. */
  readonly #recurring = new Map<string, (record: MessageRecord) => void>();
  #abandonedExpired = 0;
  #restoredAt = -Infinity;

  /** Must be called before the request that causes the delivery. The caller then records its outcome in the result. */
  announce(
    delivery: Omit<Delivery, 'copies' | 'copiesMax' | 'handedOver' | 'levels'>,
    level: number | null = null,
  ): Delivery {
    const levels = level === null ? null : [level];
    const announced = { ...delivery, levels, copies: 0, copiesMax: 1, handedOver: false };
    this.#deliveries.push(announced);
    return announced;
  }

  /** The broker sends this content by itself. `plannedTimeOf` throws unless a record was planned. */
  recurs(content: Content, topic: string, plannedTimeOf: (record: MessageRecord) => number): void {
    this.#recurring.set(`${topic} ${content.id}`, (record) => {
      const notBefore = plannedTimeOf(record);
      this.announce({ content, topic, reconsumeTimes: 0, notBefore, series: null, barred: null });
    });
  }

  /** Must be called before the change. @param count null if the topic loses its priorities */
  levelsChange(topic: string, count: number | null): void {
    for (const delivery of this.#deliveries) {
      const { levels } = delivery;
      if (delivery.topic !== topic || levels === null) continue;
      delivery.levels = count === null ? null : [...levels, Math.min(levels[0] ?? 0, count - 1)];
    }
  }

  /** The time at which nothing waits any more. */
  get lastDue(): number {
    return Math.max(0, ...this.#missing().map(({ notBefore }) => notBefore));
  }

  get complete(): boolean {
    return this.#missing().length === 0;
  }

  /** How often the topic has been deleted. */
  incarnationOf(topic: string): number {
    return this.#incarnations.get(topic) ?? 0;
  }

  endOf(topic: string, queueId: number): number {
    return this.#queue(topic, queueId).length;
  }

  /** By queue id. */
  endsOf(topic: string): number[] {
    return Array.from({ length: QUEUES_MAX }, (_, queueId) => this.endOf(topic, queueId));
  }

  keyMovesOf(topic: string): KeyMove[] {
    const moves = this.#keyMoves.get(topic) ?? [];
    this.#keyMoves.set(topic, moves);
    return moves;
  }

  /** Nobody waits for the messages of a queue that cannot be read. */
  queuesAre(topic: string, count: number): void {
    if (
      this.endsOf(topic)
        .slice(count)
        .some((end) => end > 0)
    )
      for (const move of this.keyMovesOf(topic)) move.binds = false;
  }

  /** By offset; null for those that expired unseen. */
  contentsOf(topic: string, queueId: number): readonly (Content | null)[] {
    return this.#queue(topic, queueId);
  }

  /** The next record of a queue. */
  appeared(record: MessageRecord): void {
    const { topic, queueId, queueOffset, reconsumeTimes, storeTimestamp } = record;
    const id = idOf(record);
    const where = `${id} at ${topic}/${queueId}/${queueOffset}, attempt ${reconsumeTimes}`;
    this.#recurring.get(`${topic} ${id}`)?.(record);
    const known = this.#deliveries.filter(
      (one) => one.content.id === id && one.topic === topic && one.reconsumeTimes === reconsumeTimes,
    );
    const allowed = known.filter(({ barred }) => barred === null);
    const open = allowed.filter(({ copies, copiesMax }) => copies < copiesMax);
    const due = open.filter(({ notBefore }) => notBefore <= storeTimestamp);
    expect(known.length > 0, 'a message appears where nobody sent it', where);
    expect(allowed.length > 0, `a message appears that was ${known.at(-1)?.barred}`, where);
    expect(open.length > 0, 'a message appears twice', where);
    const early = Math.min(...open.map(({ notBefore }) => notBefore)) - storeTimestamp;
    expect(due.length > 0, 'a message is early', `${where}, by ${early} ms`);
    const delivery = (due.find(({ copies }) => copies === 0) ?? due[0]) as Delivery;
    delivery.copies += 1;
    expect(carries(record, delivery.content), 'a message has changed', where);
    expect(delivery.levels?.includes(queueId) ?? true, 'a message loses its priority', where);
    const queue = this.#queue(topic, queueId);
    expect(queueOffset === queue.length, 'a queue has a gap', where);
    queue.push(delivery.content);
    this.#agesOf(topic, queueId).storedAt[queueOffset] = storeTimestamp;
    if (delivery.series === null || delivery.handedOver) return;
    const series = `${delivery.series}/${topic}/${queueId}`;
    const position = this.#deliveries.indexOf(delivery);
    expect(position >= (this.#series.get(series) ?? 0), 'messages with one due time are reordered', where);
    this.#series.set(series, position);
  }

  /** Retention has deleted the messages before this offset. Those that had not been seen yet may be any of the topic. */
  expired(topic: string, queueId: number, minOffset: number): void {
    const queue = this.#queue(topic, queueId);
    while (queue.length < minOffset) queue.push(null);
  }

  /** @param ms Infinity if the topic has no retention of its own */
  retentionChanged(topic: string, ms: number, now: number): void {
    this.#retentions.set(topic, { ms, earlier: this.#mayExpireBefore(topic, now) });
  }

  /** Whether the topic has, or had, a retention of its own. */
  expires(topic: string): boolean {
    return this.#retentions.has(topic);
  }

  /** A master names the first offset of a queue, and the log still has all messages. */
  begins(topic: string, queueId: number, minOffset: number, now: number): void {
    const ages = this.#agesOf(topic, queueId);
    const where = `${topic}/${queueId} begins at ${minOffset}`;
    expect(minOffset >= ages.minOffset, 'an expired message returns', where);
    const newest = ages.storedAt[minOffset - 1] ?? -Infinity;
    expect(newest <= this.#mayExpireBefore(topic, now), 'a message expires early', where);
    ages.minOffset = minOffset;
  }

  /** Must hold if the group has had one master since this time, for long enough to look at every topic. */
  expiredSince(topic: string, queueId: number, minOffset: number, since: number): void {
    const oldest = Math.max(this.#restoredAt, this.#agesOf(topic, queueId).storedAt[minOffset] ?? Infinity);
    const keptFrom = since - (this.#retentions.get(topic)?.ms ?? Infinity);
    expect(oldest >= keptFrom, 'a message outlives its retention', `${topic}/${queueId}/${minOffset}`);
  }

  /** Retention has deleted this many half messages that were abandoned, before an operator saw them. */
  abandonedExpired(count: number): void {
    this.#abandonedExpired += count;
  }

  letterDeleted(topic: string, offset: number): void {
    this.#deletedLetters.set(topic, (this.#deletedLetters.get(topic) ?? new Set<number>()).add(offset));
  }

  /** The offsets of the letters that a reader gets. @param retained whether retention may have deleted the oldest ones */
  lettersAre(topic: string, offsets: readonly number[], retained: boolean): void {
    const end = this.endOf(topic, 0);
    for (let offset = 0; offset < end; offset += 1) {
      const [isRead, where] = [offsets.includes(offset), `${topic}/${offset}`];
      if (this.#deletedLetters.get(topic)?.has(offset) === true)
        expect(!isRead, 'a deleted letter returns', where);
      else expect(isRead || (retained && offset < (offsets[0] ?? end)), 'a dead letter is missing', where);
    }
  }

  /** A restore changes nothing, except that retention counts from it. */
  restored(now: number): void {
    this.#restoredAt = now;
  }

  timersHandedOver(): void {
    for (const delivery of this.#deliveries) delivery.handedOver ||= delivery.copies === 0;
  }

  topicDeleted(topic: string): void {
    for (const delivery of this.#deliveries) if (delivery.topic === topic) delivery.barred = 'deleted';
    this.#keyMoves.delete(topic);
    this.#incarnations.set(topic, this.incarnationOf(topic) + 1);
    this.#topics.delete(topic);
    this.#retentions.delete(topic);
    this.#ages.delete(topic);
    for (const debts of this.#debts.values()) debts.delete(topic);
  }

  groupDeleted(group: string): void {
    this.#debts.delete(group);
    this.topicDeleted(`%RETRY%${group}`);
  }

  /** A member begins to consume these queues at these offsets. No effect if its group consumes the topic already. */
  subscribed(group: string, topic: string, from: ReadonlyMap<number, number>): void {
    const debts = this.#debts.get(group) ?? new Map<string, Debt>();
    this.#debts.set(group, debts);
    if (debts.has(topic)) return;
    // A queue that was removed keeps its messages, and may be added again.
    const ends = (this.#topics.get(topic) ?? []).flatMap((queue, queueId) => [
      [queueId, queue.length] as const,
    ]);
    debts.set(topic, { from: new Map([...ends, ...from]), received: new Set(), resets: [] });
  }

  received(group: string, record: MessageRecord): void {
    const { topic, queueId, queueOffset } = record;
    this.#debts.get(group)?.get(topic)?.received.add(`${queueId}/${queueOffset}`);
  }

  /** The group is owed the messages from this offset, including those that it has received before. */
  moved(group: string, topic: string, queueId: number, offset: number): void {
    const debt = this.#debts.get(group)?.get(topic);
    debt?.from.set(queueId, offset);
    for (let at = offset; at < this.endOf(topic, queueId); at += 1) debt?.received.delete(`${queueId}/${at}`);
  }

  wasReset(group: string, topic: string, from: number, to: number): void {
    if (from !== to) this.#debts.get(group)?.get(topic)?.resets.push({ from, to });
  }

  /** What a master says about queue 0, to explain a message. */
  jumpsAre(group: string, topic: string, jumps: readonly OffsetJump[]): void {
    const resets = this.#debts.get(group)?.get(topic)?.resets ?? [];
    const reported = jumps.filter(({ by }) => by !== '');
    const owed = jumps.length < JUMPS_KEPT ? resets : resets.slice(resets.length - reported.length);
    const text = (moves: Debt['resets']): string => moves.map(({ from, to }) => `${from}-${to}`).join(' ');
    const where = `${group} in ${topic}: ${JSON.stringify(jumps)}`;
    expect(text(reported) === text(owed), 'a reset is forgotten or made up', `${where}, not ${text(owed)}`);
    const leaps = jumps.slice(1).some(({ by, from, to }) => by === '' && from < to);
    expect(!leaps, 'consumption is taken for a jump', where);
  }

  /** Must hold when a member has read a queue to its end. Retention may have deleted the messages before `minOffset`. */
  caughtUp(group: string, topic: string, queueId: number, minOffset: number, end: number): void {
    const debt = this.#debts.get(group)?.get(topic);
    const from = Math.max(minOffset, debt?.from.get(queueId) ?? 0);
    // An expired message is not owed again if the next master still has it.
    debt?.from.set(queueId, from);
    for (let at = from; at < end; at += 1) {
      const kind = topic.startsWith('%RETRY%') ? 'retry' : 'message';
      const where = `${this.#queue(topic, queueId)[at]?.id} at ${topic}/${queueId}/${at}, by ${group}`;
      expect(debt?.received.has(`${queueId}/${at}`) === true, `a consumer skips a ${kind}`, where);
    }
  }

  /** Must hold when all transactions are decided and all delays are over. */
  ended(): void {
    const lost = this.#missing().map(({ content, topic }) => `${content.id} in ${topic}`);
    expect(lost.length <= this.#abandonedExpired, 'an accepted message never appears', lost.join(', '));
  }

  #missing(): Delivery[] {
    const unseen = this.#deliveries.filter(({ barred, copies }) => barred === null && copies === 0);
    const expired = (topic: string): number =>
      this.#topics
        .get(topic)
        ?.flat()
        .filter((one) => one === null).length ?? 0;
    return unseen.filter(({ topic }) => unseen.filter((one) => one.topic === topic).length > expired(topic));
  }

  #mayExpireBefore(topic: string, now: number): number {
    const { ms = Infinity, earlier = -Infinity } = this.#retentions.get(topic) ?? {};
    return Math.max(earlier, now - ms);
  }

  #agesOf(topic: string, queueId: number): { readonly storedAt: number[]; minOffset: number } {
    const queues = this.#ages.get(topic) ?? [];
    this.#ages.set(topic, queues);
    return (queues[queueId] ??= { storedAt: [], minOffset: 0 });
  }

  #queue(topic: string, queueId: number): (Content | null)[] {
    const queues = this.#topics.get(topic) ?? [];
    this.#topics.set(topic, queues);
    return (queues[queueId] ??= []);
  }
}

export function idOf({ body }: Pick<MessageRecord, 'body'>): string {
  return body.toString('latin1', 0, body.indexOf(';'));
}

function carries({ body, flag, properties }: MessageRecord, content: Content): boolean {
  const pairs = Buffer.concat([Buffer.from('\u0002'), properties, Buffer.from('\u0002')]);
  const has = (name: string, value: string): boolean => pairs.includes(`\u0002${name}\u0001${value}\u0002`);
  return (
    body.equals(content.body) &&
    flag === content.flag &&
    has('TAGS', content.tag) &&
    has('note', content.note)
  );
}
