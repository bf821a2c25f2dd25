import {
  allLimitsOf,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  shareOf,
  type MissedMessages,
} from '@ledgermq/protocol';
import type { GroupQueue } from '../machine/tables/leases/leased-queue.ts';
import type {
  ConsumerCount,
  ConsumerLag,
  LetterCount,
  LimitUse,
  MasterFigures,
} from '../metrics/master-figures.ts';
import { OTHER } from '../metrics/series-table.ts';
import { WorstRows } from '../metrics/worst-rows.ts';
import type { ClientEntry, ClientRegistry } from './clients/client-registry.ts';
import { keyCapacity } from './common/key-capacity.ts';
import type { ServiceContext } from './common/service-context.ts';
import { limitsInForce } from './leases/limits/limits-in-force.ts';
import { consumedTopics, countsLag } from './offsets/counted-topics.ts';
import { lagStart, leaseCounts } from './offsets/lease-counts.ts';
import { deletedLettersIn } from './topics/deleted-letters.ts';

type Steps<Result> = Generator<void, Result>;

/** Items that are visited between two pauses, if they are in memory. */
const CHEAP_ITEMS = 256;
const LAG_MEASURES: readonly ((lag: ConsumerLag) => number)[] = [
  ({ messages, setAside }) => messages + setAside,
  ({ ms }) => ms,
  ({ missed }) => missed,
];

/** Visits all consumer offsets, clients and transactions of a broker group for its metrics. Changes nothing. */
export class MasterSurvey {
  readonly #context: ServiceContext;
  readonly #clients: ClientRegistry;
  readonly #missedIn: (place: GroupQueue) => MissedMessages | null;
  #stopped = false;
  #visited = 0;

  constructor(
    context: ServiceContext,
    clients: ClientRegistry,
    missedIn: (place: GroupQueue) => MissedMessages | null,
  ) {
    this.#missedIn = missedIn;
    this.#context = context;
    this.#clients = clients;
  }

