import {
  createRequest,
  DeadLetterFailure,
  decodeProperties,
  DLQ_TOPIC_PREFIX,
  encodeDeadRequest,
  MessageProperty,
  readRecord,
  RequestCode,
  ResponseCode,
  WANTS_FAILURES,
  type DeadRequest,
  type Journey,
  type JourneyQuery,
  type MessageRecord,
} from '@ledgermq/protocol';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { Caller } from '../common/caller.ts';
import { perform, type Operation } from '../common/operation.ts';
import { propertyOf } from '../common/record-property.ts';
import type { Refusal } from '../common/refusal.ts';
import { consumersOf } from '../keys/key-answer.ts';
import { OWN_CONNECTION } from '../leases/lease-parts.ts';
import { pushToRequester, type ReplyPorts } from '../send/replies.ts';
import { journeyOf, type JourneyParts } from './journey.ts';

/** A dead letter whose requester has not been told for good. Times are monotonic, ms. */
interface Watch {
  readonly notice: Omit<DeadRequest, 'isFinal'>;
  readonly clientId: string;
  readonly query: JourneyQuery;
  /** The other consumer groups of the topic that may still reply. */
  readonly awaited: string[];
  endsAt: number;
  dueAt: number;
  pauseMs: number;
  /** Whether the requester has a notice that is not final. */
  isWarned: boolean;
  isSending: boolean;
}

/** Beyond this the oldest is given up, and its request ends with its timeout. */
const WATCHES_MAX = 4_096;
const WATCH_MS_MAX = 3_600_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
/** The pause grows with the number of watches, so that all together are checked at most 200 times a second. */
const PAUSE_MS_PER_WATCH = 5;
/** A reply that its handler did not await can arrive after the acknowledgement. */
const LATE_REPLY_MS = 250;
/** Producers send a heartbeat every 30 s by default, so a living one is back within this time. */
const OFFER_MS_MAX = 60_000;
/** The former master may have ended before it told of the letters of this time. */
const TAKEOVER_MS = 30_000;
/** By how much the clock of a requester may be behind. */
const CLOCK_TOLERANCE_MS = 300_000;

const MASTER: Caller = {
  ...{ connection: OWN_CONNECTION, arrivedAt: 0, forwardedFor: null, user: null, quota: null },
  ...{ clientId: null, clientWaits: false, abandoned: false },
};

/**
 * Tells requesters that their requests have become dead letters. It reads the letters from their queues, so it does not matter how they
 * came about. Like a reply, a notice is not stored. See docs/decisions/0122-recall-by-key-and-dead-requests.md.
 */
export class DeadRequests implements Duty {
  readonly name = 'dead-requests';
  readonly #parts: JourneyParts & Omit<ReplyPorts, 'clock'>;
  /** The queues of letters that have grown, by topic. */
  readonly #grown = new Map<string, Set<number>>();
  #run: DutyRun | null = null;

  constructor(parts: JourneyParts & Omit<ReplyPorts, 'clock'>) {
    this.#parts = parts;
  }

