import test from 'ava';
import { recallByKey, type RecallPorts } from '../src/producer/recall-by-key.ts';

/** @param answers the outcome and the store time at each broker group, in the order of the route */
function recall(...answers: readonly (readonly [outcome: string, storedAt: number])[]): Promise<string> {
  const queues = answers.map((_, at) => ({ topic: 'T', brokerName: String(at), queueId: 0 }));
  const route = { publishQueues: queues, subscribeQueues: queues };
  const request = (brokerName: string): Promise<unknown> => {
    const [outcome, storedAt] = answers[Number(brokerName)] ?? [];
    return Promise.resolve({ code: 0, remark: null, extFields: { outcome, storedAt: String(storedAt) } });
  };
  const routes = { lookUp: () => Promise.resolve({ route, absent: new Map() }) };
  const ports = { routes, requests: { request } } as unknown as RecallPorts;
  return recallByKey(ports, { topic: 'T', deduplicationKey: 'k' });
}

test('of several broker groups, the one with the newest message gives the outcome', async (t) => {
  t.is(await recall(['recalled', 1], ['delivered', 2]), 'delivered');
  t.is(await recall(['delivered', 1], ['not-found', 0], ['recalled', 2]), 'recalled');
  t.is(await recall(['delivered', 2], ['recalled', 1], ['moved', 3]), 'delivered');
  t.is(await recall(['not-found', 0], ['not-found', 0]), 'not-found');
});
