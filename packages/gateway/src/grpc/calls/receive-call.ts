import { ProtocolError, sqlSubscription, tagSubscription } from '@ledgermq/protocol';
import type { SubscriptionData } from '@ledgermq/protocol';
import { RECEIVED_AT_ONCE_MAX, type ReceivedMessage } from '@ledgermq/protocol/internal';
import { messageOf } from '@ledgermq/settings/internal';
import type { Call } from '../call.ts';
import { deliveredMessageOf, isCompressed } from '../messages/delivered-message.ts';
import { groupOf, messaging, msOf, timeOf, topicOf } from '../fields.ts';
import { receiptHandleOf } from './receipt.ts';
import { Reception, type Taken, type Wanted } from './reception.ts';
import { missing } from '../routes.ts';
import { invisibleMsOf } from './settle-calls.ts';
import { CallError, Code } from '../status.ts';
import { sleep, within, type Signal } from '../waiting.ts';

export interface Delivery {
  readonly messages: readonly messaging.Message.$Properties[];
  /** To be called if they do not reach the client. The attempt does not count. Never rejects. */
  readonly release: () => Promise<void>;
}

/** As in RocketMQ, the messages of a push consumer that lives are given up after this time. */
const RENEWED_MS = 3 * 3_600_000;
export const WAIT_MS = 20_000;
/** Brokers hold a request no longer. */
const WAIT_MS_MAX = 25_000;
/** The SDKs allow 3 s more than the time to wait. */
const GRACE_MS = 2_000;
const RESPONSE_MS = 500;
/** Before a response that the client would ask for again at once. */
const PAUSE_MS = 1_000;
/** Decompressed bodies of one response. The first message may exceed it. */
const DELIVERED_BYTES_MAX = 8 * 1024 * 1024;
const EXPRESSION_CHARS_MAX = 16_384;
const DELIVERIES_MAX = 4_096;
const NOTHING: Delivery = { messages: [], release: () => Promise.resolve() };

/** @throws CallError */
export function subscriptionOf(
  topic: string,
  filter: messaging.Filter.$Properties | null | undefined,
  nowMs: number,
): SubscriptionData {
  const expression = filter?.expression ?? '';
  if (expression.length > EXPRESSION_CHARS_MAX)
    throw new CallError(
      Code.ILLEGAL_FILTER_EXPRESSION,
      `a filter may have ${EXPRESSION_CHARS_MAX} characters`,
    );
  if (filter?.type === messaging.FilterType.SQL) return sqlSubscription(topic, expression, nowMs);
  try {
    return tagSubscription(topic, expression, nowMs);
  } catch (error) {
    throw error instanceof ProtocolError
      ? new CallError(Code.ILLEGAL_FILTER_EXPRESSION, error.message)
      : error;
  }
}

/** @param ended ends the wait, and is raised by the end of it @throws CallError */
export async function receiveMessage(
  call: Call,
  request: messaging.ReceiveMessageRequest,
  ended: Signal,
): Promise<Delivery> {
  const { client, context } = call;
  const { clock } = context;
  const wanted = wantedBy(request, clock.now());
  const { topic } = wanted.subscription;
  const named = request.messageQueue?.broker?.name ?? '';
  const timeMs = Math.max(0, Math.min(call.timeoutMs, 2 * WAIT_MS_MAX) - RESPONSE_MS);
  const waitMs = Math.max(
    0,
    Math.min(msOf(request.longPollingTimeout) ?? WAIT_MS, WAIT_MS_MAX, timeMs - RESPONSE_MS),
  );
  const startedAt = clock.monotonic();
  const leftOf = (ms: number): number => Math.max(0, startedAt + ms - clock.monotonic());
  if (client.joins(wanted.group)) void client.announce(call.signature);

  // A push consumer repeats an attempt id if it has not got the response. Its messages would stay hidden while it lives.
  const key = `${topic} ${named}`;
  const previous = client.deliveries.get(key);
  client.deliveries.delete(key);
  if (previous !== undefined && previous.attemptId === request.attemptId) void previous.release();

  const sources = await within(clock, timeMs, sourcesOf(call, wanted, named));
  const reception = new Reception(call, wanted, ended);
  const graceMs = Math.min(GRACE_MS, leftOf(timeMs) - leftOf(waitMs));
  let taken: Taken | null;
  try {
    taken = await reception.run(sources ?? [], leftOf(waitMs), graceMs);
  } catch (error) {
    // Push consumers ask again 20 ms after this status.
    if (error instanceof CallError && error.status.code === Code.TOO_MANY_REQUESTS) await pause();
    throw error;
  }
  if (client.subscribes(wanted.subscription)) void client.announce(call.signature);
  if (taken === null) {
    // There was no source to wait at.
    await pause();
    return NOTHING;
  }
  const delivery = await deliveryOf(call, reception, wanted, taken);
  const { attemptId } = request;
  if (
    wanted.isRenewed &&
    attemptId !== '' &&
    attemptId.length <= 128 &&
    client.deliveries.size < DELIVERIES_MAX
  )
    client.deliveries.set(key, { attemptId, release: delivery.release });
  return delivery;

  function pause(): Promise<unknown> {
    const ms = Math.min(leftOf(PAUSE_MS), leftOf(waitMs));
    return ms === 0 ? Promise.resolve() : sleep(clock, ms);
  }
}

