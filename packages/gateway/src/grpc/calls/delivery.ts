import { nextTurn, within } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';
import { DLQ_TOPIC_PREFIX, type Lease, type ReceivedMessage, type Reservation } from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import type { Delivery, LeaseChange } from '../deliveries.ts';
import { messaging, timeOf } from '../fields.ts';
import { deliveredMessageOf, isCompressed, type DeliveredMessage } from '../messages/delivered-message.ts';
import { plainBodyOf } from '../messages/plain-body.ts';
import { CallError, noMemoryFor } from '../status.ts';
import type { Signal } from '../signal.ts';
import { receiptHandleOf } from './receipt.ts';
import type { Reception, Taken, Wanted } from './reception.ts';

export interface ReceiveResponse {
  readonly messages: readonly messaging.Message.$Properties[];
  /** To be called if they do not reach the client. */
  readonly giveBack: (change: LeaseChange) => void;
}

/** One receive that has taken messages. */
export interface Receive {
  readonly call: Call;
  readonly wanted: Wanted;
  readonly reception: Reception;
  readonly cancelled: Signal;
  /** The time in which the client must get its response. */
  readonly leftMs: () => number;
  /** For the response, until it is written. */
  readonly memory: Pick<Reservation, 'resize' | 'resizeWithin'>;
}

export const NOTHING: ReceiveResponse = { messages: [], giveBack: () => undefined };

/** A response ends with the message that reaches this size, decompressed and decoded. */
const DELIVERED_BYTES_MAX = 8 * 1024 * 1024;
/** These SDKs keep gRPC's default limit for a message, and drop a whole response that has a larger one. */
const LIMITED_LANGUAGES: ReadonlySet<string> = new Set(['NODE_JS', 'RUST', 'DOTNET']);
const GRPC_MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** A lease is extended before its delivery if more than this share of it may have passed. */
const USED_SHARE_MAX = 0.1;
/** An extension lasts at least this long, so that it outlasts its own response. */
const EXTENSION_MS_MIN = 1_000;
/** Time that is kept for an extension. */
const EXTENDING_MS = 500;
/** Before a suspect is offered again that could not run alone. */
const SUSPECT_DELAY_MS = 2_000;
/** Short properties and keys grow by this factor when they become objects. */
const PROPERTY_GROWTH = 16;
/** Of one receive. Finding out that a body is too large takes time, in which the leases of the others run. */
const UNDELIVERABLE_MAX = 8;
const MEMORY_WAIT_MS_MAX = 2_000;
/** Before a message is offered again for which there was no memory. Those behind it are delivered meanwhile. */
const NO_MEMORY_DELAY_MS = 1_000;

/** Makes the response from what a receive has taken. Messages that the client cannot get now are given back. */
export async function deliver(receive: Receive, batch: readonly Taken[]): Promise<ReceiveResponse> {
  const parts: ReceiveResponse[] = [];
  let reserved = 0;
  for (const taken of batch) {
    const earlier = reserved;
    const memory: Receive['memory'] = {
      resize: (bytes) => receive.memory.resize((reserved = earlier + bytes)),
      resizeWithin: (bytes, ms) => receive.memory.resizeWithin((reserved = earlier + bytes), ms),
    };
    try {
      parts.push(await deliverFrom({ ...receive, memory }, taken));
    } catch (error) {
      // The messages of this source have been given back.
      if (batch.length === 1 || !(error instanceof CallError)) throw error;
    }
  }
  // These last until the client has read the response, and must not keep the messages in memory.
  const giveBacks = parts.map(({ giveBack }) => giveBack);
  return {
    messages: parts.flatMap(({ messages }) => messages),
    giveBack(change) {
      for (const giveBack of giveBacks) giveBack(change);
    },
  };
}

async function deliverFrom(receive: Receive, taken: Taken): Promise<ReceiveResponse> {
  const { call, wanted, reception, cancelled, leftMs } = receive;
  const { deliveries } = call.client;
  const { source, isSuspect } = taken;
  const messages = await convert(receive, taken);
  if (messages.size === 0) return NOTHING;
  const leases = [...messages.keys()];
  const settle = reception.settle.bind(reception, source);
  const delivery = {
    source,
    leases,
    isSuspect,
    settle,
    invisibleMs: wanted.invisibleMs,
    pushed: wanted.pushed,
  };
  const giveBack = (change: LeaseChange): void => {
    deliveries.forget(source, leases);
    void settle(leases, change);
  };
  if (!(await deliveries.admit(delivery, leftMs() - EXTENDING_MS, cancelled))) {
    giveBack({ action: 'release', ms: isSuspect && !cancelled.isRaised ? SUSPECT_DELAY_MS : 0 });
    return NOTHING;
  }
  const admittedAt = call.context.clock.monotonic();
  const isFresh = !isSuspect && admittedAt - taken.leasedAt <= wanted.leaseMs * USED_SHARE_MAX;
  const stale = isFresh ? [] : await confirm(receive, delivery);
  if (stale === null) {
    giveBack({ action: 'release' });
    return NOTHING;
  }
  deliveries.sending(delivery, (isFresh ? taken.leasedAt : admittedAt) + wanted.leaseMs);
  deliveries.forget(source, stale);
  for (const lease of stale) messages.delete(lease);
  return { messages: [...messages.values()], giveBack };
}

