import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import {
  GRPC_SENDER_PREFIX,
  isSystemTopic,
  MessageProperty,
  SysFlag,
  type RecordSpec,
} from '@ledgermq/protocol';
import { AnswerConfirmations } from './answer-confirmations.ts';
import { memoryPlanOf } from '../../../config/memory-plan.ts';
import type { SharedProducerIds } from '../../clients/shared-producer-ids.ts';
import type { Caller } from '../../common/caller.ts';
import { ClientOrigins, type ClientOrigin } from './client-origins.ts';
import { SendAttempts, type AttemptEnd, type Deferral } from './send-attempts.ts';
import type { MessageProposer } from '../../../replica/group-port.ts';
import { NEVER_STORED, VOUCHED_SENDER, type RecordSender } from '../../../machine/retries/senders.ts';
import type { SendOutcome, SendSettled, SendsSettled } from '../../../replica/outcome.ts';
import { isVouchedFor, judgeFirstCopy, waits } from './first-copy.ts';
import type { SentMessage } from '../sent-message.ts';
import { valueOf, type CompletedProperties } from '../../properties/stored-properties.ts';
import { FETCHES_MAX } from '../../../replica/read-ports.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { hasSameContent } from './same-content.ts';
import { requestOf, stampOf, withReusedKey, type SendStamp } from './send-stamp.ts';
import { StoredCopies, type CopyClaim, type StoredSend } from './stored-copies.ts';
import { asNew, asSuccessor, TrackedSend } from './tracked-send.ts';

/** A message that has passed all checks. */
export interface PreparedMessage {
  readonly sent: Pick<SentMessage, 'producerGroup' | 'sysFlag' | 'properties'>;
  readonly spec: RecordSpec;
  readonly completed: CompletedProperties<string | Buffer>;
  /** In its batch. */
  readonly position: number;
}

/** What becomes of a send that the state machine has applied: its outcome, or what must be proposed in its place. */
type Review = SendOutcome | TrackedSend;

/** A `storedFrom` that matches every stored record. */
const ANYWHERE = 0;
/** Limit of producer groups whose checksum is cached. */
const GROUPS_MAX = 10_000;
/** Limit of topics whose retries are counted. Above it the counter that was created first is dropped. */
const COUNTED_TOPICS_MAX = 10_000;
/** Messages of a batch that are compared with their stored copies in one event-loop iteration. */
const COMPARED_PER_TURN = 256;

/**
 * Stores a message only once if its client retries after a lost response. The log entry states which sends may be
 * retries. The state machine compares only checksums. Therefore this class compares a suspected retry with the stored
 * message, and proposes it again if they differ, or if the stored one no longer counts. See
 * docs/decisions/0027-retry-detection.md.
 */
export class RetriedSends {
  readonly #context: ServiceContext;
  readonly #sharedIds: SharedProducerIds;
  readonly #attempts: SendAttempts;
  readonly confirmations: AnswerConfirmations;
  readonly origins: ClientOrigins = new ClientOrigins((origin) => this.confirmations.broke(origin));
  readonly #copies: StoredCopies;
  /** Senders of new messages, by producer group. */
  readonly #senders: Map<string, RecordSender> = new Map();
  readonly #repeated: Map<string, number> = new Map();
  readonly #reported: Set<string> = new Set();

