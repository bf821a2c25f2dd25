import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import {
  MessageProperty,
  SysFlag,
  isSystemTopic,
  measureRecord,
  readRecord,
  writeRecord,
} from '@ledgermq/protocol';
import type { RecordMeasure, RecordSpec } from '@ledgermq/protocol';
import { DeadLetterFailure, GRPC_SENDER_PREFIX } from '@ledgermq/protocol/internal';
import type { RecordKey } from '../../../machine/entry-keys.ts';
import { AnswerConfirmations } from './answer-confirmations.ts';
import { memoryPlanOf } from '../../../config/memory-plan.ts';
import type { SharedProducerIds } from '../../clients/shared-producer-ids.ts';
import type { Caller } from '../../common/caller.ts';
import { ClientOrigins, type ClientOrigin } from './client-origins.ts';
import { SendAttempts, type AttemptEnd, type Deferral } from './send-attempts.ts';
import type { MessageProposer, RecordWriter } from '../../../replica/group-port.ts';
import { supports } from '../../../machine/cluster-version.ts';
import type { RecordTimer } from '../../../machine/entry-timers.ts';
import { variantOf } from '../../../machine/retries/send-deduplication.ts';
import { NEVER_STORED, VOUCHED_SENDER, type RecordSender } from '../../../machine/retries/senders.ts';
import type { SendOutcome, SendSettled, SendsSettled } from '../../../replica/outcome.ts';
import { isVouchedFor, judgeFirstCopy, waits } from './first-copy.ts';
import type { SentMessage } from '../sent-message.ts';
import { valueOf, type CompletedProperties } from '../../properties/stored-properties.ts';
import { FETCHES_MAX } from '../../../replica/read-ports.ts';
import type { ServiceContext } from '../../common/service-context.ts';

/** The UNIQ_KEY of a message, and whether the broker generated it. */
export interface MessageId extends Pick<CompletedProperties<string | Buffer>, 'uniqKey' | 'generated'> {
  /** Identifies the request if the UNIQ_KEY does not. Default: the `contentKeyOf` its body. */
  readonly contentKey?: Buffer;
  /** Whether the message was received before, and has kept its key. */
  readonly forwarded?: boolean;
}

/** See `RecordSender.contentKey`. */
export function contentKeyOf(content: string | Buffer): Buffer {
  // A buffer from the pool is cheaper than the one that `hash` would allocate.
  return Buffer.from(hash('md5', content, 'binary'), 'latin1');
}

/** A message that is being sent. */
export class TrackedSend implements RecordWriter {
  readonly producerGroup: string;
  readonly spec: RecordSpec;
  readonly sender: RecordSender;
  /** Number of the attempt; null if the client does not retry, or guarantees unique keys. */
  readonly attempt: number | null;
  readonly #measure: RecordMeasure;

  constructor(producerGroup: string, spec: RecordSpec, sender: RecordSender, attempt: number | null) {
    this.producerGroup = producerGroup;
    this.spec = spec;
    this.sender = sender;
    this.attempt = attempt;
    this.#measure = measureRecord(spec);
  }

  get size(): number {
    return this.#measure.size;
  }

  /** The same message, to be delivered later. */
  waiting(timer: RecordTimer): TrackedSend {
    return new TrackedSend(this.producerGroup, this.spec, { ...this.sender, timer }, this.attempt);
  }

  /** The same message with a deduplication key. */
  keyed(key: RecordKey | null): TrackedSend {
    return key === null
      ? this
      : new TrackedSend(this.producerGroup, this.spec, { ...this.sender, key }, this.attempt);
  }

