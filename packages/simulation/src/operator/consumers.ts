import type { HistoryRecorder } from '@ledgermq/checker';
import type { MessageExt } from '@ledgermq/client';
import { createPushConsumer, createWorker } from '@ledgermq/client/ports';
import { retryTopicOf } from '@ledgermq/protocol';
import { entriesOf } from '../checks/queue-records.ts';
import { idOfText } from '../workload/message-text.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { Terminal, type Command, type Session } from '../world/terminal.ts';
import type { Chronicle } from './chronicle.ts';
import { AUDITING, BY_KEY, EVENTS, KEYED, LEASING, LETTERS, PULLING, RARE } from './names.ts';
import { INTERVALS, kindOf } from './senders.ts';

/** The retry of a message of the kind `parked` takes longer than any task may. */
export const PARKED_MS = 150_000;
const OPTIONS = { ...INTERVALS, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
const LEASE_MS = 10_000;

/** One member of each consumer group. A `flaky` or `parked` message fails once, and a `doomed` one until it is a dead letter. */
export class Consumers {
  /** Until then `BY_KEY` finishes no message, and so builds up a lag. */
  stalledUntil = 0;
  readonly #world: SimWorld;
  readonly #history: HistoryRecorder;
  readonly #chronicle: Chronicle;
  readonly #terminals: ReadonlyMap<string, Terminal>;
  readonly #running = new Map<string, Command>();
  /** By "group id", the last time. */
  readonly #receivedAt = new Map<string, number>();
  readonly #consumed = new Set<string>();
  /** Dead letters below an offset that `AUDITING` has committed. */
  readonly #audited = new Set<string>();

  constructor(world: SimWorld, history: HistoryRecorder, chronicle: Chronicle) {
    this.#world = world;
    this.#history = history;
    this.#chronicle = chronicle;
    this.#terminals = new Map(
      [BY_KEY, LEASING, PULLING, AUDITING].map((group) => [group, new Terminal(world, group)]),
    );
  }

  /** Starts the members that do not run. */
  start(): void {
    for (const [group, terminal] of this.#terminals) {
      if (terminal.isBusy) continue;
      const member = terminal.serve((session) =>
        group === BY_KEY || group === LEASING ? this.#work(group, session) : this.#pull(group, session),
      );
      this.#running.set(group, member);
    }
  }

  kill(group: string): void {
    this.#running.get(group)?.kill();
  }

  /** -Infinity if never. */
  receivedAt(group: string, id: string): number {
    return this.#receivedAt.get(`${group} ${id}`) ?? -Infinity;
  }

  hasConsumed(group: string, id: string): boolean {
    return this.#consumed.has(`${group} ${id}`);
  }

  /** Notes the dead letters that must not reach `AUDITING` again. All groups must be whole. */
  noteAudited(): void {
    for (const replica of this.#chronicle.replicas) {
      const committed = replica.offsets.get(AUDITING, LETTERS, 0) ?? 0;
      for (const [offset, id] of entriesOf(replica, LETTERS, 0))
        if (offset < committed && this.hasConsumed(AUDITING, id)) this.#audited.add(id);
    }
  }

  #work(group: string, { options, client }: Session): Promise<unknown> {
    const isKeyed = group === BY_KEY;
    const limits = { leaseTime: LEASE_MS, maxReconsumeTimes: isKeyed ? 100 : 2 };
    const worker = createWorker(group, { ...options, ...OPTIONS, ...limits }, client);
    worker.subscribe(isKeyed ? KEYED : EVENTS, { order: isKeyed ? 'key' : 'none' }, (message) => {
      const retryAfter = this.#handle(group, message);
      return retryAfter === null ? null : { retryAfter };
    });
    return worker.start({ timeout: Infinity });
  }

  #pull(group: string, { options, client }: Session): Promise<unknown> {
    const consumer = createPushConsumer(
      group,
      { ...options, ...OPTIONS, persistConsumerOffsetInterval: 5_000 },
      client,
    );
    for (const topic of group === PULLING ? [EVENTS, RARE] : [LETTERS])
      consumer.subscribe(topic, (message) =>
        this.#handle(group, message) === null ? 'CONSUME_SUCCESS' : 'RECONSUME_LATER',
      );
    return consumer.start({ timeout: Infinity });
  }

  /** Returns the delay of the retry, or null if the message is consumed. */
  #handle(group: string, message: MessageExt): number | null {
    const id = idOfText(message.body) ?? 'unreadable';
    const retryMs = group === AUDITING ? null : this.#retryMs(group, id);
    this.#receivedAt.set(`${group} ${id}`, this.#world.now);
    if (retryMs === null) this.#consumed.add(`${group} ${id}`);
    if (group !== AUDITING) this.#record(group, id, message, retryMs === null);
    else if (this.#audited.delete(id))
      this.#world.report(
        'letter-repeated',
        `${group} had committed ${id}, and gets it again from ${message.brokerName}`,
      );
    return retryMs;
  }

  #retryMs(group: string, id: string): number | null {
    const stalledMs = Math.ceil(this.stalledUntil - this.#world.now);
    if (group === BY_KEY && stalledMs > 0) return stalledMs;
    const kind = kindOf(id);
    if (kind === 'doomed') return group === LEASING && !this.#chronicle.letters.has(id) ? 100 : null;
    if (this.receivedAt(group, id) >= 0) return null;
    if (kind === 'parked') return PARKED_MS;
    return kind === 'flaky' ? 4_000 : null;
  }

  #record(group: string, id: string, message: MessageExt, isConsumed: boolean): void {
    const { brokerName, topic, queueId, queueOffset: offset, reconsumeTimes: times } = message;
    const chronicle = this.#chronicle;
    // A message from the retry topic shows its original topic.
    const retries = chronicle.queueName(brokerName, retryTopicOf(group), queueId);
    const queue =
      chronicle.idAt(retries, offset) === id ? retries : chronicle.queueName(brokerName, topic, queueId);
    const value = { group, client: group, queue, offset, id, times, key: message.shardingKey };
    const operation = this.#history.invoke('deliver', value);
    if (isConsumed) operation.ok(value);
    else operation.fail(['retry']);
  }
}
