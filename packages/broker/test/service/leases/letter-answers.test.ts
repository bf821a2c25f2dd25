import { DeadLetterFailure, decodeProperties } from '@ledgermq/protocol';
import test from 'ava';
import type { LeaseAction } from '../../../src/service/leases/lease-requests.ts';
import {
  ownPropertyBytes,
  SENT_PROPERTIES_BYTES_MAX,
} from '../../../src/service/properties/rewritten-properties.ts';
import { ACK, LeaseCluster, REJECT, release } from './lease-cluster.ts';

function retry(error: string | null): LeaseAction {
  return { type: 'release', delayMs: 0, counted: true, attemptsMax: null, error };
}

async function errorsOf(leases: LeaseCluster): Promise<(string | undefined)[]> {
  const letters = await leases.letters();
  return letters.map(({ properties }) => decodeProperties(properties).get(DeadLetterFailure.ERROR));
}

test('a repeated settlement gets its first answer, also from a new master and after a restart', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.putGroup({ retryMaxTimes: 0 });
  await leases.send(['exhausted', 'rejected', 'acknowledged', 'given back', 'retried']);
  const messages = await leases.receive();
  const actions = [retry('failed'), REJECT, ACK, release(0, false), { ...retry('failed'), attemptsMax: 2 }];
  const settle = async (): Promise<string[]> => {
    const results: string[] = [];
    for (const [at, action] of actions.entries())
      results.push(...(await leases.settle(messages.slice(at, at + 1), action)));
    return results;
  };
  const first = ['dead-letter', 'dead-letter', 'done', 'done', 'done'];
  t.deepEqual(await settle(), first);
  t.deepEqual(await settle(), first);
  await leases.killMaster();
  t.deepEqual(await settle(), first);
  await leases.cleanUp();
  await leases.restartAll();
  t.deepEqual(await settle(), first);
  t.is((await leases.letters()).length, 2);
  t.deepEqual(
    (await leases.receive({ attemptsMax: 2 })).map(({ attempt }) => attempt),
    [1, 2],
  );
});

test('only the lease that has ended in the dead letter is told of it', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a']);
  const earlier = await leases.receive();
  await leases.settle(earlier, retry('failed'));
  const last = await leases.receive();
  t.deepEqual(await leases.settle([...last, ...last], REJECT), ['dead-letter', 'dead-letter']);
  t.deepEqual(await leases.settle(earlier, retry('failed')), ['done']);
  t.is((await leases.letters()).length, 1);
});

test('a dead letter says why it died, with an earlier error if the last attempt names none', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.putGroup({ retryMaxTimes: 1 });
  const timeout = 'TimeoutError: the handler did not end within 5 ms (handlerTimeout)';
  const lapse = { type: 'extend', invisibleMs: 10, starts: true } as const;
  const stories: LeaseAction[][] = [
    [retry(null), retry(null)],
    [REJECT],
    [retry('Error: first'), retry('Error: second')],
    [retry('Error: 503'), retry(timeout)],
    [retry('Error: 503'), lapse],
  ];
  for (const story of stories) {
    await leases.send(['a']);
    for (const action of story) await leases.settle(await leases.receive({ invisibleMs: 1_000 }), action);
  }
  await leases.receive({ holdMs: 3_000 });
  t.deepEqual(await errorsOf(leases), [
    'no retry was left, and its consumer asked for another delivery without giving an error',
    'its consumer rejected it without giving an error',
    'Error: second',
    `${timeout}; an earlier error: Error: 503`,
    'not acknowledged: its consumers crashed or ran out of time; an earlier error: Error: 503',
  ]);
});

test('an error that does not fit into the properties is shortened', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.putGroup({ retryMaxTimes: 0 });
  await leases.send(['a'], { properties: { large: 'x'.repeat(SENT_PROPERTIES_BYTES_MAX - 150) } });
  await leases.settle(await leases.receive(), retry('é'.repeat(400)));
  t.regex((await errorsOf(leases))[0] ?? '', /^é{10,}…$/);
  t.true(ownPropertyBytes((await leases.letters())[0]?.properties ?? '') <= SENT_PROPERTIES_BYTES_MAX);
});