/** Starts a suspect, and extends leases that may be old. Returns those that have ended; null if any of them may have. */
async function confirm(
  { call, wanted, leftMs }: Receive,
  { leases, isSuspect, settle }: Delivery,
): Promise<Lease[] | null> {
  const { clock } = call.context;
  const askedAt = clock.monotonic();
  const ms = Math.max(wanted.leaseMs, EXTENSION_MS_MIN);
  const results = await within(
    clock,
    Math.max(leftMs(), EXTENDING_MS),
    settle(leases, { action: isSuspect ? 'start' : 'extend', ms }),
  );
  if (!results || clock.monotonic() - askedAt >= ms) return null;
  return leases.filter((_, i) => results[i] === 'stale');
}

/** The keys do not keep the messages in memory. @throws CallError if there is no memory for any message */
async function convert(receive: Receive, { source, messages }: Taken): Promise<Map<Lease, DeliveredMessage>> {
  const { call, wanted, reception, cancelled, leftMs, memory } = receive;
  const { clock, logger } = call.context;
  const converted = new Map<Lease, DeliveredMessage>();
  const storedBytes = messages.reduce(
    (sum, { record }) => sum + record.body.length + record.properties.length,
    0,
  );
  // A lease that ends during the wait would cost an attempt.
  const waitEnd =
    clock.monotonic() + Math.min(MEMORY_WAIT_MS_MAX, wanted.leaseMs / 2, leftMs() - EXTENDING_MS);
  const mayWait = memory.resize(storedBytes);
  let bytes = 0;
  const reserve = (bodyBytes: number): Promise<boolean> => {
    const plainBytes = bytes + bodyBytes;
    const waits = mayWait && converted.size === 0 && !cancelled.isRaised;
    // The plain messages are in memory together with the stored ones, and later with the encoded ones.
    return memory.resizeWithin(
      plainBytes + Math.max(plainBytes, storedBytes),
      waits ? waitEnd - clock.monotonic() : 0,
    );
  };
  for (const [i, received] of messages.entries()) {
    const { record, queueId, queueOffset } = received;
    // Decompression may take milliseconds.
    if (i > 0 && isCompressed(record)) await nextTurn(clock);
    bytes += record.properties.length * PROPERTY_GROWTH;
    const isFull = bytes > DELIVERED_BYTES_MAX || i - converted.size >= UNDELIVERABLE_MAX;
    const result = isFull ? null : await messageFor(receive, source, received, reserve);
    if (result === null) {
      const lacksMemory = !isFull && converted.size === 0;
      const ms = lacksMemory ? NO_MEMORY_DELAY_MS : 0;
      const rest = messages.slice(i).map((one, at) => ({ ...leaseOf(one), ms: at === 0 ? ms : 0 }));
      void reception.settle(source, rest, { action: 'release' });
      if (lacksMemory) throw noMemoryFor('the next message');
      break;
    }
    if ('action' in result) {
      logger.warn(result.error, { group: source, topic: record.topic, queueId, queueOffset });
      void reception.settle(source, [leaseOf(received)], result);
    } else {
      bytes += result.body.length;
      converted.set(leaseOf(received), result);
    }
  }
  return converted;
}

/** Without the message, which would stay in memory. */
function leaseOf({ queueId, queueOffset, lease }: Lease): Lease {
  return { queueId, queueOffset, lease };
}

/** The message as the client gets it, or what becomes of it if the client cannot. Null if there is no memory for it now. */
async function messageFor(
  { call, wanted }: Receive,
  source: string,
  received: ReceivedMessage,
  reserve: (bodyBytes: number) => Promise<boolean>,
): Promise<DeliveredMessage | (LeaseChange & { readonly error: string }) | null> {
  const { pushed, invisibleMs } = wanted;
  const { topic } = wanted.subscription;
  const { language } = call.client;
  let message: DeliveredMessage;
  try {
    const body = await plainBodyOf(received.record, reserve, call.context.clock);
    if (body === null) return null;
    message = deliveredMessageOf(received.record, topic, body);
  } catch (cause) {
    return { action: 'retry', error: `the gateway cannot decompress the body: ${messageOf(cause)}` };
  }
  message.systemProperties.receiptHandle = receiptHandleOf(source, pushed !== null, received);
  message.systemProperties.deliveryAttempt = received.attempt;
  message.systemProperties.invisibleDuration = timeOf(invisibleMs);
  if (message.body.length < GRPC_MESSAGE_BYTES_MAX / 2 || !LIMITED_LANGUAGES.has(language)) return message;
  const bytes = messaging.ReceiveMessageResponse.encode({ message }).finish().length;
  if (bytes <= GRPC_MESSAGE_BYTES_MAX) return message;
  return {
    // A group that reads its own dead letters would copy this one without a pause.
    action: topic.startsWith(DLQ_TOPIC_PREFIX) ? 'retry' : 'dead-letter',
    error: `the message has ${bytes} bytes, and the gRPC SDK for ${language} accepts ${GRPC_MESSAGE_BYTES_MAX}`,
  };
}
