import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { MessageProperty, SysFlag, isSystemTopic, readRecord } from '@ledgermq/protocol';
import type { MessageRecord, RecordSpec } from '@ledgermq/protocol';
import { GRPC_SENDER_PREFIX } from '@ledgermq/protocol/internal';
import { LRUCache } from 'lru-cache';
import { AnswerConfirmations } from './answer-confirmations.ts';
import { memoryPlanOf } from '../../../config/memory-plan.ts';
import type { SharedProducerIds } from '../../clients/shared-producer-ids.ts';
import type { Caller } from '../../common/caller.ts';
import { ClientOrigins, type ClientOrigin } from './client-origins.ts';
import { hasFailed, SendAttempts, type Attempt, type AttemptEnd, type Deferral } from './send-attempts.ts';
import type { MessageProposer } from '../../../replica/group-port.ts';
import { supports } from '../../../machine/cluster-version.ts';
import { variantOf } from '../../../machine/retries/send-deduplication.ts';
import { NEVER_STORED, VOUCHED_SENDER, type RecordSender } from '../../../machine/retries/senders.ts';
import type { SendOutcome, SendSettled, SendsSettled } from '../../../replica/outcome.ts';
import { isVouchedFor, judgeFirstCopy, waits } from './first-copy.ts';
import type { SentMessage } from '../sent-message.ts';
import { valueOf, type CompletedProperties } from '../../properties/stored-properties.ts';
import { FETCHES_MAX } from '../../../replica/read-ports.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { verdictOn, type Evidence } from './retry-verdict.ts';
import { hasSameContent } from './same-content.ts';
import {
  areOneRequest,
  hasReusedKey,
  isRepeat,
  opaqueOf,
  requestOf,
  stampOf,
  withReusedKey,
  type SendStamp,
} from './send-stamp.ts';
import { asNew, asSuccessor, TrackedSend } from './tracked-send.ts';

/** A message that has passed all checks. */
export interface PreparedMessage {
  readonly sent: Pick<SentMessage, 'producerGroup' | 'sysFlag' | 'properties'>;
  /** `RetriedSends.begin` writes the `SendStamp` into it. */
  readonly spec: Omit<RecordSpec, 'queueOffset'> & { queueOffset: number };
  readonly completed: CompletedProperties<string | Buffer>;
  /** In its batch. */
  readonly position: number;
}

type StoredSend = Extract<SendOutcome, { readonly type: 'stored' }>;