  /** May be paused wherever it yields. Null unless this replica is master from the first step to the last. */
  *figures(): Steps<MasterFigures | null> {
    const { leadership } = this.#context;
    const { term } = leadership.current();
    const steps = this.#figures();
    for (;;) {
      const now = leadership.current();
      if (this.#stopped || !now.leading || now.term !== term) return null;
      const step = steps.next();
      if (step.done === true) return step.value;
      yield;
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  *#figures(): Steps<MasterFigures> {
    const { topics, groups, transactions, tables } = this.#context.replica;
    return {
      lags: yield* this.#lags(),
      deadLetters: yield* this.#deadLetters(),
      producers: yield* this.#producers(),
      consumers: yield* this.#consumers(),
      oldestTransactionMs: yield* this.#oldestTransactionMs(),
      limits: yield* this.#limits(),
      scheduleOverdueMs: this.#scheduleOverdueMs(),
      schedules: tables.schedules.size,
      deduplicationKeys: tables.deduplicationKeys.count,
      deduplicationKeysNeeded: keyCapacity(this.#context.replica).needed,
      deduplicationKeysMax: tables.deduplicationKeys.countMax,
      openTransactions: transactions.openCount,
      parkedTransactions: transactions.parkedCount,
      topics: topics.size,
      consumerGroups: groups.size,
    };
  }

  *#lags(): Steps<ConsumerLag[]> {
    const { replica } = this.#context;
    const worst = new WorstRows<ConsumerLag>(LAG_MEASURES, (others, row) => ({
      group: OTHER,
      topic: OTHER,
      messages: (others?.messages ?? 0) + row.messages,
      ms: Math.max(others?.ms ?? 0, row.ms),
      inFlight: (others?.inFlight ?? 0) + row.inFlight,
      waitingForRetry: (others?.waitingForRetry ?? 0) + row.waitingForRetry,
      setAside: (others?.setAside ?? 0) + row.setAside,
      missed: (others?.missed ?? 0) + row.missed,
    }));
    for (const group of distinct(replica.offsets.groups(), (name) => name)) {
      const counted = { name: group, members: this.#clients.consumerGroup(group) };
      for (const topic of consumedTopics(replica, group)) {
        if (this.#pauses()) yield;
        if (!countsLag(replica, counted, topic)) continue;
        const lag = yield* this.#lag(group, topic);
        if (lag.messages + lag.missed > 0 || !isRetryTopic(topic)) worst.add(lag);
      }
    }
    return worst.result();
  }

  *#lag(group: string, topic: string): Steps<ConsumerLag> {
    const { replica, clock } = this.#context;
    const { topics, queues, offsets } = replica;
    const count = topics.get(topic)?.readQueueNums ?? 0;
    let messages = 0;
    let inFlight = 0;
    let waitingForRetry = 0;
    let setAside = 0;
    let missed = 0;
    let oldest = Infinity;
    for (let queueId = 0; queueId < count; queueId += 1) {
      if (this.#pauses()) yield;
      const bounds = queues.bounds(topic, queueId);
      if (bounds === null) continue;
      const stored = offsets.get(group, topic, queueId) ?? 0;
      const next = lagStart(replica, { group, topic, queueId }, Math.max(bounds.minOffset, stored));
      missed += this.#missedIn({ group, topic, queueId })?.count ?? 0;
      if (stored < bounds.maxOffset) {
        const leases = leaseCounts(replica, group, topic, queueId);
        messages += Math.max(
          0,
          bounds.maxOffset -
            (leases === null ? next : stored + leases.acknowledgedAhead + (leases.setAside ?? 0)),
        );
        inFlight += leases?.inFlight ?? 0;
        waitingForRetry += leases?.waitingForRetry ?? 0;
        setAside += leases?.setAside ?? 0;
        oldest = Math.min(oldest, queues.storeTimestampAt(topic, queueId, next) ?? Infinity);
      }
      // The bounds and the time may have been read from a file.
      yield;
    }
    return {
      group,
      topic,
      messages,
      inFlight,
      waitingForRetry,
      setAside,
      missed,
      ms: Math.max(0, clock.now() - oldest),
    };
  }

  *#deadLetters(): Steps<LetterCount[]> {
    const { topics, queues } = this.#context.replica;
    const worst = new WorstRows<LetterCount>([({ count }) => count], (others, { count }) => ({
      group: OTHER,
      count: (others?.count ?? 0) + count,
    }));
    for (const { topicName, readQueueNums } of distinct(topics.all(), (topic) => topic.topicName)) {
      if (this.#pauses()) yield;
      if (!topicName.startsWith(DLQ_TOPIC_PREFIX)) continue;
      let count = 0 - deletedLettersIn(this.#context.replica, topicName);
      for (let queueId = 0; queueId < readQueueNums; queueId += 1) {
        const bounds = queues.bounds(topicName, queueId);
        if (bounds !== null) count += bounds.maxOffset - bounds.minOffset;
        yield;
      }
      worst.add({ group: topicName.slice(DLQ_TOPIC_PREFIX.length), count });
    }
    return worst.result();
  }

  *#limits(): Steps<LimitUse[]> {
    const { replica } = this.#context;
    const worst = new WorstRows<LimitUse>([({ held }) => held], (others, { held, share }) => ({
      group: OTHER,
      topic: OTHER,
      held: (others?.held ?? 0) + held,
      share: (others?.share ?? 0) + share,
    }));
    for (const config of distinct(replica.groups.all(), ({ groupName }) => groupName)) {
      if (this.#pauses()) yield;
      for (const topic of allLimitsOf(config).keys()) {
        // A broker group also has the limits for topics that it lacks.
        const limits = replica.topics.get(topic) && limitsInForce(replica, config.groupName, topic);
        if (limits?.concurrency === undefined) continue;
        worst.add({
          group: config.groupName,
          topic,
          held: limits.held,
          share: shareOf(limits.concurrency, limits),
        });
        yield;
      }
    }
    return worst.result();
  }

  #scheduleOverdueMs(): number {
    const { replica, clock } = this.#context;
    const earliest = replica.tables.schedules
      .all()
      .reduce((time, { paused, nextAt }) => (paused ? time : Math.min(time, nextAt)), Infinity);
    return Math.max(0, clock.now() - earliest);
  }

  *#producers(): Steps<Map<string, number>> {
    const counts = new Map<string, number>();
    for (const [, members] of this.#clients.producerGroups()) yield* this.#byLanguage(members, counts);
    return counts;
  }

  *#consumers(): Steps<ConsumerCount[]> {
    const worst = new WorstRows<ConsumerCount>([({ count }) => count], (others, { count }) => ({
      group: OTHER,
      language: OTHER,
      mode: OTHER,
      count: (others?.count ?? 0) + count,
    }));
    for (const { groupName: group, consumeType, clients } of [...this.#clients.consumerGroups()]) {
      const mode = consumeType === 'CONSUME_ACTIVELY' ? 'pull' : 'push';
      for (const [language, count] of yield* this.#byLanguage(clients, new Map()))
        worst.add({ group, language, mode, count });
    }
    return worst.result();
  }

  *#byLanguage(members: ReadonlyMap<string, ClientEntry>, counts: Map<string, number>): Steps<typeof counts> {
    for (const member of members.values()) {
      const language = member.language.toLowerCase();
      counts.set(language, (counts.get(language) ?? 0) + 1);
      if (this.#pauses()) yield;
    }
    return counts;
  }

  /** The first transaction need not be the oldest, because old ones are relocated to the end of the log. */
  *#oldestTransactionMs(): Steps<number> {
    const { replica, clock } = this.#context;
    let oldest = Infinity;
    for (const { storeTimestamp } of replica.transactions.open()) {
      oldest = Math.min(oldest, storeTimestamp);
      if (this.#pauses()) yield;
    }
    return Math.max(0, clock.now() - oldest);
  }

  #pauses(): boolean {
    this.#visited += 1;
    return this.#visited % CHEAP_ITEMS === 0;
  }
}

/** A table lists an item again if that is deleted and created during a pause. Copying a large table would take too long. */
function* distinct<Item>(items: Iterable<Item>, nameOf: (item: Item) => string): Generator<Item> {
  const seen = new Set<string>();
  for (const item of items) if (seen.size < seen.add(nameOf(item)).size) yield item;
}
