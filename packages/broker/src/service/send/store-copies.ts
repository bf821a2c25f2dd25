import {
  COPIES_MAX,
  createOffsetMsgId,
  DeadLetterResend,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  measureRecord,
  MessageProperty,
  readRecord,
  retryTopicOf,
  SysFlag,
  SystemTopic,
  writeRecord,
  type LetterPlace,
  type MessageRecord,
  type StoreCopies,
} from '@ledgermq/protocol';
import { Since } from '../../machine/cluster-version.ts';
import type { CommandOf } from '../../machine/command.ts';
import { NEVER_STORED, type RecordSender } from '../../machine/retries/senders.ts';
import type { Queue } from '../../machine/tables/queues.ts';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { RecordWriter } from '../../replica/group-port.ts';
import type { SendOutcome } from '../../replica/outcome.ts';
import type { BacklogLimit } from '../backlogs/backlog-limit.ts';
import type { Caller } from '../common/caller.ts';
import { waitFor, type Operation } from '../common/operation.ts';
import { needsUpgrade, notDone, refused, SLAVES_MISSING } from '../common/refusal.ts';
import type { NotDone, Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { valueOf, type StoredProperties } from '../properties/stored-properties.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { hideExpired } from '../topics/deleted-letters.ts';
import type { TopicAutoCreation } from '../topics/topic-auto-creation.ts';
import { propertiesRefusal } from './message-limits.ts';
import { withLevel } from './priority-level.ts';
import type { RetriedSends } from './retries/retried-sends.ts';
import { findSendTarget, type SendTarget } from './send-target.ts';
import type { SentMessage } from './sent-message.ts';
import { bodyRefusal, specOf, storedProperties } from './sent-record.ts';

export interface CopyParts {
  readonly topicCreation: TopicAutoCreation;
  readonly retried: Pick<RetriedSends, 'origins'>;
  readonly records: Pick<ColdRecords, 'findUnexpired'>;
  readonly backlogs: Pick<BacklogLimit, 'refusal'>;
  readonly counters: Pick<MessageCounters, 'sent'>;
}

export interface CopyRequest extends StoreCopies {
  readonly topic: string;
  /** The topic of `letters`. */
  readonly letterTopic: string;
  readonly copies: readonly MessageRecord[];
}

/** Why a copy is left out: the time at which its letter was resent, or a refusal. */
export type Obstacle = number | Refusal;

/** As `StoredCopies`. */
export interface CopiesResult {
  readonly type: 'copies';
  /** By position. */
  readonly obstacles: ReadonlyMap<number, Obstacle>;
  readonly ids: readonly string[];
}

const KEPT_FLAGS = SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK | SysFlag.MULTI_TAGS;
/** Copies have the ids of their messages. The command recognises a repetition instead. */
const NEW_MESSAGE: RecordSender = Object.freeze({ producerGroup: 0, storedFrom: NEVER_STORED });
const STORED_BEFORE: CopiesResult = Object.freeze({ type: 'copies', obstacles: new Map(), ids: [] });
const LETTER_GONE = refused('message-missing', 'the dead letter has been deleted');
const TABLE_FULL = refused(
  'table-full',
  'too many resent dead letters are kept; delete some with "ledgermq dlq delete GROUP --resent"',
);

/** Stores copies of messages in one entry, together with the marks of the dead letters that they resend. See decision 119. */
export class CopyOperation {
  readonly #context: ServiceContext;
  readonly #parts: CopyParts;
  readonly #properties: StoredProperties;

  constructor(context: ServiceContext, parts: CopyParts) {
    this.#context = context;
    this.#parts = parts;
    this.#properties = storedProperties(context);
  }

  *store(request: CopyRequest, caller: Caller): Operation<CopiesResult | NotDone> {
    const { replica, storeHost } = this.#context;
    const { topicCreation, counters } = this.#parts;
    if (replica.clusterVersion < Since.RESENT_MARKS)
      return needsUpgrade('storing copies together', Since.RESENT_MARKS, replica);
    const fault = faultOf(request);
    if (fault !== null) return refused('parameter-illegal', fault);
    const strays = yield* this.#straysOf(request, caller);
    // The command fails if a request that was still on its way has stored some of them. The second round then finds that out.
    for (let round = 0; round < 2; round += 1) {
      if (replica.tables.resentLetters.hasStored(request.attempt)) return STORED_BEFORE;
      const target = this.#targetOf(request, caller);
      if (target.type === 'refused') return target;
      const queue = this.#letterQueueOf(request);
      const obstacles = new Map<number, Obstacle>();
      const records = request.copies.flatMap((copy, at) => {
        const record =
          this.#obstacleOf(request, queue, at) ??
          strays.get(at) ??
          this.#recordOf(request, copy, target, caller);
        if (typeof record !== 'number' && 'write' in record) return record;
        obstacles.set(at, record);
        return [];
      });
      if (obstacles.size > 0) return { type: 'copies', obstacles, ids: [] };
      const condition = { count: records.length, command: this.#commandOf(request, queue) };
      const outcomes = yield* waitFor<readonly SendOutcome[]>((done) =>
        target.messages.appendMessages(records.with(0, { ...(records[0] as RecordWriter), condition }), done),
      );
      const failure = outcomes.find((outcome) => outcome.type !== 'stored');
      if (failure?.type === 'refused' && failure.reason === 'condition-failed') continue;
      if (failure !== undefined) return notDone(failure);
      const bytes = records.reduce((sum, { size }) => sum + size, 0);
      counters.sent.add(target.topic, 'normal', records.length, bytes);
      yield* waitFor((done) => topicCreation.whenAnnounced(target.topic, done));
      const ids = outcomes.flatMap((one) =>
        one.type === 'stored' ? createOffsetMsgId(storeHost.host, storeHost.port, one.physicalOffset) : [],
      );
      return { type: 'copies', obstacles, ids };
    }
    return replica.tables.resentLetters.hasStored(request.attempt) ? STORED_BEFORE : TABLE_FULL;
  }

  /** The letters that came from another topic. Otherwise, whoever may send to any topic could mark them without resending them. */
  *#straysOf({ topic, letterTopic, letters }: CopyRequest, caller: Caller): Operation<Map<number, Refusal>> {
    const strays = new Map<number, Refusal>();
    if (letters === undefined || topic === retryTopicOf(letterTopic.slice(DLQ_TOPIC_PREFIX.length)))
      return strays;
    for (const [at, { queueOffset }] of letters.places.entries()) {
      const [entry] = this.#context.replica.queues.entries(letterTopic, letters.queueId, queueOffset, 1);
      const found =
        entry === undefined ? null : yield* this.#parts.records.findUnexpired(entry.address, caller);
      if (found?.type !== 'found') strays.set(at, found?.type === 'refused' ? found : LETTER_GONE);
      else if (originOf(readRecord(found.record, 0)) !== topic)
        strays.set(at, refused('message-illegal', `the dead letter is not from topic[${topic}]`));
    }
    return strays;
  }

  /** A full retry topic refuses the topics that feed it. Resending dead letters is the remedy if they are the backlog. */
  #targetOf({ topic, letters, copies }: CopyRequest, caller: Caller): SendTarget | Refusal {
    const { topicCreation: topics, backlogs } = this.#parts;
    if (!this.#context.replica.replication.enoughInSync) return SLAVES_MISSING;
    const isExempt = letters !== undefined || caller.repeated === true;
    const parts = { topics, consumesInOrder: () => false };
    for (const origin of new Set(isExempt ? [] : copies.map(originOf))) {
      const refusal = backlogs.refusal(origin ?? topic);
      if (refusal !== null) return refusal;
    }
    return findSendTarget(this.#context, parts, messageOf(topic), caller);
  }

  #letterQueueOf({ letterTopic, letters }: CopyRequest): Queue | undefined {
    return letters && this.#context.replica.tables.topics.topic(letterTopic)?.queues.get(letters.queueId);
  }

  #obstacleOf({ letters }: CopyRequest, queue: Queue | undefined, at: number): Obstacle | null {
    if (letters === undefined) return null;
    if (queue === undefined) return LETTER_GONE;
    const { queues, tables } = this.#context.replica;
    const { queueOffset, physicalOffset } = letters.places[at] as LetterPlace;
    const [entry] = queues.entries(queue.topicName, queue.queueId, queueOffset, 1);
    const isDeleted = tables.deletedLetters.of(queue.number)?.has(queueOffset) === true;
    if (isDeleted || entry?.physicalOffset !== physicalOffset) return LETTER_GONE;
    return letters.again ? null : tables.resentLetters.timeOf(queue, queueOffset) || null;
  }

  #recordOf(
    { letters }: CopyRequest,
    { queueId, flag, sysFlag, bornTimestamp, body, properties: given }: MessageRecord,
    target: SendTarget,
    caller: Caller,
  ): RecordWriter | Refusal {
    const context = this.#context;
    const { properties } = this.#properties.completeBytes(given);
    const sent = { ...messageOf(target.topic), queueId, sysFlag: sysFlag & KEPT_FLAGS, bornTimestamp };
    const count = target.config.writeQueueNums;
    const named = { ...target, queueId: queueId < 0 ? context.random.nextInt(count) : queueId % count };
    const place =
      bodyRefusal(context, body.length) ??
      propertiesRefusal(properties) ??
      withLevel(named, sent, properties);
    if (place.type === 'refused') return place;
    const spec = specOf(context, sent, place, body, properties, this.#parts.retried.origins.of(caller), flag);
    const measure = measureRecord(spec);
    return {
      size: measure.size,
      sender: NEW_MESSAGE,
      // A resent letter can be deleted afterwards.
      makesRoom: letters !== undefined,
      write: (frame, at) => writeRecord(frame, at, spec, measure),
    };
  }

  /** If the table of marks is full, this first proposes what lets the command drop those of expired letters. */
  #commandOf({ attempt, letters }: CopyRequest, queue: Queue | undefined): CommandOf<'storeCopies'> {
    const { replica, clock } = this.#context;
    const { resentLetters, topics } = replica.tables;
    const offsets = letters?.places.map(({ queueOffset }) => queueOffset) ?? [];
    if (queue !== undefined && !resentLetters.hasRoomFor(queue, offsets)) {
      // The number of a deleted queue may belong to one of any topic by now.
      const current = [...resentLetters.all()].filter(
        (row) => topics.queueByNumber(row.queueNumber)?.identity === row.queueIdentity,
      );
      hideExpired(replica, new Set(current.map(({ queueNumber }) => queueNumber)));
    }
    return {
      type: 'storeCopies',
      attempt,
      queueNumber: queue?.number ?? 0,
      queueIdentity: queue?.identity ?? 0,
      offsets,
      again: letters?.again ?? false,
      time: clock.now(),
    };
  }
}

