import test from 'ava';
import { Rebalance, type RebalancePorts } from '../../src/consumer/rebalance.ts';

const QUEUE = { topic: 'Orders', brokerName: 'broker-a', queueId: 0 };

test('a queue whose lock expires while its offset is read is locked and read again', async (t) => {
  const steps: string[] = [];
  const offsets = [5, 9];
  const ownership = { lock: async () => steps.push('lock') > 0 };
  const rebalance: Rebalance = new Rebalance({
    config: {},
    clock: { now: () => 0, monotonic: () => 0 },
    routes: { peek: () => ({ subscribeQueues: [QUEUE] }) },
    subscriptions: () => [{ topic: 'Orders' }],
    assignedQueues: () => [QUEUE],
    ownershipOf: () => ownership,
    offsets: {
      async read() {
        if (offsets.length === 2) await rebalance.lost(QUEUE);
        return offsets.shift();
      },
    },
    createLoop: (queue: unknown, offset: number) => ({
      queue,
      start: () => steps.push(`pull from ${offset}`),
      routesChanged: () => undefined,
    }),
    onChange: () => undefined,
  } as unknown as RebalancePorts);
  await rebalance.trigger();
  t.false(rebalance.complete);
  await rebalance.trigger();
  t.deepEqual(steps, ['lock', 'lock', 'pull from 9']);
});
