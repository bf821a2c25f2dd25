import { SETTLED_AT_ONCE_MAX, type Settlement, type SettleResult } from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import type { GrpcClient } from '../client.ts';
import { settle, type Receipt } from './receipt.ts';

interface Batch {
  readonly settlements: Settlement[];
  readonly results: Promise<readonly SettleResult[]>;
}

const unsent = new WeakMap<GrpcClient, Map<string, Batch>>();

/**
 * The SDKs acknowledge each message with a call of its own. Those of one client in one event-loop iteration become one request, if
 * they have the same signature, so that the node still verifies each.
 *
 * @param receipts of one broker group, and not too many for one request
 * @throws CallError
 */
export async function acknowledge(
  call: Call,
  names: { readonly group: string; readonly topic: string },
  brokerName: string,
  receipts: readonly Receipt[],
): Promise<readonly SettleResult[]> {
  const batches = unsent.get(call.client) ?? new Map<string, Batch>();
  const key = [names.group, names.topic, ...Object.values(call.signature), brokerName].join('\n');
  let batch = batches.get(key);
  if (batch === undefined || batch.settlements.length + receipts.length > SETTLED_AT_ONCE_MAX) {
    const settlements: Settlement[] = [];
    const results = new Promise<readonly SettleResult[]>((resolve) => {
      call.context.clock.immediate(() => {
        batches.delete(key);
        resolve(settle(call, names, brokerName, settlements));
      });
    });
    batch = { settlements, results };
    unsent.set(call.client, batches.set(key, batch));
  }
  const from = batch.settlements.length;
  for (const { queueId, queueOffset, lease } of receipts)
    batch.settlements.push({ action: 'acknowledge', queueId, queueOffset, lease });
  return (await batch.results).slice(from, from + receipts.length);
}
