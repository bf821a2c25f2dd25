import { INVISIBLE_MS_MAX, SETTLED_AT_ONCE_MAX, type Settlement } from '@ledgermq/protocol';
import { acknowledge } from './acknowledgements.ts';
import type { Call } from '../call.ts';
import { groupOf, msOf, topicOf, type messaging } from '../fields.ts';
import { receiptOf, settle, type Receipt } from './receipt.ts';
import { CallError, Code, commonStatus, OK, type Status } from '../status.ts';

const STALE: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: 'the receipt handle is not valid any more: the message may have been delivered again',
};
const FOREIGN: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: 'the receipt handle is not one of this cluster',
};

export async function ackMessage(
  call: Call,
  request: messaging.AckMessageRequest,
): Promise<messaging.AckMessageResponse.$Properties> {
  const names = { group: groupOf(request.group), topic: topicOf(request.topic) };
  if (request.entries.length === 0 || request.entries.length > SETTLED_AT_ONCE_MAX)
    throw new CallError(Code.BAD_REQUEST, `a request must have 1 to ${SETTLED_AT_ONCE_MAX} entries`);
  const entries = request.entries.map(({ messageId = null, receiptHandle = null }) => ({
    messageId,
    receiptHandle,
    status: FOREIGN,
  }));
  const served = entries.flatMap((entry) => {
    const receipt = servedReceiptOf(call, entry.receiptHandle ?? '');
    return receipt === null ? [] : [{ entry, receipt }];
  });
  const byBroker = Map.groupBy(served, ({ receipt }) => receipt.brokerName);
  await Promise.all(
    Array.from(byBroker, async ([brokerName, some]) => {
      const receipts = some.map(({ receipt }) => receipt);
      for (const receipt of receipts) call.client.deliveries.settling(brokerName, receipt);
      try {
        const results = await acknowledge(call, names, brokerName, receipts);
        for (const receipt of receipts) call.client.deliveries.settled(brokerName, receipt);
        for (const [i, { entry }] of some.entries()) entry.status = results[i] === 'stale' ? STALE : OK;
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        for (const { entry } of some) entry.status = finalIfGone(error.status);
      }
    }),
  );
  return { status: commonStatus(entries), entries };
}

/** The response always has the handle, which stays the same: SDKs take it over even if the call fails. */
export async function changeInvisibleDuration(
  call: Call,
  request: messaging.ChangeInvisibleDurationRequest,
): Promise<messaging.ChangeInvisibleDurationResponse.$Properties> {
  const { receiptHandle, suspend } = request;
  const status = await settleOne(call, request, ({ isRenewed }) => {
    // This is how a push consumer reports a failure. The broker knows the delay better: the Node SDK takes seconds for milliseconds.
    if (isRenewed && !suspend) return { action: 'retry' };
    return { action: suspend ? 'release' : 'extend', ms: invisibleMsOf(request.invisibleDuration, 0) };
  });
  return { status, receiptHandle };
}

/** The consumer has made all attempts itself, so the broker allows no further one. */
export async function forwardMessageToDeadLetterQueue(
  call: Call,
  request: messaging.ForwardMessageToDeadLetterQueueRequest,
): Promise<messaging.StatusResponse.$Properties> {
  const error = `the consumer has given up after ${request.deliveryAttempt} attempts`;
  const status = await settleOne(call, request, () => ({ action: 'retry', error }), 0);
  // The SDKs repeat this call until it succeeds, and the message group waits meanwhile.
  return { status: status.code === Code.INVALID_RECEIPT_HANDLE ? OK : status };
}

/** @throws CallError */
export function invisibleMsOf(
  duration: messaging.Time.$Properties | null | undefined,
  msMin: number,
): number {
  const ms = msOf(duration);
  if (ms !== null && ms >= msMin && ms <= INVISIBLE_MS_MAX) return ms;
  throw new CallError(Code.ILLEGAL_INVISIBLE_TIME, `the invisible time must be from ${msMin} ms to 7 days`);
}

async function settleOne(
  call: Call,
  request: messaging.ChangeInvisibleDurationRequest | messaging.ForwardMessageToDeadLetterQueueRequest,
  change: (receipt: Receipt) => Pick<Settlement, 'action' | 'ms' | 'error'>,
  retriesMax: number | null = null,
): Promise<Status> {
  try {
    const names = { group: groupOf(request.group), topic: topicOf(request.topic) };
    const receipt = servedReceiptOf(call, request.receiptHandle);
    if (receipt === null) return FOREIGN;
    const settlement = { ...receipt, ...change(receipt) };
    call.client.deliveries.settling(
      receipt.brokerName,
      receipt,
      settlement.action === 'extend' ? settlement.ms : 0,
    );
    const [result] = await settle(call, names, receipt.brokerName, [settlement], retriesMax);
    if (settlement.action !== 'extend' || settlement.ms === 0)
      call.client.deliveries.settled(receipt.brokerName, receipt);
    return result === 'stale' ? STALE : OK;
  } catch (error) {
    if (error instanceof CallError) return finalIfGone(error.status);
    throw error;
  }
}

/** Push consumers repeat a call for ever, unless they hear that its handle is invalid. */
function finalIfGone(status: Status): Status {
  const isGone = status.code === Code.TOPIC_NOT_FOUND || status.code === Code.CONSUMER_GROUP_NOT_FOUND;
  return isGone ? { code: Code.INVALID_RECEIPT_HANDLE, message: status.message } : status;
}

/** A gateway that has just started knows no group yet, and must not call a handle invalid. */
function servedReceiptOf({ context }: Call, handle: string): Receipt | null {
  const receipt = receiptOf(handle);
  const names = context.relay.brokerNames();
  return receipt !== null && (names.length === 0 || names.includes(receipt.brokerName)) ? receipt : null;
}