  /** A message became readable. */
  arrived(topic: string, queueId: number): void {
    if (this.#run === null || !topic.startsWith(DLQ_TOPIC_PREFIX)) return;
    this.#grown.getOrInsertComputed(topic, () => new Set()).add(queueId);
    this.#run.wakeIn(0);
  }

  end(): void {
    this.#run = null;
    this.#grown.clear();
  }

  *work(run: DutyRun): Steps {
    const { replica, clock } = this.#parts.context;
    const { queues } = replica;
    const watches = new Set<Watch>();
    this.#run = run;
    let readTo = replica.appliedEnd;
    const since = clock.now() - TAKEOVER_MS;
    for (const { topicName: topic } of [...replica.topics.all()]) {
      if (!topic.startsWith(DLQ_TOPIC_PREFIX)) continue;
      const end = queues.bounds(topic, 0)?.maxOffset ?? 0;
      if ((queues.storeTimestampAt(topic, 0, end - 1) ?? 0) >= since)
        yield* this.#read(run, watches, topic, 0, queues.findOffsetByTime(topic, 0, since, 'LOWER'), readTo);
      if (run.spend()) yield 0;
    }
    for (;;) {
      const [from, grown] = [readTo, [...this.#grown]];
      readTo = replica.appliedEnd;
      this.#grown.clear();
      for (const [topic, queueIds] of grown)
        for (const id of queueIds)
          yield* this.#read(run, watches, topic, id, queues.findOffsetByAddress(topic, id, from), readTo);
      for (const watch of watches) {
        if (watch.endsAt <= clock.monotonic()) watches.delete(watch);
        else if (!watch.isSending && watch.dueAt <= clock.monotonic())
          yield* this.#advance(run, watch, watches.size);
        if (run.spend()) yield 0;
      }
      const next = watches
        .values()
        .reduce((first, { isSending, dueAt }) => (isSending ? first : Math.min(first, dueAt)), Infinity);
      yield this.#grown.size > 0 ? 0 : Math.max(0, next - clock.monotonic());
    }
  }

  /** Watches the requests among the letters of a queue, from an offset up to a log address. */
  *#read(run: DutyRun, watches: Set<Watch>, topic: string, queueId: number, from: number, to: number): Steps {
    const { context, records } = this.#parts;
    for (let offset = from; ; offset += 1) {
      const [entry] = context.replica.queues.entries(topic, queueId, offset, 1);
      if (entry === undefined || entry.physicalOffset >= to) return;
      const found = yield* performed(run, records.find(entry.address, MASTER));
      const watch = found.type === 'found' ? this.#watchOf(readRecord(found.record, 0)) : null;
      if (watch !== null) {
        watches.add(watch);
        if (watches.size > WATCHES_MAX) watches.delete(watches.values().next().value as Watch);
        yield* this.#advance(run, watch, watches.size);
      }
      if (run.spend()) yield 0;
    }
  }

  /** Null unless somebody may be waiting for a reply to the letter. */
  #watchOf(letter: MessageRecord): Watch | null {
    const correlationId = propertyOf(letter, MessageProperty.CORRELATION_ID);
    if (!correlationId.startsWith(WANTS_FAILURES)) return null;
    const { context, clients } = this.#parts;
    const { replica, clock } = context;
    const properties = decodeProperties(letter.properties);
    const clientId = properties.get(MessageProperty.MESSAGE_REPLY_TO_CLIENT);
    const topic = properties.get(MessageProperty.RETRY_TOPIC);
    const ttl = Number(properties.get(MessageProperty.MESSAGE_TTL));
    const leftMs = Math.min(WATCH_MS_MAX, ttl, letter.bornTimestamp + ttl + CLOCK_TOLERANCE_MS - clock.now());
    if (clientId === undefined || topic === undefined || !(leftMs > 0)) return null;
    const group = letter.topic.slice(DLQ_TOPIC_PREFIX.length);
    const others = new Set(consumersOf(replica, topic));
    // A new group has no offsets yet, and one that broadcasts never has.
    for (const { groupName, subscriptions } of clients.consumerGroups())
      if (subscriptions.has(topic)) others.add(groupName);
    others.delete(group);
    const reason = properties.get(DeadLetterFailure.REASON) === 'rejected' ? 'rejected' : 'exhausted';
    const address = letter.physicalOffset;
    const msgId = properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? '';
    const copyId = properties.get(MessageProperty.ORIGIN_MESSAGE_ID) ?? msgId;
    const now = clock.monotonic();
    return {
      notice: { correlationId, topic, group, reason, brokerName: replica.brokerName, address },
      clientId,
      query: { topic, msgId, copyId },
      awaited: [...others],
      ...{ endsAt: now + leftMs, dueAt: now, pauseMs: PAUSE_MS_MIN, isWarned: false, isSending: false },
    };
  }

  *#advance(run: DutyRun, watch: Watch, watchCount: number): Steps {
    const { clock } = this.#parts.context;
    const { awaited, query } = watch;
    const hadOthers = awaited.length > 0;
    for (let consumerGroup; (consumerGroup = awaited.at(-1)) !== undefined; awaited.pop()) {
      const found = yield* performed(run, journeyOf(this.#parts, { ...query, consumerGroup }, MASTER));
      if (found.type !== 'journey' || !hasFinished(found.journey)) break;
    }
    const isFinal = awaited.length === 0;
    if (isFinal && hadOthers) {
      watch.dueAt = clock.monotonic() + LATE_REPLY_MS;
      watch.pauseMs = PAUSE_MS_MIN;
      return;
    }
    watch.dueAt = clock.monotonic() + Math.max(watch.pauseMs, watchCount * PAUSE_MS_PER_WATCH);
    watch.pauseMs = Math.min(2 * watch.pauseMs, PAUSE_MS_MAX);
    if (isFinal) watch.endsAt = Math.min(watch.endsAt, clock.monotonic() + OFFER_MS_MAX);
    if (isFinal || !watch.isWarned) void this.#tell(run, watch, isFinal);
  }

  /** Never rejects. A slow requester delays no other. */
  async #tell(run: DutyRun, watch: Watch, isFinal: boolean): Promise<void> {
    const fields = encodeDeadRequest({ ...watch.notice, isFinal });
    const request = createRequest(RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT, fields);
    watch.isSending = true;
    const answer = await pushToRequester(this.#parts, watch.clientId, request).catch(() => null);
    watch.isSending = false;
    if (answer?.code === ResponseCode.SUCCESS) {
      watch.isWarned = true;
      if (isFinal) watch.endsAt = 0;
    }
    run.wakeIn(0);
  }
}

function performed<Result>(run: DutyRun, operation: Operation<Result | Refusal>): Steps<Result | Refusal> {
  return run.wait((done) => perform<Result>(operation, done));
}

/** Whether the group of the journey has certainly acknowledged, passed over or given up the message. */
function hasFinished({ copies, complete, group }: Pick<Journey, 'copies' | 'complete' | 'group'>): boolean {
  const last = copies.at(-1);
  if (last?.place === 'dead-letter') return true;
  if (last === undefined || last.reading === null || group?.broadcasting === true) return false;
  const { committed, handedOutTo, leased, lease } = last.reading;
  if (leased) return lease === null && Math.max(committed ?? 0, handedOutTo ?? 0) > last.queueOffset;
  // A group that pulls passes a message that has failed, and gets a copy of it later.
  return complete && (committed ?? 0) > last.queueOffset;
}
