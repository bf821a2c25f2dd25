import type { Buffer } from 'node:buffer';
import { DeadLetterResend, isRetryTopic, SysFlag } from '@ledgermq/protocol';
import type { RecordKey } from '../../machine/entry-keys.ts';
import type { MessageCounters, MessageType } from '../../metrics/message-counters.ts';
import type { BacklogLimit } from '../backlogs/backlog-limit.ts';
import type { Caller } from '../common/caller.ts';
import { deduplicationKeyOf } from './deduplication-key.ts';
import { IgnoredFeatures } from './ignored-features.ts';
import { oldQueueRefusal, withLevel } from './priority-level.ts';
import { DONE, notDone, refusalOf, refused, settling, SLAVES_MISSING } from '../common/refusal.ts';
import type { Done, NotDone, Refusal, Settle } from '../common/refusal.ts';
import type { ClientOrigin } from './retries/client-origins.ts';
import type { ReplicationStatus } from '../../replica/group-port.ts';
import type { OutcomeUnknown, Refused, SendOutcome } from '../../replica/outcome.ts';
import { type Delay, type MessageDelays } from '../delay/message-delays.ts';
import { HeldUpSends } from './retries/held-up-sends.ts';
import type { PreparedMessage, RetriedSends } from './retries/retried-sends.ts';
import type { TrackedSend } from './retries/tracked-send.ts';
import { HALF_PLACE, halfMessage, withoutTransaction } from './half-message.ts';
import type { HeldMessages, Holders } from './held-messages.ts';
import type { KeyFence } from './key-fence.ts';
import { deadLetterRefusal, propertiesRefusal } from './message-limits.ts';
import { deadLetterProperties } from '../properties/retry-properties.ts';
import { countFailure, messageTypeOf } from './send-counting.ts';
import { findSendTarget, foreseenTarget } from './send-target.ts';
import type { SendTarget, SendTargetParts } from './send-target.ts';
import { strayKeyRefusal } from './stray-key.ts';
import { StoredMessage } from './sent-message.ts';
import type { SentBatch, SentMessage, StoredBatch, StoredDelay } from './sent-message.ts';
import { initialsOf, valueOf } from '../properties/stored-properties.ts';
import type { CompletedProperties, StoredProperties } from '../properties/stored-properties.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { bodyRefusal, delayedProperties, holdersOf, specOf, storedProperties } from './sent-record.ts';

export interface SendParts extends SendTargetParts {
  readonly retried: RetriedSends;
  readonly delays: MessageDelays;
  readonly held: HeldMessages;
  readonly backlogs: Pick<BacklogLimit, 'refusal'>;
  readonly fence: KeyFence;
  readonly counters: MessageCounters;
}

export type SendResult = StoredMessage | NotDone;
export type BatchResult = StoredBatch | NotDone;

/** All messages of a batch are stored in one entry. */
const BATCH_MESSAGES_MAX = 4_096;

const DELAYED_IN_BATCH: Refusal = refused(
  'message-illegal',
  'batch request does not support delayed messages',
);

const HELD_UP: Refusal = refused('held-up', 'a later attempt of this send has arrived first');

/** Messages of a batch that are encoded before checking whether the event-loop iteration has time left. */
const BATCH_MESSAGES_AT_ONCE = 256;
/** A batch with more messages is checked, proposed, applied and answered in separate event-loop iterations. */
const SMALL_BATCH_MAX = 1_024;

/** A message of a batch that is being sent. */
interface BatchMessage extends PreparedMessage {
  readonly key: RecordKey | null;
}

/** A single message that has passed its checks. */
interface Admitted {
  readonly type: 'admitted';
  readonly stored: SentMessage;
  readonly completed: CompletedProperties<string>;
  readonly delay: Delay | null;
  readonly key: RecordKey | null;
  readonly holders: Holders | null;
}

/** With the value "false" the sender does not wait for slaves; RocketMQ's `waitStoreMsgOK`. */
const WAIT_STORE_MSG_OK = 'WAIT';

/** Stores the messages that clients send. */
export class SendOperation {
  readonly #context: ServiceContext;
  readonly #parts: SendParts;
  readonly #properties: StoredProperties;
  readonly #heldUp: HeldUpSends;
  readonly #ignored: IgnoredFeatures;