  constructor(context: ServiceContext, sharedIds: SharedProducerIds) {
    this.#sharedIds = sharedIds;
    this.#context = context;
    const { windowMessages } = memoryPlanOf(context.config);
    this.#attempts = new SendAttempts(context.random.nextInt(0x7fffffff), windowMessages);
    this.#copies = new StoredCopies(context.replica, this.#attempts);
    this.confirmations = new AnswerConfirmations(context, this.#attempts);
  }

  /** This replica became master and knows no attempts yet. */
  clear(): void {
    this.#attempts.clear();
    this.#copies.clear();
  }

  /** Number of retries whose message had already been stored, by topic. Deleted topics are left out. */
  get repeated(): ReadonlyMap<string, number> {
    for (const topic of this.#repeated.keys())
      if (this.#context.replica.topics.get(topic) === undefined && !isSystemTopic(topic))
        this.#repeated.delete(topic);
    return this.#repeated;
  }

  /**
   * Must be called once for each message before `append`, and followed by `end`. If it returns `early`, the caller must
   * try again later, with the time the message has been deferred.
   *
   * @param isOvertaken a repetition of the request has arrived first
   */
  begin(
    { sent: { producerGroup, sysFlag, properties }, spec, completed, position }: PreparedMessage,
    origin: ClientOrigin,
    caller: Caller,
    waitedMs: number,
    isOvertaken: boolean,
  ): TrackedSend | Deferral {
    let sender = this.#senderOf(producerGroup);
    if (!caller.clientWaits) {
      return new TrackedSend(producerGroup, spec, { ...sender, storedFrom: NEVER_STORED }, null);
    }
    if ((sysFlag & SysFlag.UNIQ_KEY_PER_SEND) !== 0)
      return new TrackedSend(producerGroup, spec, VOUCHED_SENDER, null);
    if ((sysFlag & SysFlag.UNIQ_KEY_PER_CLIENT) !== 0) {
      const address = namesClient(producerGroup) ? '' : spec.bornHost.host;
      const send = new TrackedSend(producerGroup, spec, senderOfClient(sender, address, properties), null);
      const isAmbiguous = this.#sharedIds.has(producerGroup, caller.user, caller.arrivedAt);
      return isAmbiguous ? asNew(send, NEVER_STORED) : send;
    }
    const { replica } = this.#context;
    const { uniqKey } = completed;
    const isRepeated = isOvertaken || caller.repeated === true;
    const stamp = stampOf(caller.requestId ?? null, position, isRepeated);
    if (completed.generated) {
      const client = (sender.producerGroup ^ origin.hostHash) >>> 0;
      sender = { producerGroup: client, storedFrom: ANYWHERE, contentKey: requestKeyOf(spec, stamp) };
      return new TrackedSend(producerGroup, spec, sender, null, { uniqKey, stamp, caller });
    }
    // It gets its own copy or a refusal, so it never waits, and is no evidence for later sends.
    if (isOvertaken) {
      sender = { producerGroup: sender.producerGroup, storedFrom: ANYWHERE };
      return new TrackedSend(producerGroup, spec, sender, null, { uniqKey, stamp, caller });
    }
    const attempt = this.#attempts.begin(
      {
        key: uniqKey,
        kind: completed.forwarded ? 'received' : 'new',
        producerGroup: sender.producerGroup,
        body: spec.body,
        bornTimestamp: spec.bornTimestamp,
        stamp,
        origin,
        caller,
        waitedMs,
      },
      replica.appliedEnd,
    );
    if (typeof attempt === 'string') return attempt;
    // A master may have confirmed a response that the node or gateway of the client never read.
    const followsFailure = isRepeated || (caller.failedRequests?.length ?? 0) > 0;
    const storedFrom = followsFailure ? ANYWHERE : this.#attempts.storedFrom(attempt);
    if (storedFrom !== null) sender = { ...sender, storedFrom };
    const request = { uniqKey, stamp: this.#attempts.stampOf(attempt), caller };
    return new TrackedSend(producerGroup, spec, sender, attempt, request);
  }

  /**
   * Like `begin`, for the record that a send-back (36) stores. Only the group and the log address of the message that failed
   * identify the request, and they are the same when the message fails again after a rewind. So it is a retry only if
   * a node or gateway has marked it as `repeated`, or this master knows that the earlier one was never acknowledged. A copy
   * that was stored after a node first forwarded the request is its own, even if a master has confirmed the response.
   */
  beginSendBack(
    {
      group,
      offset,
      repeated,
    }: { readonly group: string; readonly offset: number; readonly repeated: boolean },
    spec: RecordSpec,
    caller: Caller,
  ): TrackedSend {
    const { producerGroup } = this.#senderOf(group);
    if (!caller.clientWaits)
      return new TrackedSend(group, spec, { producerGroup, storedFrom: NEVER_STORED }, null);
    const key = hash('md5', `${offset} ${group}`, 'binary');
    const attempt = this.#attempts.begin(
      {
        key,
        kind: 'send-back',
        producerGroup,
        body: spec.body,
        bornTimestamp: 0,
        stamp: stampOf(null, 0, repeated),
        origin: this.origins.of(caller),
        caller,
        waitedMs: 0,
      },
      this.#context.replica.appliedEnd,
    ) as number;
    const known = this.#attempts.storedFrom(attempt);
    const { lostFrom = null } = caller;
    const storedFrom = lostFrom === null ? known : Math.min(lostFrom, known ?? lostFrom);
    return new TrackedSend(
      group,
      spec,
      { producerGroup, storedFrom, contentKey: Buffer.from(key, 'latin1') },
      attempt,
    );
  }

  /** Whether an earlier attempt is applied, so that `append` would only report its place. */
  isStored(send: TrackedSend, uniqKey: string): boolean {
    const isSought = isVouchedFor(send.spec) || send.sender.storedFrom === ANYWHERE;
    return isSought && this.#copies.has(send, uniqKey);
  }

  /** @param messages stores the message in its topic */
  append(send: TrackedSend, messages: MessageProposer, settle: SendSettled): void {
    messages.appendMessage(send, (outcome) => {
      // The normal case. The rest handles suspected retries.
      if (!isRetry(outcome)) {
        settle(outcome);
        return;
      }
      this.#reviewAll([send], [outcome], ([review = outcome]) => {
        if (!(review instanceof TrackedSend)) {
          settle(review);
          return;
        }
        this.append(review, messages, (again) => {
          // The half message that was to be replaced got its decision first.
          if (again.type === 'refused' && again.reason === 'transaction-ended')
            this.append(send, messages, settle);
          else settle(again);
        });
      });
    });
  }

