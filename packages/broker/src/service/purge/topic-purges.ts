import { Turns } from '@ledgermq/platform';
import type { PurgeHeader, PurgeStatus } from '@ledgermq/protocol';
import { promotedBetween } from '@ledgermq/raft';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { TopicsPort } from '../../replica/group-port.ts';
import { proposed, resultOf, type Operation } from '../common/operation.ts';
import {
  DONE,
  refused,
  refusedWhileRetiring,
  type Done,
  type NotDone,
  type Refusal,
} from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { proposeIn } from '../delay/rewrite.ts';
import { countPending, type MissedParts } from '../offsets/missed-messages.ts';
import { storedMessages } from '../topics/topic-details.ts';
import { clearCaches, type CacheParts } from './purged-caches.ts';
import { clearRetries, type RetryParts } from './purged-retries.ts';
import { clearTimers } from './purged-timers.ts';

export interface PurgeParts extends RetryParts, CacheParts, Pick<MissedParts, 'longPolls'> {
  /** Also has the retry topics that are not stored yet. */
  readonly topics: Pick<TopicsPort, 'get'>;
  readonly isSystemTopic: (topic: string) => boolean;
}

/** Pause after an entry was refused, ms. */
const RETRY_MS = 500;
/** An entry may be applied after its proposal has timed out, and then nothing wakes the duties. */
const LOOK_MS = 5_000;
/** Each may need a search in an index file. */
const QUEUES_PER_TURN = 8;

/**
 * Removes the messages that a topic had at one position of the log. See docs/decisions/0102-purge-and-missed-messages.md.
 *
 * One entry expires those in the queues of the topic. Delayed messages and retries are stored under other topics, and only their
 * records say whose they are, so two duties search for them afterwards. The topic stays marked until both have finished, and so the
 * next master searches again.
 */
export class TopicPurges {
  readonly duties: readonly Duty[];
  readonly #context: ServiceContext;
  readonly #parts: PurgeParts;
  readonly #runs = new Set<DutyRun>();
  /** For each marked topic, the `before` of the latest purge whose retries this master has removed. */
  readonly #withoutRetries = new Map<string, number>();

  constructor(context: ServiceContext, parts: PurgeParts) {
    this.#context = context;
    this.#parts = parts;
    const end = (): void => {
      this.#runs.clear();
      this.#withoutRetries.clear();
    };
    // Reading millions of delayed messages for one topic must not keep the retries of another alive.
    this.duties = [
      { name: 'purged-retries', work: (run) => this.#clearRetries(run), end },
      { name: 'purged-timers', work: (run) => this.#clearTimers(run), end },
    ];
  }

  /** The caller has confirmed that this is the master. */
  status(topic: string): PurgeStatus | Refusal {
    const { replica, leadership } = this.#context;
    const isClearing = replica.tables.topics.clearing.has(topic);
    return (
      this.#refusalOf(topic) ?? {
        before: replica.topics.get(topic) === undefined ? 0 : replica.appliedEnd,
        term: leadership.current().term,
        messages: storedMessages(replica, topic),
        purgedBefore: replica.tables.topics.purgedBefore(topic),
        hasRetries: isClearing && this.#hasRetries(topic),
        isClearing,
      }
    );
  }

  /** The caller has confirmed that this is the master. A repetition changes nothing. */
  *purge(header: PurgeHeader): Operation<Done | NotDone> {
    const { topic, before } = header;
    const { replica, clock } = this.#context;
    const missedParts = { ...this.#parts, context: this.#context };
    const ends: (number | undefined)[] = [];
    let visited = 0;
    const turns = new Turns(clock);
    const pauses = (): boolean => (visited += 1) % QUEUES_PER_TURN === 0 || turns.isOver;
    // The topic was not stored here, so it had no messages.
    if (before === 0) return this.#refusalOf(topic) ?? DONE;
    const early = this.#refusalOfPurge(header);
    if (early !== null) return early;
    for (const { queueId } of [...(replica.tables.topics.topic(topic)?.queues.all() ?? [])]) {
      ends[queueId] = replica.queues.findOffsetByAddress(topic, queueId, before);
      for (const group of [...replica.offsets.groupsOf(topic)]) {
        countPending(missedParts, { group, topic, queueId });
        if (pauses()) yield* turns.pauseByCallback();
      }
      if (pauses()) yield* turns.pauseByCallback();
    }
    const late = this.#refusalOfPurge(header);
    if (late !== null) return late;
    const outcome = yield* proposed(replica, {
      type: 'purgeTopic',
      topicName: topic,
      before,
      ends: Array.from(ends, (end) => end ?? 0),
    });
    this.#wake();
    return resultOf(outcome);
  }

  #refusalOfPurge({ topic, before, term }: PurgeHeader): Refusal | null {
    const { replica, leadership } = this.#context;
    // A promotion gives addresses to new messages that the former master had used, and deleted log hides where the queues ended.
    const isOutdated =
      promotedBetween(term, leadership.current().term) ||
      before < replica.logRange().start ||
      before > replica.appliedEnd;
    const outdated = `the log of ${replica.brokerName} has changed: purge again`;
    return this.#refusalOf(topic) ?? (isOutdated ? refused('parameter-illegal', outdated) : null);
  }

  #refusalOf(topic: string): Refusal | null {
    const { replica } = this.#context;
    if (this.#parts.isSystemTopic(topic))
      return refused('parameter-illegal', `topic[${topic}] is a system topic and cannot be purged`);
    if (this.#parts.topics.get(topic) === undefined)
      return refused('topic-missing', `topic[${topic}] not exist`);
    // Its delayed messages may be on their way to another broker group.
    return replica.tables.retirement.closed ? refusedWhileRetiring(replica.brokerName, 'purges') : null;
  }

  *#clearRetries(run: DutyRun): Steps {
    const { replica } = this.#context;
    const { topics } = replica.tables;
    this.#runs.add(run);
    for (;;) {
      const topic = [...topics.clearing].find((name) => this.#hasRetries(name));
      if (topic === undefined) {
        yield run.untilBeat(LOOK_MS);
        continue;
      }
      const before = topics.purgedBefore(topic);
      if (yield* clearRetries(this.#context, this.#parts, run, topic)) {
        this.#withoutRetries.set(topic, before);
        this.#wake();
      } else yield* run.sleep(RETRY_MS);
    }
  }

  *#clearTimers(run: DutyRun): Steps {
    const { replica } = this.#context;
    const { topics } = replica.tables;
    this.#runs.add(run);
    for (;;) {
      for (const topic of this.#withoutRetries.keys())
        if (!topics.clearing.has(topic)) this.#withoutRetries.delete(topic);
      const purges = [...topics.clearing]
        .filter((name) => !this.#hasRetries(name))
        .map((topicName) => ({ topicName, before: topics.purgedBefore(topicName) }));
      if (purges.length === 0) {
        yield run.untilBeat(LOOK_MS);
        continue;
      }
      const names = purges.map(({ topicName }) => topicName);
      let isDone = yield* clearCaches(this.#context, this.#parts, run, names);
      isDone &&= yield* clearTimers(replica, this.#parts.messages, run);
      for (const purge of purges) isDone &&= yield* proposeIn(run, replica, { type: 'endPurge', ...purge });
      if (!isDone) yield* run.sleep(RETRY_MS);
    }
  }

  #hasRetries(topic: string): boolean {
    return this.#withoutRetries.get(topic) !== this.#context.replica.tables.topics.purgedBefore(topic);
  }

  #wake(): void {
    for (const run of this.#runs) run.wakeIn(0);
  }
}