  constructor(context: ServiceContext, parts: SendParts) {
    this.#context = context;
    this.#parts = parts;
    this.#properties = storedProperties(context);
    this.#heldUp = new HeldUpSends(context.replica);
    this.#ignored = new IgnoredFeatures(context.replica.topics, context.logger);
  }

  /** Stores one message. `body` must not change until `settle` is called. */
  send(message: SentMessage, body: Buffer, caller: Caller, settle: Settle<SendResult>): void {
    try {
      const found = findSendTarget(this.#context, this.#parts, message, caller);
      const target = found.type === 'refused' ? found : withLevel(found, message, message.properties);
      if (target.type === 'refused') settle(target);
      else if (this.#lacksSlaves(message)) settle(SLAVES_MISSING);
      else this.#store(message, body, target, caller, settle);
    } catch (error) {
      settle(refusalOf(error));
    }
  }

  /**
   * Stores several messages together, or none of them. `message` applies to each one, except for `flag` and
   * `properties`.
   */
  sendBatch(message: SentMessage, batch: SentBatch, caller: Caller, settle: Settle<BatchResult>): void {
    settling(settle, () => {
      this.#sendBatch(message, batch, caller, settle);
    });
  }

  /** Refuses a message as `send` would, except for overload and quotas. Stores nothing, and creates or changes no topic. */
  check(message: SentMessage, bodyBytes: number, caller: Caller): Done | Refusal {
    const found = foreseenTarget(this.#context, this.#parts, message, caller);
    const target = found.type === 'refused' ? found : withLevel(found, message, message.properties);
    if (target.type === 'refused') return target;
    const admitted = this.#lacksSlaves(message)
      ? SLAVES_MISSING
      : this.#admit(message, bodyBytes, target, caller);
    return admitted.type === 'refused' ? admitted : DONE;
  }

  #admit(message: SentMessage, bodyBytes: number, target: SendTarget, caller: Caller): Admitted | Refusal {
    const stored = target.half === true ? halfMessage(message, target) : withoutTransaction(message);
    const completed = this.#properties.completeText(stored.properties);
    const { properties } = completed;
    const refusal =
      bodyRefusal(this.#context, bodyBytes) ??
      this.#backlogRefusal(message, target, caller) ??
      strayKeyRefusal(this.#context.replica, target, message.sysFlag, completed, caller) ??
      this.#ignored.refusal(target, message.sysFlag, completed) ??
      (target.topic === message.topic ? propertiesRefusal(properties) : deadLetterRefusal(properties));
    if (refusal !== null) return refusal;
    const delay = this.#delayOf(message, target, completed.initials);
    if (delay?.type === 'refused') return delay;
    const key = deduplicationKeyOf(this.#context.replica, target, completed);
    if (key !== null && 'type' in key) return key;
    const holders = holdersOf(target, delay, properties);
    const full = holders === null ? null : this.#parts.held.refusal(holders, caller.repeated === true);
    return full ?? { type: 'admitted', stored, completed, delay, key, holders };
  }

  #store(
    message: SentMessage,
    body: Buffer,
    named: SendTarget,
    caller: Caller,
    settle: Settle<SendResult>,
  ): void {
    const fenced = this.#parts.fence.queueOf(message, caller);
    const target = typeof fenced === 'number' ? { ...named, queueId: fenced } : named;
    const half = target.half === true;
    const admitted = this.#admit(message, body.length, target, caller);
    if (admitted.type === 'refused') {
      settle(admitted);
      return;
    }
    const { stored, completed, delay, key, holders } = admitted;
    const { properties, uniqKey } = completed;
    const { retried, held } = this.#parts;
    const origin = retried.origins.of(caller);
    const ordinary = delay === null && target.topic === message.topic;
    const sent = completed.forwarded || isRetryTopic(message.topic) ? withUsedKey(stored) : stored;
    const place = half ? HALF_PLACE : (delay ?? target);
    const spec = ordinary
      ? specOf(this.#context, sent, place, body, properties, origin)
      : specOf(this.#context, sent, place, body, redirectedProperties(properties, target, delay), origin);
    const isOvertaken = this.#heldUp.isOvertaken(message, uniqKey, origin, caller);
    const begun = retried.begin({ sent, spec, completed, position: 0 }, origin, caller, isOvertaken);
    const barred = isOvertaken ? HELD_UP : (fenced ?? oldQueueRefusal(target, message, [begun], caller));
    if (barred !== null && typeof barred !== 'number' && !retried.isStored(begun, uniqKey)) {
      settle(barred);
      return;
    }
    const timer = delay?.timer ?? (half ? this.#parts.delays.undelayedHalf() : null);
    const send = (timer === null ? begun : begun.waiting(timer)).keyed(key);
    const done = (outcome: SendOutcome): void => {
      if (outcome.type === 'stored' && !outcome.duplicate)
        this.#count(
          message,
          target,
          messageTypeOf(target, delay !== null, properties, completed.initials),
          send,
        );
      this.#settleOne(message, outcome, target, delay, send, uniqKey, settle);
    };
    retried.append(send, target.messages, holders === null ? done : held.counting(holders, send.size, done));
  }

  /**
   * The first attempt of a repeated request may be stored, and a refusal would tell the client that nothing is. Resending dead letters is
   * the remedy if they are the backlog.
   */
  #backlogRefusal({ producerGroup }: SentMessage, { topic }: SendTarget, caller: Caller): Refusal | null {
    const isExempt = caller.repeated === true || producerGroup === DeadLetterResend.PRODUCER_GROUP;
    return isExempt ? null : this.#parts.backlogs.refusal(topic);
  }

  /** What a consumer sends to its retry topic counts as a retry or a dead letter. */
  #count(message: SentMessage, target: SendTarget, type: MessageType, { size }: TrackedSend): void {
    const { counters } = this.#parts;
    if (isRetryTopic(message.topic) && message.producerGroup !== DeadLetterResend.PRODUCER_GROUP)
      countFailure(counters, this.#context.replica.topics, message, target.topic);
    else counters.sent.add(target.topic, type, 1, size);
  }

  /** Null for a message that is delivered at once, as dead letters are, or at its commit. */
  #delayOf(message: SentMessage, target: SendTarget, initials: number): Delay | Refusal | null {
    if (target.topic !== message.topic) return null;
    const { delays } = this.#parts;
    return target.half === true ? delays.ofHalf(message, initials) : delays.of(message, initials);
  }

  #settleOne(
    message: SentMessage,
    outcome: SendOutcome,
    target: SendTarget,
    delay: Delay | null,
    send: TrackedSend,
    uniqKey: string,
    settle: Settle<SendResult>,
  ): void {
    const { topics } = this.#parts;
    const { replica, storeHost } = this.#context;
    try {
      if (outcome.type !== 'stored') {
        settle(notDone(outcome));
        return;
      }
      // A half message is answered with its own queue, and with the place where it waits.
      const place = target.half === true ? { ...outcome, queueId: target.queueId } : outcome;
      const stored = new StoredMessage(
        place,
        uniqKey,
        storeHost,
        delay === null || outcome.keyKnown === true ? null : this.#storedDelay(delay, target, outcome),
      );
      if (send.sender.key !== undefined) this.#noteKey(target, stored, outcome);
      if (!replica.replication.required && !topics.isCreating(target.topic)) {
        settle(stored);
        return;
      }
      const answer = (): void => settle(stored);
      this.#whenReplicated(message, settle, (status) => {
        stored.replication = status;
        if (topics.isCreating(target.topic)) this.#whenAnnounced(target, settle, answer);
        else answer();
      });
    } catch (error) {
      settle(refusalOf(error));
    }
  }

  #noteKey({ topic }: SendTarget, stored: StoredMessage, { keyKnown }: { readonly keyKnown?: true }): void {
    stored.keyKnown = keyKnown === true;
    if (stored.keyKnown) this.#parts.counters.keyDuplicates.add(topic, '', 1, 0);
  }

