import { Buffer } from 'node:buffer';
import { sleep, within } from '@ledgermq/platform';
import {
  DLQ_TOPIC_PREFIX,
  ProtocolError,
  RECEIVED_AT_ONCE_MAX,
  sqlSubscription,
  TAG_EXPRESSION_LENGTH_MAX,
  tagSubscription,
  type Reservation,
  type SubscriptionData,
} from '@ledgermq/protocol';
import type { Call, OpenCall } from '../call.ts';
import { FIRST_LEASE_MS } from '../deliveries.ts';
import { groupOf, messaging, msOf, topicOf } from '../fields.ts';
import { deliver, NOTHING, type ReceiveResponse } from './delivery.ts';
import { Reception, type Taken, type Wanted } from './reception.ts';
import { missing } from '../routes.ts';
import { invisibleMsOf } from './settle-calls.ts';
import { CallError, Code } from '../status.ts';
import { Signal } from '../signal.ts';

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
const SQL_CHARS_MAX = 16_384;
/** A tag expression must fit into the header of a request to a broker, where a control character takes six bytes. */
const EXPRESSION_BYTES_MAX = 200_000;
/** A longer attempt id is not remembered. */
const ID_CHARS_MAX = 255;

/** @throws CallError */
export function subscriptionOf(
  topic: string,
  filter: messaging.Filter.$Properties | null | undefined,
  nowMs: number,
): SubscriptionData {
  const expression = filter?.expression ?? '';
  const isSql = filter?.type === messaging.FilterType.SQL;
  const charsMax = isSql ? SQL_CHARS_MAX : TAG_EXPRESSION_LENGTH_MAX;
  const fits =
    expression.length <= SQL_CHARS_MAX ||
    Buffer.byteLength(JSON.stringify(expression)) <= EXPRESSION_BYTES_MAX;
  if (expression.length > charsMax || !fits)
    throw new CallError(Code.ILLEGAL_FILTER_EXPRESSION, `a filter may have ${charsMax} characters`);
  if (isSql) return sqlSubscription(topic, expression, nowMs);
  try {
    return tagSubscription(topic, expression, nowMs);
  } catch (error) {
    throw error instanceof ProtocolError
      ? new CallError(Code.ILLEGAL_FILTER_EXPRESSION, error.message)
      : error;
  }
}

/** @param cancelled ends the wait @throws CallError */
export async function receiveMessage(
  open: OpenCall,
  request: messaging.ReceiveMessageRequest,
  cancelled: Signal,
  memory: Reservation,
): Promise<ReceiveResponse> {
  const { call } = open;
  const { client, context } = call;
  const { clock } = context;
  const wanted = wantedBy(open, request);
  const named = request.messageQueue?.broker?.name ?? '';
  const timeMs = Math.max(0, Math.min(call.timeoutMs, 2 * WAIT_MS_MAX) - RESPONSE_MS);
  const waitMs = Math.max(
    0,
    Math.min(msOf(request.longPollingTimeout) ?? WAIT_MS, WAIT_MS_MAX, timeMs - RESPONSE_MS),
  );
  const startedAt = clock.monotonic();
  const leftOf = (ms: number): number => Math.max(0, startedAt + ms - clock.monotonic());
  if (await call.join(wanted.group)) void client.announce(call.signature);
  if (wanted.pushed !== null) client.deliveries.receiving(wanted.pushed);
  const ended = new Signal();
  void cancelled.raised.then(ended.raise.bind(ended));

  const sources = await within(clock, timeMs, sourcesOf(call, wanted, named));
  const reception = new Reception(call, wanted, ended);
  const graceMs = Math.min(GRACE_MS, leftOf(timeMs) - leftOf(waitMs));
  let taken: Taken[];
  try {
    taken = await reception.run(sources ?? [], leftOf(waitMs), graceMs);
  } catch (error) {
    // Push consumers ask again 20 ms after this status.
    if (error instanceof CallError && error.status.code === Code.TOO_MANY_REQUESTS) await pause();
    throw error;
  }
  if (client.memberships.subscribes(wanted.group, wanted.subscription)) void client.announce(call.signature);
  if (taken.length === 0) {
    // There was no source to wait at.
    await pause();
    return NOTHING;
  }
  const leftMs = (): number => leftOf(Math.min(timeMs, waitMs + GRACE_MS));
  return deliver({ call, wanted, reception, cancelled, leftMs, memory }, taken);

  function pause(): Promise<unknown> {
    const ms = Math.min(leftOf(PAUSE_MS), leftOf(waitMs));
    return ms === 0 ? Promise.resolve() : sleep(clock, ms);
  }
}

function wantedBy({ call, connection }: OpenCall, request: messaging.ReceiveMessageRequest): Wanted {
  const { batchSize, autoRenew } = request;
  if (batchSize < 1) throw new CallError(Code.BAD_REQUEST, 'the batch size must be at least 1');
  const [group, topic] = [groupOf(request.group), topicOf(request.messageQueue?.topic)];
  const assignment = `${group} ${topic} ${request.messageQueue?.broker?.name ?? ''}`;
  const attemptId = request.attemptId.length > ID_CHARS_MAX ? '' : request.attemptId;
  const invisibleMs = autoRenew ? RENEWED_MS : invisibleMsOf(request.invisibleDuration, 1);
  return {
    group,
    subscription: subscriptionOf(topic, request.filterExpression, call.context.clock.now()),
    count: Math.min(batchSize, RECEIVED_AT_ONCE_MAX),
    invisibleMs,
    leaseMs: autoRenew ? FIRST_LEASE_MS : invisibleMs,
    pushed: autoRenew ? { assignment, attemptId, connection } : null,
  };
}

/**
 * A push consumer has a receive for each broker group. A simple consumer has one at a time, which must not wait at one group while
 * another has messages. It names the groups in turn, and the named one is asked first.
 */
async function sourcesOf(call: Call, { subscription, pushed }: Wanted, named: string): Promise<string[]> {
  const { routes } = call.context;
  const recent = await routes.recent(call, subscription.topic);
  // The topic may just have been created through another gateway.
  const route = recent.stored.length > 0 ? recent : await routes.ask(call, subscription.topic);
  if (route.stored.length === 0) {
    if (route.creatable.length === 0 && !route.topic.startsWith(DLQ_TOPIC_PREFIX)) throw missing(route);
  } else if (route.stored.every(({ readQueues }) => readQueues === 0)) {
    throw new CallError(Code.FORBIDDEN, `topic ${route.topic} is not readable`);
  }
  const all = route.stored.flatMap(({ brokerName, readQueues }) => (readQueues > 0 ? brokerName : []));
  const own = all.filter((name) => name === named);
  return pushed !== null ? own : [...own, ...all.filter((name) => name !== named)];
}