/** A `storedFrom` that matches every stored record. */
const ANYWHERE = 0;
/** Limit of producer groups whose checksum is cached. */
const GROUPS_MAX = 10_000;
/** Limit of topics whose retries are counted. Above it the counter that was created first is dropped. */
const COUNTED_TOPICS_MAX = 10_000;
const CLAIMS_MAX = 10_000;
/** Messages of a batch that are compared with their stored copies in one event-loop iteration. */
const COMPARED_PER_TURN = 256;
/** The bits of a checksum that a record keeps. */
const BODY_CRC_MASK = 0x7fffffff;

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
  /** The request that was last answered with the copy at an address, so that one copy does not answer two sends. */
  readonly #claims = new LRUCache<number, string>({ maxSize: CLAIMS_MAX, sizeCalculation: () => 1 });
  /** Senders of new messages, by producer group. */
  readonly #senders: Map<string, RecordSender> = new Map();
  readonly #repeated: Map<string, number> = new Map();
  readonly #reported: Set<string> = new Set();

  constructor(context: ServiceContext, sharedIds: SharedProducerIds) {
    this.#sharedIds = sharedIds;
    this.#context = context;
    const { windowMessages } = memoryPlanOf(context.config);
    this.#attempts = new SendAttempts(context.random.nextInt(0x7fffffff), windowMessages);
    this.confirmations = new AnswerConfirmations(context, this.#attempts);
  }

  /** This replica became master and knows no attempts yet. */
  clear(): void {
    this.#attempts.clear();
    this.#claims.clear();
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
   */
  begin(
    { sent: { producerGroup, sysFlag, properties }, spec, completed, position }: PreparedMessage,
    origin: ClientOrigin,
    caller: Caller,
    waitedMs: number,
  ): TrackedSend | Deferral {
    let sender = this.#senderOf(producerGroup);
    if (!caller.clientWaits) {
      return new TrackedSend(producerGroup, spec, { ...sender, storedFrom: NEVER_STORED }, null);
    }
    if ((sysFlag & SysFlag.UNIQ_KEY_PER_SEND) !== 0)
      return new TrackedSend(producerGroup, spec, VOUCHED_SENDER, null);
    if ((sysFlag & SysFlag.UNIQ_KEY_PER_CLIENT) !== 0) {
      const address = this.#namesClient(producerGroup) ? '' : spec.bornHost.host;
      const send = new TrackedSend(producerGroup, spec, senderOfClient(sender, address, properties), null);
      const isAmbiguous = this.#sharedIds.has(producerGroup, caller.user, caller.arrivedAt);
      return isAmbiguous ? asNew(send, NEVER_STORED) : send;
    }
    const stamp = stampOf(caller.requestId ?? null, position, caller.repeated === true);
    if (completed.generated) {
      spec.queueOffset = stamp;
      const client = (sender.producerGroup ^ origin.hostHash) >>> 0;
      sender = { producerGroup: client, storedFrom: ANYWHERE, contentKey: requestKeyOf(spec, stamp) };
      return new TrackedSend(producerGroup, spec, sender, null, caller);
    }
    const attempt = this.#attempts.begin(
      {
        key: completed.uniqKey,
        kind: completed.forwarded ? 'received' : 'new',
        producerGroup: sender.producerGroup,
        body: spec.body,
        bornTimestamp: spec.bornTimestamp,
        stamp,
        origin,
        caller,
        waitedMs,
      },
      this.#context.replica.appliedEnd,
    );
    if (typeof attempt === 'string') return attempt;
    // A master may have confirmed a response that the node or gateway of the client never read.
    const followsFailure = caller.repeated === true || (caller.failedRequests?.length ?? 0) > 0;
    if (!followsFailure && !completed.forwarded) this.#recallKey(attempt, spec, sender, completed.uniqKey);
    spec.queueOffset = this.#attempts.stampOf(attempt);
    const storedFrom = followsFailure ? ANYWHERE : this.#attempts.storedFrom(attempt);
    if (storedFrom !== null) sender = { ...sender, storedFrom };
    return new TrackedSend(producerGroup, spec, sender, attempt, caller);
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
  isStored({ spec, sender }: TrackedSend, uniqKey: string): boolean {
    return (
      (isVouchedFor(spec) || sender.storedFrom === ANYWHERE) && this.#copyOf(spec, sender, uniqKey) !== null
    );
  }

  /** The address of the latest message in the window that looks like this one. */
  #copyOf(spec: RecordSpec, sender: RecordSender, uniqKey: string): number | null {
    const { topics, tables } = this.#context.replica;
    const topic = topics.topic(spec.topic.toString());
    if (topic === undefined) return null;
    const variant = isVouchedFor(spec)
      ? 0
      : variantOf(crc32(spec.body) & BODY_CRC_MASK, sender.producerGroup);
    return tables.windowSize.addressOf(topic.number, Buffer.from(uniqKey), variant);
  }

  /** A key that is new to this master is reused if an earlier master has acknowledged the same message. */
  #recallKey(attempt: number, spec: RecordSpec, sender: RecordSender, uniqKey: string): void {
    if (!this.#attempts.isTermYoung || this.#attempts.storedFrom(attempt) !== null) return;
    const address = this.#copyOf(spec, sender, uniqKey);
    if (address !== null && !this.#context.replica.tables.unanswered.has(address))
      this.#attempts.reusedKey(attempt);
  }

  /** @param messages stores the message in its topic */
  append(send: TrackedSend, messages: MessageProposer, settle: SendSettled): void {
    messages.appendMessage(send, (outcome) => {
      // The normal case. The rest handles suspected retries.
      if (!isRetry(outcome)) {
        settle(outcome);
        return;
      }
      this.#findSubstitutes([send], [outcome], ([substitute = null]) => {
        if (substitute === null) {
          settle(outcome);
          return;
        }
        this.append(substitute, messages, (again) => {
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
      this.#findSubstitutes(sends, outcomes, (substitutes) => {
        const unstored = substitutes.filter((send) => send !== null);
        if (unstored.length === 0) {
          settle(outcomes);
          return;
        }
        this.appendAll(unstored, messages, (again) => {
          const corrected = again.values();
          settle(
            outcomes.map((outcome, i) => (substitutes[i] ? (corrected.next().value ?? outcome) : outcome)),
          );
        });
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
   * Finds `#substituteFor` each send. `found` is called before this method returns unless a stored message has to be
   * fetched for the comparison, or there are many to compare.
   */
  #findSubstitutes(
    sends: readonly TrackedSend[],
    outcomes: readonly SendOutcome[],
    found: (substitutes: readonly (TrackedSend | null)[]) => void,
  ): void {
    const substitutes: (TrackedSend | null)[] = [];
    const goOn = (from: number, fetches: number): void => {
      let fetched = fetches;
      let compared = 0;
      for (let i = from; i < sends.length; i += 1) {
        const send = sends[i] as TrackedSend;
        const outcome = outcomes[i];
        if (fetched < FETCHES_MAX && this.#isCold(send, outcome)) {
          this.#context.replica.queues.fetch([outcome.physicalOffset], () => goOn(i, fetched + 1));
          return;
        }
        if (isRetry(outcome) && !isVouchedFor(send.spec) && (compared += 1) > COMPARED_PER_TURN) {
          this.#context.clock.immediate(() => goOnLater(i));
          return;
        }
        fetched = 0;
        substitutes.push(this.#substituteFor(send, outcome));
      }
      found(substitutes);
    };
    // An exception in a timer would end the process.
    const goOnLater = (from: number): void => {
      try {
        goOn(from, 0);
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

  /** What must be stored for a send that the state machine took for a retry; null if the outcome stands. */
  #substituteFor(send: TrackedSend, outcome: SendOutcome | undefined): TrackedSend | null {
    if (!isRetry(outcome)) return null;
    const { producerGroup, spec, sender, attempt } = send;
    const address = outcome.physicalOffset;
    const other = isVouchedFor(spec) ? null : this.#unlessRetry(send, address);
    if (other !== null) return other;
    const copy = judgeFirstCopy(this.#context.replica, spec, address);
    // Another attempt may have stored a later copy meanwhile. If the search for one finds this copy again, there is none.
    if (copy.type === 'void')
      return asNew(send, sender.storedFrom === address + 1 ? NEVER_STORED : address + 1);
    if (attempt !== null) this.#attempts.repeated(attempt, address);
    this.#count(spec.topic.toString());
    this.#report(producerGroup, spec, address);
    return copy.type === 'undecided' ? asSuccessor(send, copy.address) : null;
  }

  /**
   * Whether the send names its client, whose retry may then come from any address, such as that of another proxy. Masters of earlier
   * versions go by the address, and all masters must compute the same checksum for a send.
   */
  #namesClient(producerGroup: string): boolean {
    return producerGroup.startsWith(GRPC_SENDER_PREFIX) && supports(this.#context.replica, 'namedSenders');
  }

  /** Compares the send with the copy at `address`. Returns null for a retry, and otherwise what to propose instead. */
  #unlessRetry(send: TrackedSend, address: number): TrackedSend | null {
    const { producerGroup, spec, sender, attempt, caller } = send;
    const bytes = this.#context.replica.records.readStoredRecord(address);
    if (bytes === null) return asNew(send, NEVER_STORED);
    const first = readRecord(bytes, 0);
    const isSameClient = first.bornHost.host === spec.bornHost.host || this.#namesClient(producerGroup);
    const isSameContent = isSameClient && hasSameContent(first, spec, sender.contentKey !== undefined);
    if (caller === null) return isSameContent ? null : asNew(send, NEVER_STORED);
    const request = `${spec.bornHost.port} ${spec.bornTimestamp} ${requestOf(spec.queueOffset)}`;
    if (verdictOn({ isSameContent, ...this.#evidence(send, caller, first, request) }).isRetry) {
      // Without an opaque, the next request could look the same.
      this.#claims.set(address, opaqueOf(spec.queueOffset) === null ? '' : request);
      return null;
    }
    if (attempt === null || !isSameClient) return asNew(send, NEVER_STORED);
    this.#attempts.reusedKey(attempt);
    return asNew(send, NEVER_STORED, withReusedKey(spec.queueOffset));
  }

  /** What the log says about the send that stored `first`, and what this master has seen of the attempts since then. */
  #evidence(
    { spec, attempt }: TrackedSend,
    caller: Attempt['caller'],
    first: MessageRecord,
    request: string,
  ): Omit<Evidence, 'isSameContent'> {
    const { records, tables } = this.#context.replica;
    const address = first.physicalOffset;
    const [stamp, firstStamp] = [spec.queueOffset, records.readStamp?.(address) ?? 0];
    const isFree = (this.#claims.get(address) ?? request) === request;
    const isSameConnection = first.bornHost.port === spec.bornHost.port;
    const lacksOpaque = opaqueOf(stamp) === null || opaqueOf(firstStamp) === null;
    const isSameRequest =
      isFree &&
      isSameConnection &&
      first.bornTimestamp === spec.bornTimestamp &&
      (lacksOpaque
        ? isRepeat(stamp) && attempt !== null && !hasReusedKey(firstStamp)
        : areOneRequest(stamp, firstStamp));
    if (attempt === null) return { isSameRequest, key: 'none', isSameConnection, response: 'intact' };
    const key = hasReusedKey(stamp) || hasReusedKey(firstStamp) ? 'reused' : 'fresh';
    // `SendAttempts` has found that the attempts from this address on have failed, on whatever connection.
    const failedFrom = this.#attempts.storedFrom(attempt) ?? NEVER_STORED;
    if (address >= failedFrom || (isFree && isSameConnection && hasFailed(firstStamp, caller)))
      return { isSameRequest, key, isSameConnection, response: 'error' };
    const response = tables.unanswered.has(address) ? 'cut-off' : 'intact';
    return { isSameRequest, key, isSameConnection, response };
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