function wantedBy(request: messaging.ReceiveMessageRequest, nowMs: number): Wanted {
  const { batchSize, autoRenew } = request;
  if (batchSize < 1) throw new CallError(Code.BAD_REQUEST, 'the batch size must be at least 1');
  return {
    group: groupOf(request.group),
    subscription: subscriptionOf(topicOf(request.messageQueue?.topic), request.filterExpression, nowMs),
    count: Math.min(batchSize, RECEIVED_AT_ONCE_MAX),
    invisibleMs: autoRenew ? RENEWED_MS : invisibleMsOf(request.invisibleDuration, 1),
    isRenewed: autoRenew,
  };
}

/**
 * A push consumer has a receive for each broker group. A simple consumer has one at a time, which must not wait at one group while
 * another has messages. It names the groups in turn, and the named one is asked first.
 */
async function sourcesOf(call: Call, { subscription, isRenewed }: Wanted, named: string): Promise<string[]> {
  const { routes } = call.context;
  const route = await routes.recent(call, subscription.topic);
  if (route.stored.length === 0) {
    routes.doubt(route.topic);
    if (route.creatable.length === 0) throw missing(route);
  } else if (route.stored.every(({ readQueues }) => readQueues === 0)) {
    throw new CallError(Code.FORBIDDEN, `topic ${route.topic} is not readable`);
  }
  const all = route.stored.flatMap(({ brokerName, readQueues }) => (readQueues > 0 ? brokerName : []));
  const own = all.filter((name) => name === named);
  return isRenewed ? own : [...own, ...all.filter((name) => name !== named)];
}

async function deliveryOf(call: Call, reception: Reception, wanted: Wanted, taken: Taken): Promise<Delivery> {
  const { clock, logger } = call.context;
  const { source } = taken;
  const messages: messaging.Message.$Properties[] = [];
  const delivered: ReceivedMessage[] = [];
  const invisibleDuration = timeOf(wanted.invisibleMs);
  let bytes = 0;
  for (const [i, received] of taken.messages.entries()) {
    if (bytes > DELIVERED_BYTES_MAX) {
      void reception.giveBack({ source, messages: taken.messages.slice(i) });
      break;
    }
    const { record } = received;
    // Decompression may take milliseconds.
    if (i > 0 && isCompressed(record)) await new Promise<void>((resolve) => clock.immediate(resolve));
    try {
      const message = deliveredMessageOf(record, wanted.subscription.topic);
      message.systemProperties.receiptHandle = receiptHandleOf(source, wanted.isRenewed, received);
      message.systemProperties.deliveryAttempt = received.attempt;
      message.systemProperties.invisibleDuration = invisibleDuration;
      bytes += message.body.length;
      messages.push(message);
      delivered.push(received);
    } catch (cause) {
      const error = `the gateway cannot decompress the body: ${messageOf(cause)}`;
      const { topic, queueId, queueOffset } = record;
      logger.warn(error, { group: source, topic, queueId, queueOffset });
      void reception.giveBack({ source, messages: [received] }, { action: 'retry', error });
    }
  }
  return { messages, release: releaseOf(reception, source, delivered) };
}

/** The function keeps the leases only, and not the messages. */
function releaseOf(
  reception: Reception,
  source: string,
  delivered: readonly ReceivedMessage[],
): Delivery['release'] {
  const messages = delivered.map(({ queueId, queueOffset, lease }) => ({ queueId, queueOffset, lease }));
  return () => reception.giveBack({ source, messages });
}
