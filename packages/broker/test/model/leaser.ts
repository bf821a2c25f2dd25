import {
  decodeReceivedMessages,
  decodeSettleResults,
  decodeStepResults,
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  type ReceivedMessage,
  type Settlement,
} from '@ledgermq/protocol';
import { groupAttributes, steps } from '../conformance/job-samples.ts';
import { Limits } from './limits.ts';
import type { Operator } from './operator.ts';
import type { Emission } from './producer.ts';
import { expect, type ReferenceModel } from './reference-model.ts';
import { TOPICS, type Limit, type Mishap } from './steps.ts';
import { NO_MISHAP, textOf, type Session, type UnreliableCluster } from './unreliable-cluster.ts';

interface Held extends ReceivedMessage {
  readonly topic: string;
  readonly incarnation: number;
  /** The same for all deliveries of a message. */
  readonly place: string;
  /** Those under which it was delivered. */
  readonly limits: Limits | undefined;
  /** Of the master at its delivery. */
  readonly term: number;
  hiddenUntil: number;
  released: boolean;
  /** An earlier delivery has succeeded. This one may go on until it is settled. */
  isOvertaken?: boolean;
}

const GROUP = 'leasing';
/** The longest time for which a step hides a message. */
const HIDDEN_MS_MAX = 10_000;
/** The longest back-off of a message that has come back unsettled several times. */
const BACK_OFF_MS_MAX = 10_000;
const UNDONE_MAX = 4;
const NO_LIMIT: Limit = { concurrency: null, perSecond: null };

/**
 * A consumer group that takes messages by leases:
 *
 * - It gets every message, and none that is acknowledged or invisible. One that it has got outlasts the log and its
 *   topic's retention.
 * - A reset repeats the messages from its offset on, and changes nothing before it.
 * - A handle works while its message is invisible, and never after the next delivery or the deletion of its topic.
 * - But the first success of a lease that ran out ends its message, unless the master has changed or the group was reset.
 * - A take whose answer was lost loses no message.
 * - In a topic with priorities, it gets no new message while one of a higher level waits.
 * - The outputs of a step are stored exactly if that step acknowledges its message.
 * - It keeps to its `Limits`. Under a concurrency, a lease whose time is over may be too late to extend or to repeat.
 * - A promotion undoes the takes and settlements that no slave had, and no others. Their handles change nothing.
 */
export class Leaser {
  readonly #cluster: UnreliableCluster;
  readonly #model: ReferenceModel;
  readonly #operator: Operator;
  readonly #session: Session = { breaks: 0, client: null, unread: [], heartbeat: () => null };
  #held: Held[] = [];
  #acknowledged = new Set<string>();
  /** Deliveries that a promotion or a reset has undone. */
  #undone: Held[] = [];
  /** By topic. */
  readonly #limits = new Map<string, Limits>();
  /** The topics that have ever had a concurrency. */
  readonly #limited = new Set<string>();
  #resetInTerm = -1;
  #takes = 0;
  #takesAgain = false;

  constructor(cluster: UnreliableCluster, model: ReferenceModel, operator: Operator) {
    this.#cluster = cluster;
    this.#model = model;
    this.#operator = operator;
  }

