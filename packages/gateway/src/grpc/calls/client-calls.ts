import type { Clock } from '@ledgermq/platform';
import {
  decodeCheckTransactionHeader,
  decodeDeliveryPolicy,
  DEFAULT_DELAY_LEVELS_MS,
  readRecord,
  RequestCode,
  ResponseCode,
  retryDelayMs,
  type DeliveryPolicy,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import { deliveredMessageOf } from '../messages/delivered-message.ts';
import { plainBodyOf } from '../messages/plain-body.ts';
import { groupOf, timeOf, topicOf, type messaging } from '../fields.ts';
import { transactionIdOf } from './producer-calls.ts';
import { subscriptionOf, WAIT_MS } from './receive-call.ts';
import { OK, statusOf } from '../status.ts';

/** A broker group that elects its master gets the request later. The client need not wait for that. */
const ANSWER_MS_MAX = 1_000;
const RECEIVE_BATCH_SIZE = 32;
const PRODUCER_BACKOFF = {
  maxAttempts: 3,
  exponentialBackoff: { initial: timeOf(10), max: timeOf(1_000), multiplier: 2 },
};
/** Versions of the Node SDK that wait as many milliseconds as a delay has seconds. */
const SECONDS_AS_MS_IN: readonly string[] = ['1.0.8'];
/** If no broker group has ever told. The brokers apply the real one. */
const DEFAULT_POLICY: DeliveryPolicy = {
  ordered: false,
  retries: 16,
  retryPolicy: { type: 'CUSTOMIZED', next: DEFAULT_DELAY_LEVELS_MS.slice(2) },
};

export async function heartbeat(
  call: Call,
  { group }: messaging.ClientRequest,
): Promise<messaging.StatusResponse.$Properties> {
  if (group?.name) await call.join(groupOf(group));
  return commonResponse(call, call.client.announce(call.signature));
}

export async function notifyClientTermination(
  call: Call,
  { group }: messaging.ClientRequest,
): Promise<messaging.StatusResponse.$Properties> {
  await call.verify();
  return commonResponse(call, call.client.leave(group?.name ? groupOf(group) : null, call.signature));
}

async function commonResponse(
  call: Call,
  responses: readonly Promise<RemotingCommand>[],
): Promise<messaging.StatusResponse.$Properties> {
  const refusal = (await call.gather(responses, ANSWER_MS_MAX)).find(
    ({ code }) => code !== ResponseCode.SUCCESS,
  );
  return { status: refusal === undefined ? OK : statusOf(refusal) };
}

/**
 * Learns a client's settings, and returns those that it must use. It gets them even if a broker refuses its group: the Go and Python
 * SDKs would wait for ever, whereas all report the refusal of a receive.
 *
 * @throws CallError for an invalid name or filter
 */
export async function exchangeSettings(
  call: Call,
  { clientType = null, publishing, subscription, userAgent }: messaging.Settings.$Properties,
): Promise<messaging.Settings.$Properties> {
  const { client, context } = call;
  const common = { clientType, metric: { on: false } };
  if (!subscription) {
    const topics = publishing?.topics ?? [];
    for (const topic of topics.map(topicOf)) client.memberships.publishes(topic);
    // The brokers must know before the first send whether another producer has this id.
    await call.gather(client.announce(call.signature), ANSWER_MS_MAX);
    const limits = { maxBodySize: context.bodyBytesMax, validateMessageType: true };
    return { ...common, backoffPolicy: PRODUCER_BACKOFF, publishing: { topics, ...limits } };
  }
  const consumerGroup = groupOf(subscription.group);
  const entries = subscription.subscriptions ?? [];
  const all = entries.map(({ topic, expression }) =>
    subscriptionOf(topicOf(topic), expression, context.clock.now()),
  );
  client.memberships.subscribesOnly(consumerGroup, all);
  void client.announce(call.signature);
  const policy = await policyOf(call, consumerGroup);
  client.toldPolicy = policy;
  return {
    ...common,
    backoffPolicy: backoffOf(policy, client.language, userAgent?.version ?? ''),
    subscription: {
      group: { name: consumerGroup },
      subscriptions: entries,
      // The broker keeps the order, with one message of a key in flight. An SDK that kept it too would work through each response in
      // sequence, and hold up the other keys while it retries one.
      fifo: false,
      receiveBatchSize: RECEIVE_BATCH_SIZE,
      longPollingTimeout: timeOf(WAIT_MS),
      // With 0, the SDK itself would refuse a lite subscription, and name the wrong reason.
      liteSubscriptionQuota: 1,
    },
  };
}

async function policyOf(call: Call, consumerGroup: string): Promise<DeliveryPolicy> {
  const asked = call.context.relay
    .brokerNames()
    .map((name) => call.request(name, RequestCode.LEDGERMQ_GET_DELIVERY_POLICY, { consumerGroup }));
  const policies = (await call.gather(asked, ANSWER_MS_MAX)).flatMap(({ code, body }) =>
    code === ResponseCode.SUCCESS ? decodeDeliveryPolicy(body) : [],
  );
  return policies.find(({ ordered }) => ordered) ?? policies[0] ?? call.client.toldPolicy ?? DEFAULT_POLICY;
}

/** The SDKs insist on a policy. They would retry by it only with `fifo`. */
function backoffOf(
  { retries, retryPolicy }: DeliveryPolicy,
  language: string,
  version: string,
): messaging.RetryPolicy.$Properties {
  const maxAttempts = Math.min(retries + 1, 0x7fffffff);
  // The Node SDK ignores a list of delays, and then makes one attempt only.
  if (retryPolicy.type === 'CUSTOMIZED' && language !== 'NODE_JS')
    return { maxAttempts, customizedBackoff: { next: retryPolicy.next.map(timeOf) } };
  const initial = retryDelayMs(retryPolicy, 0);
  const { max, multiplier } =
    retryPolicy.type === 'EXPONENTIAL' ? retryPolicy : { max: Math.max(...retryPolicy.next), multiplier: 2 };
  const isMisread = language === 'NODE_JS' && SECONDS_AS_MS_IN.includes(version);
  const told = (ms: number): messaging.Time.$Properties =>
    timeOf(isMisread ? Math.min(ms, 0x7fffffff) * 1_000 : ms);
  return { maxAttempts, exponentialBackoff: { initial: told(initial), max: told(max), multiplier } };
}

/** A CHECK_TRANSACTION_STATE as a command for the Telemetry stream. @throws Error if the message cannot be read */
export async function transactionCheckOf(
  brokerName: string,
  { extFields, body }: RemotingCommand,
  reserve: (bodyBytes: number) => Promise<boolean>,
  clock: Clock,
): Promise<messaging.TelemetryCommand.$Properties> {
  const { commitLogOffset, tranStateTableOffset } = decodeCheckTransactionHeader(extFields);
  const record = readRecord(body, 0);
  const plain = await plainBodyOf(record, reserve, clock);
  if (plain === null) throw new Error('there is no memory for its message now');
  return {
    status: OK,
    recoverOrphanedTransactionCommand: {
      message: deliveredMessageOf(record, record.topic, plain),
      transactionId: transactionIdOf(brokerName, commitLogOffset, tranStateTableOffset),
    },
  };
}