  write(target: Buffer, at: number): number {
    return writeRecord(target, at, this.spec, this.#measure);
  }
}

type StoredSend = Extract<SendOutcome, { readonly type: 'stored' }>;

/** A `storedFrom` that matches every stored record. */
const ANYWHERE = 0;
/** Limit of producer groups whose checksum is cached. */
const GROUPS_MAX = 10_000;
/** Limit of topics whose retries are counted. Above it the counter that was created first is dropped. */
const COUNTED_TOPICS_MAX = 10_000;
/** Flags that describe the record format and not the message. */
const WRITER_FLAGS = SysFlag.BORN_HOST_V6 | SysFlag.STORE_HOST_V6;
/** The bits of a checksum that a record keeps. */
const BODY_CRC_MASK = 0x7fffffff;
const PAIR_END = '\u0002';
const UNIQ_KEY = 'UNIQ_KEY\u0001';
const PER_ATTEMPT = [UNIQ_KEY, ...Object.values(DeadLetterFailure).map((name) => `${name}\u0001`)];
const TIMER_OUT_MS = 'TIMER_OUT_MS\u0001';
/** Set for a half message. Clients retry on the next queue. */
const REAL_QUEUE_ID = 'REAL_QID\u0001';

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
  readonly origins: ClientOrigins = new ClientOrigins(() =>
    supports(this.#context.replica, 'relayConfirmations'),
  );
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
    { producerGroup, sysFlag, properties }: Pick<SentMessage, 'producerGroup' | 'sysFlag' | 'properties'>,
    spec: RecordSpec,
    { uniqKey, generated, forwarded, contentKey: knownKey }: MessageId,
    origin: ClientOrigin,
    caller: Pick<Caller, 'user' | 'clientWaits' | 'arrivedAt' | 'mayBeGivenUp' | 'repeated'>,
    waitedMs: number,
    unansweredOnly = false,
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
    const contentKey = generated ? (knownKey ?? contentKeyOf(spec.body)) : null;
    const attempt = this.#attempts.begin(
      contentKey === null ? uniqKey : contentKey.toString('latin1'),
      spec.body,
      origin,
      caller.arrivedAt,
      // Messages without ids may have the same content and come from different clients, whose clocks cannot be
      // compared.
      generated ? caller.arrivedAt : spec.bornTimestamp,
      this.#context.replica.appliedEnd,
      caller.mayBeGivenUp,
      waitedMs,
      unansweredOnly ? 'send-back' : generated || forwarded === true ? 'shared-key' : 'own-key',
      sender.producerGroup,
    );
    if (typeof attempt === 'string') return attempt;
    // A master may have confirmed a response that the repeating node never read; see `#isOtherRequest`.
    const storedFrom = caller.repeated === true ? ANYWHERE : this.#attempts.storedFrom(attempt);
    if (contentKey !== null) sender = { producerGroup: sender.producerGroup, storedFrom, contentKey };
    else if (storedFrom !== null) sender = { ...sender, storedFrom };
    return new TrackedSend(producerGroup, spec, sender, attempt);
  }

  /**
   * Like `begin`, for the record that a send-back (36) stores. Only the group and the log address of the message that failed
   * identify the request, and they are the same when the message fails again after a rewind. So it is a retry only if
   * a node or gateway has marked it as `repeated`, or this master knows that the earlier one was never acknowledged. A copy
   * that was stored after a node first forwarded the request is its own, even if a master has confirmed the response. It is
   * never deferred, because a second copy only repeats a delivery.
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
    const id = { uniqKey: '', generated: true, contentKey: contentKeyOf(`${offset} ${group}`) };
    const waiting = {
      user: null,
      clientWaits: caller.clientWaits,
      arrivedAt: caller.arrivedAt,
      mayBeGivenUp: false,
    };
    const sent = { producerGroup: group, sysFlag: 0, properties: '' };
    const origin = this.origins.of(caller);
    const send = this.begin(sent, spec, id, origin, waiting, Infinity, !repeated) as TrackedSend;
    const { lostFrom = null } = caller;
    if (lostFrom === null || send.attempt === null) return send;
    return asNew(send, Math.min(lostFrom, send.sender.storedFrom ?? lostFrom));
  }

  /** Whether an earlier attempt is applied, so that `append` would only report its place. */
  isStored({ spec, sender }: TrackedSend, uniqKey: string): boolean {
    const { topics, tables } = this.#context.replica;
    const topic = topics.topic(spec.topic.toString());
    const isVouched = isVouchedFor(spec);
    if (topic === undefined || !(isVouched || sender.storedFrom === ANYWHERE)) return false;
    const variant = isVouched ? 0 : variantOf(crc32(spec.body) & BODY_CRC_MASK, sender.producerGroup);
    return tables.windowSize.remembers(topic.number, Buffer.from(uniqKey), variant);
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
   * fetched for the comparison.
   */
  #findSubstitutes(
    sends: readonly TrackedSend[],
    outcomes: readonly SendOutcome[],
    found: (substitutes: readonly (TrackedSend | null)[]) => void,
  ): void {
    const substitutes: (TrackedSend | null)[] = [];
    const goOn = (from: number, fetches: number): void => {
      let fetched = fetches;
      for (let i = from; i < sends.length; i += 1) {
        const send = sends[i] as TrackedSend;
        const outcome = outcomes[i];
        if (fetched < FETCHES_MAX && this.#isCold(send, outcome)) {
          this.#context.replica.queues.fetch([outcome.physicalOffset], () => goOn(i, fetched + 1));
          return;
        }
        fetched = 0;
        substitutes.push(this.#substituteFor(send, outcome));
      }
      found(substitutes);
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
    if (!isVouchedFor(spec) && !this.#isSame(send, address)) return asNew(send, NEVER_STORED);
    if (attempt !== null && sender.storedFrom === ANYWHERE && this.#isOtherRequest(spec, address)) {
      // Then the copy counts only as it does for a retry of the client.
      const storedFrom = this.#attempts.storedFrom(attempt);
      if (storedFrom !== ANYWHERE) return asNew(send, storedFrom);
    }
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

  #isSame({ producerGroup, spec, sender }: TrackedSend, address: number): boolean {
    const bytes = this.#context.replica.records.readStoredRecord(address);
    if (bytes === null) return false;
    const first = readRecord(bytes, 0);
    return (
      first.flag === spec.flag &&
      (first.sysFlag & ~WRITER_FLAGS) === (spec.sysFlag & ~WRITER_FLAGS) &&
      (first.bornHost.host === spec.bornHost.host || this.#namesClient(producerGroup)) &&
      first.body.equals(spec.body) &&
      haveEqualPairs(first.properties, spec.properties, sender.contentKey !== undefined)
    );
  }

  /** Clients stamp each request with the time, and nodes and gateways repeat it unchanged, for the same connection. */
  #isOtherRequest({ bornTimestamp, bornHost }: RecordSpec, address: number): boolean {
    const bytes = this.#context.replica.records.readStoredRecord(address);
    if (bytes === null) return true;
    const first = readRecord(bytes, 0);
    return first.bornTimestamp !== bornTimestamp || first.bornHost.port !== bornHost.port;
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

/** The send with another `RecordSender.storedFrom`. */
function asNew(
  { producerGroup, spec, sender, attempt }: TrackedSend,
  storedFrom: number | null,
): TrackedSend {
  // With this flag the state machine would find the first copy by its key again.
  const sysFlag = spec.sysFlag & ~SysFlag.UNIQ_KEY_PER_SEND;
  return new TrackedSend(producerGroup, { ...spec, sysFlag }, { ...sender, storedFrom }, attempt);
}

/**
 * The half message as one that ends the transaction at `address` and takes its place. It gets a new address, so that a late
 * rollback of the earlier one does not hit it.
 */
function asSuccessor({ producerGroup, spec, sender, attempt }: TrackedSend, address: number): TrackedSend {
  const sysFlag = (spec.sysFlag & ~SysFlag.TRANSACTION_MASK) | SysFlag.TRANSACTION_COMMIT;
  return new TrackedSend(
    producerGroup,
    { ...spec, sysFlag, preparedTransactionOffset: address },
    sender,
    attempt,
  );
}

/**
 * Whether two encoded properties contain the same pairs, in any order (the Go client uses a random order). Ignores
 * TIMER_OUT_MS, which follows from a delay, and with `generated` UNIQ_KEY: the broker generates both for each attempt. Nor does the
 * reason of a dead letter count, which a repeated send-back may word differently.
 */
function haveEqualPairs(first: string | Buffer, second: string | Buffer, generated: boolean): boolean {
  const [one, other] = [pairsOf(first, generated), pairsOf(second, generated)];
  return one.length === other.length && one.every((pair, i) => pair === other[i]);
}

function pairsOf(properties: string | Buffer, generated: boolean): string[] {
  const bytes = typeof properties === 'string' ? Buffer.from(properties) : properties;
  const pairs = bytes.toString('latin1').split(PAIR_END);
  const isSent = (pair: string): boolean =>
    pair !== '' &&
    !pair.startsWith(REAL_QUEUE_ID) &&
    !pair.startsWith(TIMER_OUT_MS) &&
    !(generated && PER_ATTEMPT.some((name) => pair.startsWith(name)));
  return pairs.filter(isSent).sort();
}
