import test from 'ava';
import {
  AdminPorts,
  authorizationFor,
  changeMembership,
  readSettledState,
  redundancyLost,
} from '@ledgermq/admin';
import { FakeNode } from '../fake-node.ts';

const three = { voters: ['n1', 'n2', 'n3'], learners: [] };

test('a change that keeps the redundancy needs no question', (t) => {
  t.is(redundancyLost(three, three), null);
  t.is(redundancyLost(three, { voters: ['n1', 'n2', 'n4'], learners: [] }), null);
  t.is(redundancyLost(three, { voters: ['n1', 'n2', 'n3', 'n4', 'n5'], learners: [] }), null);
  t.is(redundancyLost(three, { voters: ['n1', 'n2', 'n3'], learners: ['n4'] }), null);
});

test('the question says what is lost', (t) => {
  t.regex(redundancyLost(three, { voters: ['n1', 'n2'], learners: ['n3'] }) ?? '', /no node may fail/);
  const five = { voters: ['n1', 'n2', 'n3', 'n4', 'n5'], learners: [] };
  t.regex(redundancyLost(five, three) ?? '', /only 1 may fail/);
  const four = { voters: ['n1', 'n2', 'n3', 'n4'], learners: [] };
  t.regex(redundancyLost(four, three) ?? '', /3 copies .* not 4/);
});

test('the token comes first, and a secret key never goes to another machine in plain text', (t) => {
  const plain = { token: undefined, credentials: { accessKey: 'ops', secretKey: 'secret' }, tls: false };
  const basic = { authorization: 'Basic b3BzOnNlY3JldA==' };
  t.deepEqual(authorizationFor('broker-1:18081', plain), {});
  t.deepEqual(authorizationFor('broker-1:18081', { ...plain, tls: true }), basic);
  t.deepEqual(authorizationFor('[::1]:18081', plain), basic);
  t.deepEqual(authorizationFor('[::1]:18081', { ...plain, token: 'token' }), {
    authorization: 'Bearer token',
  });
});

for (const [name, other] of [
  ['adds a voter', { voters: ['n1', 'n2', 'n3', 'n5'], learners: ['n4'] }],
  ['removes its learner', three],
  ['removes a voter', { voters: ['n1', 'n3'], learners: ['n4'] }],
] as const) {
  test(`a change of members stops when someone else ${name} meanwhile`, async (t) => {
    const node = new FakeNode();
    await node.start();
    t.teardown(() => node.stop());
    const change = { from: three, wish: { voters: ['n1', 'n2', 'n4'], learners: [] } };
    const ports = new AdminPorts([node.address]);
    const changing = changeMembership(ports, 'broker-a', change, () => (node.members = other));
    await t.throwsAsync(changing, { message: /changed meanwhile/ });
    t.is(node.members, other);
  });
}

test('a change of members that was planned for other members changes nothing', async (t) => {
  const node = new FakeNode();
  await node.start();
  t.teardown(() => node.stop());
  node.members = { ...three, learners: ['n5'] };
  const change = { from: three, wish: { voters: ['n1', 'n2'], learners: [] } };
  const ports = new AdminPorts([node.address]);
  await t.throwsAsync(
    changeMembership(ports, 'broker-a', change, () => undefined),
    { message: /learners n5/ },
  );
  t.deepEqual(node.orders, []);
});

test('a change of members waits for the end of a handover', async (t) => {
  const node = new FakeNode();
  await node.start();
  t.teardown(() => node.stop());
  const ports = new AdminPorts([node.address]);
  const wish = { voters: ['n1', 'n2'], learners: [] };

  node.handover = ['no master'];
  await changeMembership(ports, 'broker-a', { from: three, wish }, () => undefined);
  t.deepEqual(node.members, wish);

  node.handover = ['no master'];
  t.like(await ports.masterOf('broker-a'), { status: { role: 'leader' } });
});

test('a plan is not made from the state during a handover', async (t) => {
  const [master, follower] = [new FakeNode(), new FakeNode()];
  await Promise.all([master.start(), follower.start()]);
  t.teardown(() => [master, follower].forEach((node) => node.stop()));
  master.handover = ['no master', 'probe'];
  follower.leader = 'n2';
  follower.handover = Array.from({ length: 4 }, () => 'no master');

  const { statuses } = await readSettledState(new AdminPorts([master.address, follower.address]));

  t.like(statuses[0]?.groups[0], { role: 'leader', followers: [{ id: 'n2', state: 'replicate' }] });
});

test('a handover is not over because the former master still reports its followers', async (t) => {
  const [former, master] = [new FakeNode(), new FakeNode()];
  await Promise.all([former.start(), master.start()]);
  t.teardown(() => [former, master].forEach((node) => node.stop()));
  Object.assign(master, { leader: 'n2', term: 2, handover: ['probe'] });

  const { statuses } = await readSettledState(new AdminPorts([former.address, master.address]));

  t.like(statuses[1]?.groups[0], { followers: [{ id: 'n1', state: 'replicate' }] });
});
