import test from 'ava';
import type { NotDone } from '../../../src/service/common/refusal.ts';
import type { Received, ReceiveRequest } from '../../../src/service/leases/lease-requests.ts';
import { bodiesOf, LeaseCluster, numbered, RECEIVE } from './lease-cluster.ts';

type Results = readonly (Received | NotDone)[];

const tag = (text: string): Partial<ReceiveRequest> => ({ expression: { type: 'TAG', text } });

function stateOf([result]: Results): string {
  if (result?.type !== 'received') return result?.type ?? 'waits';
  return result.available === true ? 'available' : bodiesOf(result.messages).join();
}

/** Lets the master commit several entries in sequence. */
async function rounds({ cluster }: LeaseCluster): Promise<void> {
  for (let i = 0; i < 100; i += 1) await cluster.pass(2);
}

async function wait(
  leases: LeaseCluster,
  clientId: string,
  change: Partial<ReceiveRequest> = {},
): Promise<Results> {
  const results = await leases.begin({ clientId, holdMs: 20_000, countMax: 1, ...change });
  await rounds(leases);
  return results;
}

async function onStandby(
  leases: LeaseCluster,
  clientId: string,
  change: Partial<ReceiveRequest> = {},
): Promise<Results> {
  const results = await wait(leases, clientId, change);
  (await leases.master()).leases.setStandby('g', clientId, true);
  return results;
}

async function statesAfter(
  leases: LeaseCluster,
  bodies: string[],
  receives: Results[],
  tags?: string,
): Promise<string[]> {
  await leases.send(bodies, tags === undefined ? {} : { properties: { TAGS: tags } });
  await rounds(leases);
  return receives.map(stateOf);
}

test('a receive on standby hears only of a message that no other receive gets, and leases nothing', async (t) => {
  const leases = await LeaseCluster.start();
  const receives = [await onStandby(leases, 'busy'), await wait(leases, 'free')];
  t.deepEqual(await statesAfter(leases, ['a'], receives), ['waits', 'a']);
  t.deepEqual(await statesAfter(leases, ['b'], receives), ['available', 'a']);
  t.is(stateOf(await wait(leases, 'busy')), 'b');
});

test('a receive leases again when its standby has ended', async (t) => {
  const leases = await LeaseCluster.start();
  const receives = [await onStandby(leases, 'busy'), await onStandby(leases, 'free')];
  (await leases.master()).leases.setStandby('g', 'free', false);
  t.deepEqual(await statesAfter(leases, ['a'], receives), ['waits', 'a']);
});

test('a receive can arrive on standby', async (t) => {
  const leases = await LeaseCluster.start();
  const receives = [await wait(leases, 'busy', { standby: true }), await wait(leases, 'free')];
  t.deepEqual(await statesAfter(leases, ['a'], receives), ['waits', 'a']);
  t.is(stateOf(await wait(leases, 'busy', { standby: true })), 'waits');
  t.deepEqual(await statesAfter(leases, ['b'], [await wait(leases, 'other', { standby: true })]), [
    'available',
  ]);
});

test('after its standby a receive waits behind those of members that were free', async (t) => {
  const leases = await LeaseCluster.start();
  const receives = [await onStandby(leases, 'busy'), await wait(leases, 'free')];
  (await leases.master()).leases.setStandby('g', 'busy', false);
  t.deepEqual(await statesAfter(leases, ['a'], receives), ['waits', 'a']);
});

test('a receive on standby hears of a backlog although every round serves another receive', async (t) => {
  const leases = await LeaseCluster.start();
  const busy = await onStandby(leases, 'busy');
  await wait(leases, 'free');
  await leases.send(numbered(20));
  const { leases: service } = await leases.master();
  let received = 0;
  const takeNext = (): void =>
    service.receive({ ...RECEIVE, countMax: 1 }, leases.caller(), () => (received += 1) < 20 && takeNext());
  takeNext();
  await leases.cluster.until('some are taken', () => received >= 5);
  t.is(stateOf(busy), 'available');
});

test('each receive on standby hears of the messages of its own filter', async (t) => {
  const leases = await LeaseCluster.start();
  const receives = [await onStandby(leases, 'old', tag('a')), await onStandby(leases, 'new', tag('b'))];
  t.is((await statesAfter(leases, ['b'], receives, 'b'))[1], 'available');
});

test('a receive on standby does not hear of a message whose key is busy', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['k:1', 'k:2']);
  t.deepEqual(await leases.bodies({ order: 'key' }), ['k:1']);
  const receives = [await onStandby(leases, 'busy', { order: 'key' })];
  await leases.cluster.pass(1_500);
  t.deepEqual(receives.map(stateOf), ['waits']);
  t.deepEqual(await statesAfter(leases, ['other:1'], receives), ['available']);
});