  /** Like `append`, for the messages of a batch, which are stored in one entry. */
  appendAll(sends: readonly TrackedSend[], messages: MessageProposer, settle: SendsSettled): void {
    messages.appendMessages(sends, (outcomes) => {
      this.#reviewAll(sends, outcomes, (reviews) => {
        const unstored = reviews.filter((review) => review instanceof TrackedSend);
        const finish = (again: readonly SendOutcome[]): void => {
          let next = 0;
          settle(
            reviews.map((review) =>
              review instanceof TrackedSend ? (again[next++] as SendOutcome) : review,
            ),
          );
        };
        if (unstored.length === 0) finish([]);
        else this.appendAll(unstored, messages, finish);
      });
    });
  }

  /** The response has been sent, or is no longer needed. */
  end({ attempt }: TrackedSend, how: AttemptEnd): void {
    if (attempt === null) return;
    const { clock, replica } = this.#context;
    this.#attempts.end(attempt, how, clock.monotonic(), replica.appliedEnd);
    this.confirmations.answered();
  }

  /**
   * Reviews each send. `done` is called before this method returns unless a stored message has to be fetched for the comparison,
   * there are many to compare, or a claim has to be logged.
   */
  #reviewAll(
    sends: readonly TrackedSend[],
    outcomes: readonly SendOutcome[],
    done: (reviews: readonly Review[]) => void,
  ): void {
    const reviews: Review[] = [];
    const claims: CopyClaim[] = [];
    const goOn = (from: number, fetches: number): void => {
      let fetched = fetches;
      let compared = 0;
      for (let i = from; i < sends.length; i += 1) {
        const send = sends[i] as TrackedSend;
        const outcome = outcomes[i] as SendOutcome;
        if (fetched < FETCHES_MAX && this.#isCold(send, outcome)) {
          this.#context.replica.queues.fetch([outcome.physicalOffset], () => goOnLater(i, fetched + 1));
          return;
        }
        if (isRetry(outcome) && !isVouchedFor(send.spec) && (compared += 1) > COMPARED_PER_TURN) {
          this.#context.clock.immediate(() => goOnLater(i, 0));
          return;
        }
        fetched = 0;
        reviews.push(isRetry(outcome) ? this.#review(send, outcome, claims) : outcome);
      }
      if (claims.length === 0) {
        done(reviews);
        return;
      }
      this.#context.replica.proposer.propose({ type: 'claimCopies', claims }, (logged) => {
        done(logged.type === 'applied' ? reviews : outcomes.map((one) => (isRetry(one) ? logged : one)));
      });
    };
    // An exception in a timer or after a fetch would end the process.
    const goOnLater = (from: number, fetches: number): void => {
      try {
        goOn(from, fetches);
      } catch (error) {
        this.#context.replica.faults.report('request', 'a request failed', error, {});
      }
    };
    goOn(0, 0);
  }

  /** Whether the stored message is needed for a comparison and not in memory. */
  #isCold({ spec }: TrackedSend, outcome: SendOutcome | undefined): outcome is StoredSend {
    if (!isRetry(outcome) || (isVouchedFor(spec) && !waits(spec))) return false;
    return this.#context.replica.records.readRecord(outcome.physicalOffset) === 'cold';
  }

  /** For a send that the state machine took for a retry. @param claims see `StoredCopies.take` */
  #review(send: TrackedSend, latest: StoredSend, claims: CopyClaim[]): Review {
    const { producerGroup, spec, sender, attempt } = send;
    const outcome = sender.storedFrom === ANYWHERE ? this.#copies.ownOr(latest, send) : latest;
    const address = outcome.physicalOffset;
    const other = isVouchedFor(spec) ? null : this.#unlessRetry(send, address, claims);
    if (other !== null) return other;
    const copy = judgeFirstCopy(this.#context.replica, spec, address);
    // Another attempt may have stored a later copy meanwhile. If the search for one finds this copy again, there is none.
    if (copy.type === 'void')
      return asNew(send, sender.storedFrom === address + 1 ? NEVER_STORED : address + 1);
    if (attempt !== null) this.#attempts.repeated(attempt, address);
    this.#count(spec.topic.toString());
    this.#report(producerGroup, spec, address);
    return copy.type === 'undecided' ? asSuccessor(send, copy.address) : outcome;
  }

  /** Compares the send with the copy at `address`. Returns null for a retry, and otherwise what to propose instead. */
  #unlessRetry(send: TrackedSend, address: number, claims: CopyClaim[]): TrackedSend | null {
    const { producerGroup, spec, sender, attempt, request } = send;
    const copy = this.#copies.read(address);
    if (copy === null || (copy.bornHost.host !== spec.bornHost.host && !namesClient(producerGroup)))
      return asNew(send, NEVER_STORED);
    if (request === null)
      return hasSameContent(copy, spec, sender.contentKey !== undefined) ? null : asNew(send, NEVER_STORED);
    if (this.#copies.take(copy, send, request, claims)) return null;
    if (attempt === null) return asNew(send, NEVER_STORED);
    this.#attempts.reusedKey(attempt);
    return asNew(send, NEVER_STORED, { ...request, stamp: withReusedKey(request.stamp) });
  }

  #count(topic: string): void {
    const counts = this.#repeated;
    counts.set(topic, (counts.get(topic) ?? 0) + 1);
    if (counts.size > COUNTED_TOPICS_MAX) counts.delete(counts.keys().next().value as string);
  }

  /** Logs the first retry of each producer group. */
  #report(producerGroup: string, spec: RecordSpec, address: number): void {
    if (this.#reported.has(producerGroup) || this.#reported.size >= GROUPS_MAX) return;
    this.#reported.add(producerGroup);
    const client = `${spec.bornHost.host}:${spec.bornHost.port}`;
    this.#context.logger.info(
      'a producer retried a send that was already stored; the message is stored once',
      {
        producerGroup,
        client,
        topic: spec.topic.toString(),
        physicalOffset: address,
      },
    );
  }

  #senderOf(producerGroup: string): RecordSender {
    let sender = this.#senders.get(producerGroup);
    if (sender === undefined) {
      if (this.#senders.size >= GROUPS_MAX) this.#senders.clear();
      sender = { producerGroup: crc32(producerGroup), storedFrom: null };
      this.#senders.set(producerGroup, sender);
    }
    return sender;
  }
}