function faultOf({ topic, letterTopic, letters, copies }: CopyRequest): string | null {
  if (copies.length === 0 || copies.length > COPIES_MAX) return `a request has 1 to ${COPIES_MAX} copies`;
  if (letters === undefined) return isRetryTopic(topic) ? null : 'a replay goes only to a retry topic';
  if (!letterTopic.startsWith(DLQ_TOPIC_PREFIX))
    return `only messages of ${DLQ_TOPIC_PREFIX} topics are marked`;
  const counts = [letters.places.length, new Set(letters.places.map(({ queueOffset }) => queueOffset)).size];
  return counts.every((count) => count === copies.length) ? null : 'each copy needs a dead letter of its own';
}

function originOf({ properties }: MessageRecord): string | null {
  const text = properties.toString();
  return valueOf(text, MessageProperty.RETRY_TOPIC) ?? valueOf(text, MessageProperty.DLQ_ORIGIN_TOPIC);
}

function messageOf(topic: string): SentMessage {
  return {
    producerGroup: DeadLetterResend.PRODUCER_GROUP,
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    defaultTopicQueueNums: 1,
    queueId: -1,
    sysFlag: 0,
    bornTimestamp: 0,
    flag: 0,
    properties: '',
    reconsumeTimes: 0,
    maxReconsumeTimes: null,
  };
}
