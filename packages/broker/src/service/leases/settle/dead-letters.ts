import {
  DLQ_TOPIC_PREFIX,
  MessageProperty,
  plainTopic,
  readRecord,
  retryTopicOf,
  SystemTopic,
  TopicPerm,
} from '@ledgermq/protocol';
import { Since } from '../../../machine/cluster-version.ts';
import { isPurgedAt } from '../../../machine/purge.ts';
import { INTERNAL_SENDER, NEVER_STORED } from '../../../machine/retries/senders.ts';
import { pairKey } from '../../../machine/table.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { CommandOutcome } from '../../../replica/outcome.ts';
import { LeasedMessages } from '../../../replica/retention/leased-messages.ts';
import { perform, proposed, waitFor, type Operation } from '../../common/operation.ts';
import { DONE, finalRefusal, notDone, refused, type Done, type NotDone } from '../../common/refusal.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { Delay } from '../../delay/message-delays.ts';
import { writerOf } from '../../delay/rewrite.ts';
import { retryProperties, WITHOUT_ERROR, type LetterFailure } from '../../properties/retry-properties.ts';
import { retryRecord } from '../../send/send-back.ts';
import { traced } from '../../common/traced-record.ts';
import { isPurged } from '../../topics/purged-messages.ts';
import { countFailure } from '../../send/send-counting.ts';
import { announcedChange } from '../../topics/announced-change.ts';
import { OWN_CONNECTION, type LeaseParts } from '../lease-parts.ts';
import { endsUnsettled } from '../verdict.ts';
import { EarlierErrors, namesCause } from './earlier-errors.ts';
import { discardCommand, removeLost } from './lost-leases.ts';

/** One delivery of a message to a group: its queue, its offset and its lease id. */
export interface Lease extends GroupQueue {
  readonly offset: number;
  readonly lease: number;
}

/**
 * The result of moving a message. With `unchanged` no dead letter was stored, because the message does not
 * have this lease or has been deleted.
 */
export type Buried = { readonly type: 'buried' | 'unchanged' };

const UNCHANGED: Buried = { type: 'unchanged' };
const ELSEWHERE = refused('message-missing', 'this master lacks the message, and another member may have it');
export const EXPIRED: LetterFailure = { reason: 'exhausted', error: null };
const UNSETTLED = 'not acknowledged: its consumers crashed or ran out of time';
const RAN_OUT = 'not acknowledged: its lease ran out';
/** The messages that `burySoon` moves at the same time, at most. */
const EXPIRING_MAX = 256;
const RETRY_MS = 1_000;

/**
 * Moves leased messages to the dead letter topic of their group, and creates that topic if necessary.
 *
 * A crash between storing the dead letter and acknowledging the message would lose or repeat it. So one entry
 * does both, and has no effect unless the message still has the given lease.
 */
export class LeasedLetters {
  readonly errors: EarlierErrors = new EarlierErrors();
  readonly #context: ServiceContext;
  readonly #parts: LeaseParts;
  /** The callbacks that wait for the creation of each dead letter topic. */
  readonly #creating = new Map<string, ((result: Done | NotDone) => void)[]>();
  readonly #expiring = new Set<string>();