/** Whether the state machine has taken the send for the retry of a stored one. */
function isRetry(outcome: SendOutcome | undefined): outcome is StoredSend & { readonly duplicate: true } {
  return outcome?.type === 'stored' && outcome.duplicate && outcome.keyKnown !== true;
}

/**
 * The sender of a message whose key is unique only for its client. The window finds the latest record with equal checksums, so they
 * include the client: otherwise the equal message of another one would hide the first attempt from its retry.
 */
function senderOfClient(group: RecordSender, address: string, properties: string): RecordSender {
  const client = `${address} ${valueOf(properties, MessageProperty.BORN_HOST) ?? ''}`;
  return { producerGroup: crc32(client, group.producerGroup), storedFrom: ANYWHERE };
}

/** The key of a message without a UNIQ_KEY in the window. Only a repetition of its request has the same. */
function requestKeyOf({ bornTimestamp, bornHost }: RecordSpec, stamp: SendStamp): Buffer {
  const key = Buffer.allocUnsafe(16);
  key.writeDoubleLE(bornTimestamp, 0);
  key.writeUInt16LE(bornHost.port, 8);
  key.writeUIntLE(requestOf(stamp), 10, 6);
  return key;
}

/** Whether the producer group of a send names its client, whose retry may then come from any address, such as that of another proxy. */
function namesClient(producerGroup: string): boolean {
  return producerGroup.startsWith(GRPC_SENDER_PREFIX);
}