  async take(topic: string, count: number, invisibleMs: number, mishap: Mishap): Promise<Held[]> {
    if ((await this.#operator.queuesOf(topic)) === 0) return [];
    const waiting = await this.#highestWaiting(topic);
    const askedAt = this.#cluster.now;
    const wasIdle = this.#validLeases(topic) === 0;
    const wanted = { consumerGroup: GROUP, topic, queueId: null, expressionType: 'TAG', expression: '*' };
    const fields = encodeReceiveHeader({
      ...wanted,
      count,
      maxBytes: null,
      invisibleMs,
      owner: null,
      waitMs: 0,
      order: 'none',
      attemptId: String((this.#takes += 1)),
      start: 'first',
      maxReconsumeTimes: 1_000,
    });
    const code = RequestCode.LEDGERMQ_RECEIVE_MESSAGES;
    const { answer, lost } = await this.#cluster.ask(this.#session, { code, fields }, mishap);
    expect(answer.code === 0, 'a legal take is refused', textOf(answer));
    const messages = decodeReceivedMessages(answer);
    const missed = lost === null ? [] : decodeReceivedMessages(lost);
    const isRepeated = missed.length === 0 || messages.some(({ lease }) => lease === missed[0]?.lease);
    const mayBeLate = askedAt + invisibleMs <= this.#cluster.now && this.#limited.has(topic);
    expect(isRepeated || mayBeLate, 'a repeated take gets other messages', topic);
    if (!isRepeated) for (const message of missed) this.#received(topic, message, askedAt + invisibleMs);
    const taken = messages.map((message) => this.#received(topic, message, askedAt + invisibleMs));
    if (taken.length > 0) this.#limitsOf(topic).leasesRose(this.#validLeases(topic));
    this.#limitsOf(topic).delivered(taken.length, { askedAt, answeredAt: this.#cluster.now });
    if (waiting !== null && this.#operator.featuresOf(topic).hasPriorities) this.#checkLevels(taken, waiting);
    if (waiting !== null && wasIdle && taken.length === 0 && this.#limited.has(topic) && !this.#takesAgain)
      return this.#takeAgain(topic, count, invisibleMs);
    // Only now can their handles be mistaken for new ones.
    if (taken.length > 0 && this.#cluster.isWhole) await this.#tryUndone();
    return taken;
  }

  async settle(pick: number, action: Settlement['action'], ms: number, mishap: Mishap): Promise<void> {
    const held = this.#held.at(-1 - (pick % this.#held.length));
    if (held !== undefined) await this.#settle(held, action, ms, mishap);
  }

  /** @param emissions must have been made just now */
  async emit(pick: number, emissions: readonly Emission[], mishap: Mishap): Promise<void> {
    const held = this.#held.at(-1 - (pick % this.#held.length));
    if (held === undefined) return;
    const { topic, place } = held;
    const { term, now: askedAt } = this.#cluster;
    const request = steps([{ ...held, outputs: emissions.map(({ output }) => output) }], topic, GROUP);
    const outcome = await this.#cluster.ask(this.#session, request, mishap);
    expect(outcome.answer.code === 0, 'a legal step is refused', textOf(outcome.answer));
    const [result] = decodeStepResults(outcome.answer.body, 1);
    const what = `${place}: ${JSON.stringify(result)}`;
    const isOpen = held.incarnation === this.#model.incarnationOf(topic) && !this.#acknowledged.has(place);
    const isLast = this.#held.findLast((one) => one.place === place) === held;
    if (!isOpen || (!isLast && held.released)) {
      expect(result === 'stale' || (result === 'done' && !isOpen), 'a stale handle is accepted', what);
      return;
    }
    if (result === 'stale' && !isLast && !this.#isRemembered(held)) return;
    expect(result !== 'stale', 'a valid handle is refused', what);
    if (result !== 'done') {
      const mayBeRefused = emissions.some((one) => one.mayBeRefused);
      expect(mayBeRefused, 'a legal step is refused', what);
      return;
    }
    expect(!emissions.some((one) => one.mustBeRefused), 'a step with an illegal output is accepted', what);
    this.#acknowledge(held);
    for (const emission of emissions) emission.stored(this.#cluster.exchange(askedAt, term, outcome));
  }

  async limit(topic: string, limit: Limit, mishap: Mishap): Promise<void> {
    const limits = new Limits(limit);
    await this.#operator.change(groupAttributes({ [`limits.${topic}`]: limits.text }, GROUP), mishap);
    this.#limits.set(topic, limits);
    if (limit.concurrency !== null) this.#limited.add(topic);
  }

  async reset(pick: number, mishap: Mishap): Promise<void> {
    const target = this.#held.at(-1 - (pick % this.#held.length));
    if (target === undefined || target.incarnation !== this.#model.incarnationOf(target.topic)) return;
    const { topic, queueId, queueOffset, incarnation } = target;
    // The offset must stay within the queue while the request is repeated.
    if (this.#model.expires(topic) || queueId >= (await this.#operator.queuesOf(topic))) return;
    if (queueOffset < (await this.#operator.minOffset(topic, queueId))) return;
    const place = { topic, queueId: String(queueId), offset: String(queueOffset) };
    await this.#operator.change(
      { code: 222, fields: { ...place, group: GROUP, timestamp: '-1', isForce: 'true' } },
      mishap,
    );
    this.#resetInTerm = this.#cluster.term;
    const repeated = this.#held.filter(
      (one) =>
        one.topic === topic &&
        one.incarnation === incarnation &&
        one.queueId === queueId &&
        one.queueOffset >= queueOffset,
    );
    for (const held of repeated) this.#acknowledged.delete(held.place);
    this.#held = this.#held.filter((one) => !repeated.includes(one));
    this.#undone = [...this.#undone, ...repeated].slice(-UNDONE_MAX);
    await this.#tryUndone();
  }

  /** Returns a function to call when a promotion has discarded all that happens from now on. */
  mark(): () => Promise<void> {
    const held = this.#held.map((one) => ({ ...one }));
    const acknowledged = new Set(this.#acknowledged);
    return () => {
      this.#undone = [...this.#undone, ...this.#held.slice(held.length)].slice(-UNDONE_MAX);
      this.#held = held;
      this.#acknowledged = acknowledged;
      return this.#tryUndone();
    };
  }

  /** Takes and acknowledges all that is left. */
  async finish(): Promise<void> {
    if (this.#takes === 0) return;
    for (const topic of this.#limits.keys()) await this.limit(topic, NO_LIMIT, NO_MISHAP);
    await this.#cluster.pass(HIDDEN_MS_MAX + BACK_OFF_MS_MAX + 1_000);
    for (const topic of TOPICS) {
      for (let idle = 0; idle < 2;) {
        const taken = await this.take(topic, 32, HIDDEN_MS_MAX, NO_MISHAP);
        for (const held of taken) await this.#settle(held, 'acknowledge', 0, NO_MISHAP);
        idle += taken.length === 0 ? 1 : 0;
      }
      const incarnation = this.#model.incarnationOf(topic);
      for (const { place } of this.#held.filter(
        (one) => one.topic === topic && one.incarnation === incarnation,
      ))
        expect(this.#acknowledged.has(place), 'a leased message is lost', place);
      const queues = await this.#operator.queuesOf(topic);
      for (let queueId = 0; queueId < queues; queueId += 1) {
        const from = await this.#operator.minOffset(topic, queueId);
        for (let offset = from; offset < this.#model.endOf(topic, queueId); offset += 1) {
          const place = this.#placeOf(topic, queueId, offset);
          expect(this.#acknowledged.has(place), 'a consumer by leases skips a message', place);
        }
      }
    }
  }

  /**
   * A message waits, and no lease is sure to be valid. One may be, after a repetition or an outage, so the last takes come when all are
   * over. A take that does not wait may only find that out.
   */
  async #takeAgain(topic: string, count: number, invisibleMs: number): Promise<Held[]> {
    let taken: Held[] = [];
    this.#takesAgain = true;
    for (const pauseMs of [50, HIDDEN_MS_MAX + 50, 50]) {
      if (taken.length > 0) break;
      await this.#cluster.pass(pauseMs);
      taken = await this.take(topic, count, invisibleMs, NO_MISHAP);
    }
    this.#takesAgain = false;
    expect(taken.length > 0, 'leases whose time is over block a group', topic);
    return taken;
  }

  #limitsOf(topic: string): Limits {
    return this.#limits.get(topic) ?? new Limits(NO_LIMIT);
  }

  #validLeases(topic: string): number {
    const last = new Map(this.#held.map((one) => [one.place, one]));
    return [...last.values()].filter(
      (one) =>
        one.topic === topic &&
        one.incarnation === this.#model.incarnationOf(topic) &&
        one.hiddenUntil > this.#cluster.now &&
        !one.released &&
        !this.#acknowledged.has(one.place),
    ).length;
  }

  /** The last message of the highest queue with one that was never delivered. Null if there is none, or retention may delete it. */
  async #highestWaiting(topic: string): Promise<{ queueId: number; place: string } | null> {
    if (this.#cluster.retained > 0 || this.#model.expires(topic)) return null;
    for (let queueId = (await this.#operator.queuesOf(topic)) - 1; queueId >= 0; queueId -= 1) {
      const end = this.#model.endOf(topic, queueId);
      const place = this.#placeOf(topic, queueId, end - 1);
      if (end > 0 && !this.#held.some((one) => one.place === place)) return { queueId, place };
    }
    return null;
  }

  #checkLevels(taken: readonly Held[], waiting: { queueId: number; place: string }): void {
    const lower = taken.find(({ queueId, attempt }) => queueId < waiting.queueId && attempt === 1);
    expect(
      lower === undefined || taken.some(({ place }) => place === waiting.place),
      'a lower level goes first',
      `${lower?.place} before ${waiting.place}`,
    );
  }

  async #tryUndone(): Promise<void> {
    for (const held of this.#undone)
      expect(
        !(await this.#isDone(held, 'extend', 0, NO_MISHAP)),
        'a handle outlives its lost take',
        held.place,
      );
  }

  #received(topic: string, message: ReceivedMessage, hiddenUntil: number): Held {
    const place = this.#placeOf(topic, message.queueId, message.queueOffset);
    const last = this.#held.findLast((one) => one.place === place);
    expect(!this.#acknowledged.has(place), 'an acknowledged message returns', place);
    expect((last?.hiddenUntil ?? 0) <= this.#cluster.now, 'an invisible message is handed out', place);
    expect(message.attempt > (last?.attempt ?? 0), 'a delivery is not counted', place);
    const held = {
      ...message,
      topic,
      incarnation: this.#model.incarnationOf(topic),
      place,
      limits: this.#limits.get(topic),
      term: this.#cluster.term,
      hiddenUntil,
      released: false,
    };
    this.#held.push(held);
    return held;
  }

  async #settle(held: Held, action: Settlement['action'], ms: number, mishap: Mishap): Promise<void> {
    const { topic, place } = held;
    const askedAt = this.#cluster.now;
    const isDone = await this.#isDone(held, action, ms, mishap);
    const isDeleted = held.incarnation !== this.#model.incarnationOf(topic);
    const isLast = this.#held.findLast((one) => one.place === place) === held;
    const isOpen = !isDeleted && !this.#acknowledged.has(place);
    const isLateSuccess = action === 'acknowledge' && !isLast && !held.released;
    const mayHold = isOpen && (isLast || isLateSuccess) && !(action === 'extend' && held.released);
    // What is acknowledged or deleted counts as done, except for an extension.
    const mayBeGone = (action !== 'extend' || held.isOvertaken === true) && !isOpen;
    expect(!isDone || mayHold || mayBeGone, 'a stale handle is accepted', `${action} ${place}`);
    const mayBeLate = isLateSuccess
      ? !this.#isRemembered(held)
      : action === 'extend' && held.hiddenUntil <= this.#cluster.now && this.#limited.has(topic);
    expect(isDone || !mayHold || mayBeLate, 'a valid handle is refused', `${action} ${place}`);
    if (!isDone || !mayHold) return;
    if (action === 'acknowledge') this.#acknowledge(held);
    held.hiddenUntil = askedAt + ms;
    held.released ||= action === 'retry';
    // A lease from before the limits may be above them.
    if (action === 'extend' && held.limits === this.#limits.get(topic))
      held.limits?.leasesRose(this.#validLeases(topic));
  }

  #acknowledge(held: Held): void {
    const last = this.#held.findLast(({ place }) => place === held.place) ?? held;
    last.isOvertaken = last !== held;
    this.#acknowledged.add(held.place);
  }

  #isRemembered({ term }: Held): boolean {
    return term === this.#cluster.term && term !== this.#resetInTerm;
  }

  async #isDone(held: Held, action: Settlement['action'], ms: number, mishap: Mishap): Promise<boolean> {
    const fields = encodeSettleHeader({ consumerGroup: GROUP, topic: held.topic, maxReconsumeTimes: 1_000 });
    const request = {
      code: RequestCode.LEDGERMQ_SETTLE_LEASES,
      fields,
      body: encodeSettlements([{ ...held, action, ms }]),
    };
    const { answer } = await this.#cluster.ask(this.#session, request, mishap);
    expect(answer.code === 0, 'a legal settlement is refused', textOf(answer));
    return decodeSettleResults(answer.body, 1)[0] === 'done';
  }

  #placeOf(topic: string, queueId: number, offset: number): string {
    return `${topic}#${this.#model.incarnationOf(topic)}/${queueId}/${offset}`;
  }
}