  constructor(context: ServiceContext, parts: LeaseParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Stores a copy of the message in the dead letter topic, and removes its row.
   *
   * @param failure the reason. With null, the message goes to the retry topic instead, for members that pull
   * @param creator the user or address to whom a new topic is charged; see `quotaOwnerOf`
   * @param keepsDelay whether a retry reaches its topic only when its row would have become visible
   */
  *bury(
    lease: Lease,
    failure: LetterFailure | null,
    creator: string,
    keepsDelay: boolean = false,
  ): Operation<Buried | NotDone> {
    const { replica } = this.#context;
    const { group, topic, queueId, offset } = lease;
    const target = { topic: failure === null ? retryTopicOf(group) : DLQ_TOPIC_PREFIX + group, queueId: 0 };
    if (!replica.tables.leases.has(lease)) return yield* this.#discardIfSucceeded(lease);
    if (isPurgedAt(replica.tables, lease, offset)) return yield* this.#discardLost(lease);
    const created = yield* waitFor<Done | NotDone>((done) => this.#ensureTopic(target.topic, creator, done));
    if (created.type !== 'done') return created;
    const copy = replica.tables.leases.of(group, topic, queueId)?.copies?.get(offset);
    const [entry] =
      copy === undefined
        ? replica.queues.entries(topic, queueId, offset, 1)
        : replica.queues.entries(SystemTopic.LEASED, 0, copy, 1);
    if (entry === undefined || entry.address < replica.logRange().start)
      return isElsewhere(replica, lease) ? ELSEWHERE : yield* this.#discardLost(lease);
    const found = yield* this.#parts.records.find(entry.address, { connection: OWN_CONNECTION });
    if (found.type === 'refused') return found;
    if (!replica.tables.leases.has(lease)) return UNCHANGED;
    if (found.type === 'none') return finalRefusal('overloaded');
    const stored = traced(replica.records, found.record);
    const message = copy === undefined ? stored : readRecord(stored.body, 0);
    if (isPurged(replica.tables, message)) return yield* this.#discard(lease);
    const queue = replica.tables.leases.of(group, topic, queueId) as LeasedQueue;
    const { rows } = queue;
    const slot = rows.find(offset);
    const original = { ...message, reconsumeTimes: rows.attempts(slot) - 1 };
    const cause = failure === null ? null : this.#explained(failure, queue, slot);
    const delay = keepsDelay ? delayUntil(Math.ceil(rows.visibleAt(slot)), replica.timers.stamp()) : null;
    const spec = retryRecord(this.#context, original, { group, failure: cause ?? EXPIRED }, target, delay);
    const properties =
      failure === null && delay === null
        ? retryProperties(original, target.topic, [], EXPIRED)
        : spec.properties;
    const letter = {
      ...writerOf({ ...spec, properties }),
      ...(delay !== null && { sender: { ...INTERNAL_SENDER, storedFrom: NEVER_STORED, timer: delay.timer } }),
    };
    const receipted = failure !== null && replica.clusterVersion >= Since.LETTER_RECEIPTS;
    const command = { type: 'deadLetterLease', ...lease, ...(receipted && { receipted }) } as const;
    const outcome = yield* waitFor<CommandOutcome>((done) =>
      replica.proposer.proposeWith(command, [letter], done),
    );
    if (outcome.type === 'refused' && outcome.reason === 'invalid' && !replica.tables.leases.has(lease))
      return UNCHANGED;
    if (outcome.type !== 'applied') return notDone(outcome);
    if (!keepsDelay) countFailure(this.#parts.counters, replica.topics, original, target.topic);
    return { type: 'buried' };
  }

  /** The failure with all that this master knows of its cause. */
  #explained(failure: LetterFailure, queue: LeasedQueue, slot: number): LetterFailure {
    const { reason, error } = failure;
    if (namesCause(error)) return failure;
    const { rows } = queue;
    const silence = endsUnsettled(rows, slot) ? UNSETTLED : rows.isHeld(slot) ? RAN_OUT : null;
    const last = (failure === EXPIRED ? silence : error) || WITHOUT_ERROR[reason];
    const earlier = this.errors.of(queue, rows.offset(slot)) ?? last;
    return { reason, error: earlier === last ? last : `${last}; an earlier error: ${earlier}` };
  }

  *#discardLost(lease: Lease): Operation<Buried | NotDone> {
    const lost = { offsets: [lease.offset], leases: [lease.lease] };
    const removal = yield* waitFor<CommandOutcome>((done) =>
      removeLost(this.#context, this.#parts.counters, lease, lost, done),
    );
    return removal.type === 'applied' ? UNCHANGED : notDone(removal);
  }

  *#discardIfSucceeded(lease: Lease): Operation<Buried | NotDone> {
    const { group, topic, queueId, offset } = lease;
    const queue = this.#context.replica.tables.leases.of(group, topic, queueId);
    const slot = queue?.rows.find(offset) ?? -1;
    if (slot < 0 || queue?.rows.hasSucceeded(slot) !== true) return UNCHANGED;
    return yield* this.#discard(lease);
  }

  *#discard(lease: Lease): Operation<Buried | NotDone> {
    const command = discardCommand(lease, { offsets: [lease.offset], leases: [lease.lease] });
    const outcome = yield* waitFor<CommandOutcome>((done) =>
      this.#context.replica.proposer.propose(command, done),
    );
    return outcome.type === 'applied' ? UNCHANGED : notDone(outcome);
  }

  /** Starts `bury` in the background, unless too many are under way. Calls `done` if the message was moved. */
  burySoon(lease: Lease, failure: LetterFailure | null, creator: string, done: () => void): void {
    const { clock, logger } = this.#context;
    if (this.#expiring.size >= EXPIRING_MAX) return;
    const key = `${lease.queueId}/${lease.offset}/${pairKey(lease.group, lease.topic)}`;
    if (this.#expiring.has(key)) return;
    this.#expiring.add(key);
    // A round calls this while it goes through the rows, which the entry changes.
    clock.immediate(() =>
      perform<Buried | NotDone>(this.bury(lease, failure, creator), (result) => {
        if (result.type === 'buried') {
          this.#expiring.delete(key);
          done();
          return;
        }
        if (result.type === 'refused' && this.#expiring.values().next().value === key)
          logger.warn('cannot store a dead letter, retrying later', { ...lease, reason: result.remark });
        clock.setTimer(RETRY_MS, () => this.#expiring.delete(key));
      }),
    );
  }

  #ensureTopic(name: string, creator: string, done: (result: Done | NotDone) => void): void {
    const waiting = this.#creating.get(name);
    if (waiting !== undefined) waiting.push(done);
    else if (this.#parts.topics.stored(name) !== undefined) done(DONE);
    else {
      const all = [done];
      this.#creating.set(name, all);
      perform<Done | NotDone>(this.#createTopic(name, creator), (result) => {
        this.#creating.delete(name);
        for (const next of all.splice(0)) next(result);
      });
    }
  }

  *#createTopic(name: string, creator: string): Operation<Done | NotDone> {
    const refusal = this.#parts.quotas.admit('topics', creator);
    if (refusal !== null) return refusal;
    const topic = plainTopic(name, 1, TopicPerm.read | TopicPerm.write);
    const command = { type: 'putTopic', topic, autoCreate: true, creator } as const;
    return yield* announcedChange(this.#parts.announcer, yield* proposed(this.#context.replica, command));
  }
}

function delayUntil(due: number, now: number): Delay {
  const property = [MessageProperty.TIMER_OUT_MS, String(due)] as const;
  return {
    type: 'delay',
    topic: SystemTopic.TIMER,
    queueId: 0,
    timer: { due, now },
    property,
    askedBy: null,
    recallable: false,
  };
}

function isElsewhere(replica: GroupPort, { group, topic, queueId, offset }: Lease): boolean {
  const queue = replica.tables.leases.of(group, topic, queueId);
  const slot = queue?.rows.find(offset) ?? -1;
  if (queue === undefined || slot < 0 || replica.timers.leasesLost) return false;
  return new LeasedMessages(replica, queue).isMissing(slot);
}
