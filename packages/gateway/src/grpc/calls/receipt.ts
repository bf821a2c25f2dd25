import {
  decodeLeaseHandle,
  decodeSettleResults,
  encodeLeaseHandle,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  type Lease,
  type LeaseHandle,
  type Settlement,
  type SettleResult,
} from '@ledgermq/protocol';
import type { Call } from '../call.ts';

/** What a receipt handle says. The gateway keeps nothing, so any gateway can take it. */
export interface Receipt extends LeaseHandle {
  /** It is of a push consumer. */
  readonly isRenewed: boolean;
}

export function receiptHandleOf(brokerName: string, isRenewed: boolean, lease: Lease): string {
  return `${isRenewed ? 'P' : 'S'}${encodeLeaseHandle(brokerName, lease)}`;
}

/** Null for a text that `receiptHandleOf` has not written. */
export function receiptOf(handle: string): Receipt | null {
  const lease = /^[PS]/.test(handle) ? decodeLeaseHandle(handle.slice(1)) : null;
  return lease && { ...lease, isRenewed: handle[0] === 'P' };
}

/** @throws CallError */
export async function settle(
  call: Call,
  { group, topic }: { readonly group: string; readonly topic: string },
  brokerName: string,
  settlements: readonly Settlement[],
  maxReconsumeTimes: number | null = null,
): Promise<SettleResult[]> {
  const header = { consumerGroup: group, topic, maxReconsumeTimes };
  const { body } = await call.require(
    brokerName,
    RequestCode.LEDGERMQ_SETTLE_LEASES,
    encodeSettleHeader(header),
    encodeSettlements(settlements),
  );
  return decodeSettleResults(body, settlements.length);
}
