import { sleep } from '@ledgermq/platform';
import {
  decodeReceivedMessages,
  decodeReceiveResult,
  decodeSettleResults,
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  ResponseCode,
  type Lease,
  type ReceivedMessage,
  type ReceiveHeader,
  type Settlement,
  type SettleResult,
} from '@ledgermq/protocol';
import { MQBrokerException } from '../../errors.ts';
import { mustRepeat, pauseMs, throughOutage, whileReachable } from '../../network/retry-policy.ts';
import { refusalOf } from '../../leases/lease-answers.ts';
import { ELECTION_MS, type Cluster, type RequestOptions } from '../cluster.ts';
import { NoResponseError, refusalBy } from '../errors.ts';

// Leases for callers that keep no state between their requests, and so are no members of a group.

/** A topic in one broker group, as a consumer group reads it. */
export interface LeasedTopic {
  readonly brokerName: string;
  readonly group: string;
  readonly topic: string;
}

export interface Wanted {
  readonly count: number;
  readonly maxBytes: number;
  readonly leaseMs: number;
  /** `*`, or tags separated by `||`. */
  readonly tags: string;
  readonly start: 'first' | 'last';
  /** Gets `ReceiveResult.rateWaitMs`, and the number of messages. */
  readonly onRate?: (rateWaitMs: number | undefined, count: number) => void;
  /** False once the messages would only be given back. A repetition then takes as few new ones as it can. */
  readonly isAwaited?: () => boolean;
}

/** For a broker group of which no replica can be reached. */
const PATIENCE_MS = 5_000;
/** For requests without which messages could stay hidden that nobody has. Callers need not wait for their end. */
const INSISTENCE_MS = 300_000;
/** About 20 s. A limit for leases, which has the same response code as overload, may last for good. */
const BUSY_RESPONSES_MAX = 40;

/**
 * Takes the messages that are there now. A copy of the request that is still on its way, as in a paused gateway, could take messages
 * that nobody reads. So the request is repeated with a higher number, which gets those messages or voids that copy.
 * No failure proves that nothing was taken, because gateways and replicas repeat requests too.
 */
export async function receiveFrom(
  cluster: Cluster,
  { brokerName, group, topic }: LeasedTopic,
  { count, maxBytes, leaseMs, tags, start, onRate, isAwaited = () => true }: Wanted,
): Promise<ReceivedMessage[]> {
  const random = (): string => cluster.ports.random.nextInt(2 ** 30).toString(36);
  const header: ReceiveHeader = {
    ...{
      consumerGroup: group,
      topic,
      queueId: null,
      expressionType: 'TAG',
      expression: tags,
      count,
      maxBytes,
    },
    ...{ invisibleMs: leaseMs, owner: null, waitMs: 0, order: 'none', start, maxReconsumeTimes: null },
    attemptId: random() + random() + random(),
  };
  const { clock } = cluster.ports;
  const deadline = clock.monotonic() + INSISTENCE_MS;
  let copies = 0;
  let busyResponses = 0;
  const onSend = (): void => void (copies += 1);
  const isFinal = (): boolean => count === 0 || copies === 0 || clock.monotonic() >= deadline;
  const mayPass = (error: unknown): boolean => {
    if (!(error instanceof MQBrokerException)) return error instanceof NoResponseError;
    if (error.responseCode !== ResponseCode.SYSTEM_BUSY) return error.outcome === 'unknown';
    return copies > 1 && (busyResponses += 1) < BUSY_RESPONSES_MAX;
  };
  for (let repetition = 0; ; repetition += 1) {
    const before = copies;
    const fields = encodeReceiveHeader({ ...header, repetition, count: isAwaited() ? count : 1 });
    try {
      const response = await ask(cluster, brokerName, RequestCode.LEDGERMQ_RECEIVE_MESSAGES, fields, {
        onSend,
      });
      const messages = decodeReceivedMessages(response);
      onRate?.(decodeReceiveResult(response.extFields).rateWaitMs, messages.length);
      if (messages.length > 0 || copies - before <= 1 || isFinal()) return messages;
    } catch (error) {
      if (isFinal() || !mayPass(error)) throw error;
      await sleep(clock, pauseMs(repetition));
    }
  }
}

/** Gives back messages that nobody has received. Never rejects: after a failure they are delivered when their leases end. */
export async function releaseAt(
  cluster: Cluster,
  source: LeasedTopic,
  leases: readonly Lease[],
  firstDelayMs: number = 0,
): Promise<void> {
  if (leases.length === 0) return;
  const settlements = leases.map(({ queueId, queueOffset, lease }, at): Settlement => {
    return { queueId, queueOffset, lease, action: 'release', ms: at === 0 ? firstDelayMs : 0 };
  });
  const limits = { retry: throughOutage(INSISTENCE_MS, INSISTENCE_MS) };
  await settleAt(cluster, source, settlements, limits).catch(() => undefined);
}

/** With `throttleMs` it also pauses the group in the topic; see `SettleHeader.throttleMs`. */
export async function settleAt(
  cluster: Cluster,
  { brokerName, group, topic, throttleMs }: LeasedTopic & { readonly throttleMs?: number | undefined },
  settlements: readonly Settlement[],
  limits: RequestOptions = { retry: whileReachable(ELECTION_MS, ELECTION_MS) },
): Promise<SettleResult[]> {
  const header = encodeSettleHeader({ consumerGroup: group, topic, maxReconsumeTimes: null, throttleMs });
  const options = { ...limits, body: encodeSettlements(settlements) };
  const { body } = await ask(cluster, brokerName, RequestCode.LEDGERMQ_SETTLE_LEASES, header, options);
  return decodeSettleResults(body, settlements.length);
}

/** Both requests may be repeated. */
async function ask(
  cluster: Cluster,
  brokerName: string,
  code: number,
  header: Record<string, string>,
  options: RequestOptions = {},
): ReturnType<Cluster['askBroker']> {
  const response = await cluster.askBroker(brokerName, code, header, {
    hedged: true,
    retryMs: PATIENCE_MS,
    ...options,
  });
  if (response.code === ResponseCode.SUCCESS) return response;
  throw (mustRepeat(response) ? refusalBy : refusalOf)(brokerName, response);
}