  /** A repeated send gets the due time of the stored message, which may differ from its own. */
  #storedDelay(
    { recallable, timer }: Delay,
    { queueId }: SendTarget,
    { duplicate, physicalOffset }: Extract<SendOutcome, { readonly type: 'stored' }>,
  ): StoredDelay {
    if (!recallable) return { queueId, recallDue: null };
    return { queueId, recallDue: duplicate ? this.#parts.delays.dueOf(physicalOffset) : timer.due };
  }

  #sendBatch(message: SentMessage, batch: SentBatch, caller: Caller, settle: Settle<BatchResult>): void {
    const target = findSendTarget(this.#context, this.#parts, message, caller);
    if (target.type === 'refused') {
      settle(target);
      return;
    }
    if (this.#lacksSlaves(message)) {
      settle(SLAVES_MISSING);
      return;
    }
    // Only a batch can carry the properties of a dead letter that are not UTF-8.
    const resent = message.producerGroup === DeadLetterResend.PRODUCER_GROUP;
    if (target.topic !== message.topic || (isRetryTopic(message.topic) && !resent)) {
      settle(refused('message-illegal', 'batch request does not support retry group'));
      return;
    }
    if (this.#delayOf(message, target, initialsOf(message.properties)) !== null) {
      settle(DELAYED_IN_BATCH);
      return;
    }
    if (target.half === true) {
      settle(refused('message-illegal', 'a batch cannot be part of a transaction'));
      return;
    }
    const tooMuch = bodyRefusal(this.#context, batch.bytes) ?? this.#backlogRefusal(message, target, caller);
    if (tooMuch !== null) {
      settle(tooMuch);
      return;
    }
    const items = batch.messages();
    if (items.length === 0 || items.length > BATCH_MESSAGES_MAX) {
      const remark = `a batch of ${items.length} messages; 1 to ${BATCH_MESSAGES_MAX} are allowed`;
      settle(refused('message-illegal', remark));
      return;
    }
    const origin = this.#parts.retried.origins.of(caller);
    const messages: BatchMessage[] = [];
    const goOn = (): void => {
      while (messages.length < items.length) {
        const end = Math.min(items.length, messages.length + BATCH_MESSAGES_AT_ONCE);
        for (const item of items.slice(messages.length, end)) {
          const completed = this.#properties.completeBytes(item.properties);
          const { properties } = completed;
          const refusal = this.#parts.delays.askedIn(message.topic, item.properties, completed.initials)
            ? DELAYED_IN_BATCH
            : (propertiesRefusal(properties) ??
              strayKeyRefusal(this.#context.replica, target, message.sysFlag, completed, caller) ??
              this.#ignored.refusal(target, message.sysFlag, completed));
          const place = refusal ?? withLevel(target, message, properties);
          if (place.type === 'refused') {
            settle(place);
            return;
          }
          const key = deduplicationKeyOf(this.#context.replica, place, completed);
          if (key !== null && 'type' in key) {
            settle(key);
            return;
          }
          const sent = withoutTransaction(completed.forwarded ? withUsedKey(message) : message);
          const spec = specOf(this.#context, sent, place, item.body, properties, origin, item.flag);
          messages.push({ sent, spec, completed, position: messages.length, key });
        }
        // A one-way sender may disconnect at once, which would discard the postponed work.
        if (end === items.length && end > SMALL_BATCH_MAX && caller.clientWaits)
          caller.connection.yieldTurn?.();
        if (caller.connection.mustWait && !caller.connection.closed) {
          caller.connection.later(() => {
            settling(settle, goOn);
          });
          return;
        }
      }
      this.#storeBatch(message, messages, target, caller, settle, origin);
    };
    goOn();
  }

  #storeBatch(
    message: SentMessage,
    messages: readonly BatchMessage[],
    target: SendTarget,
    caller: Caller,
    settle: Settle<BatchResult>,
    origin: ClientOrigin,
  ): void {
    const { retried } = this.#parts;
    const firstKey = messages[0]?.completed.uniqKey ?? '';
    const isOvertaken = this.#heldUp.isOvertaken(message, firstKey, origin, caller);
    const sends = messages.map((one) => retried.begin(one, origin, caller, isOvertaken).keyed(one.key));
    const fenced = isOvertaken
      ? HELD_UP
      : (this.#parts.fence.batchRefusal(message, messages, caller) ??
        oldQueueRefusal(target, message, messages, caller));
    if (
      fenced !== null &&
      !sends.every((send, i) => retried.isStored(send, messages[i]?.completed.uniqKey ?? ''))
    ) {
      settle(fenced);
      return;
    }
    retried.appendAll(sends, target.messages, (outcomes) => {
      settling(settle, () => {
        const failed = worstOf(outcomes);
        if (failed !== null) {
          settle(notDone(failed));
          return;
        }
        this.#countBatch(target, outcomes, sends);
        this.#whenReplicated(message, settle, (status) => {
          const answer = (): void => {
            this.#whenAnnounced(target, settle, () => {
              const stored = this.#storedBatch(target, outcomes, messages);
              for (const one of stored) one.replication = status;
              settle({ type: 'stored', messages: stored });
            });
          };
          if (sends.length <= SMALL_BATCH_MAX) answer();
          else this.#afterThisTurn(answer);
        });
      });
    });
  }

  /** A single `immediate` would still run before the sockets are read. */
  #afterThisTurn(work: () => void): void {
    const { clock } = this.#context;
    clock.immediate(() => clock.immediate(work));
  }

  #countBatch({ topic }: SendTarget, outcomes: readonly SendOutcome[], sends: readonly TrackedSend[]): void {
    let messages = 0;
    let bytes = 0;
    outcomes.forEach((outcome, i) => {
      if (outcome.type !== 'stored' || outcome.duplicate) return;
      messages += 1;
      bytes += sends[i]?.size ?? 0;
    });
    this.#parts.counters.sent.add(topic, 'normal', messages, bytes);
  }

  #storedBatch(
    target: SendTarget,
    outcomes: readonly SendOutcome[],
    messages: readonly BatchMessage[],
  ): StoredMessage[] {
    const stored: StoredMessage[] = [];
    outcomes.forEach((outcome, i) => {
      if (outcome.type !== 'stored') return;
      const { completed, key } = messages[i] as BatchMessage;
      const one = new StoredMessage(outcome, completed.uniqKey, this.#context.storeHost);
      if (key !== null) this.#noteKey(target, one, outcome);
      stored.push(one);
    });
    return stored;
  }

  /** Whether the sender waits for slaves, and too few are in sync. */
  #lacksSlaves({ properties }: SentMessage): boolean {
    const { replication } = this.#context.replica;
    if (replication.enoughInSync) return false;
    return valueOf(properties, WAIT_STORE_MSG_OK) !== 'false';
  }

  /** Must be called within the callback of the proposal. */
  #whenReplicated(
    { properties }: SentMessage,
    settle: Settle<never>,
    done: (status: ReplicationStatus) => void,
  ): void {
    const { replication } = this.#context.replica;
    if (!replication.required || valueOf(properties, WAIT_STORE_MSG_OK) === 'false') {
      done('ok');
      return;
    }
    replication.whenReplicated((status) => {
      settling(settle, () => {
        done(status);
      });
    });
  }

  #whenAnnounced({ topic }: SendTarget, settle: Settle<never>, done: () => void): void {
    this.#parts.topics.whenAnnounced(topic, () => {
      settling(settle, done);
    });
  }
}

/** A retry or a forwarded message has the UNIQ_KEY of the original message, so the key does not identify the send. */
function withUsedKey(message: SentMessage): SentMessage {
  return {
    ...message,
    sysFlag: message.sysFlag & ~(SysFlag.UNIQ_KEY_PER_SEND | SysFlag.UNIQ_KEY_PER_CLIENT),
  };
}

function redirectedProperties(properties: string, target: SendTarget, delay: Delay | null): Buffer {
  return delay === null ? deadLetterProperties(properties) : delayedProperties(properties, target, delay);
}

/**
 * The outcome of a batch that was not stored completely. It is unknown if the outcome of any message is unknown. It is also
 * unknown if only a part was stored, which should never happen because a batch is one entry.
 */
function worstOf(outcomes: readonly SendOutcome[]): Refused | OutcomeUnknown | null {
  const unknown = outcomes.find((outcome) => outcome.type === 'unknown');
  const refusal = outcomes.find((outcome) => outcome.type === 'refused');
  if (unknown !== undefined || refusal === undefined) return unknown ?? null;
  const partly = outcomes.some(({ type }) => type === 'stored');
  return partly ? { type: 'unknown', reason: 'only part of the batch was stored' } : refusal;
}
