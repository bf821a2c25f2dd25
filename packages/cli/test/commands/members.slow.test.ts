import test, { type ExecutionContext } from 'ava';
import { runCli, type RunResult } from '@ledgermq/harness';
import { FakeNode } from '../fake-node.ts';

async function startNode(t: ExecutionContext): Promise<FakeNode> {
  const node = new FakeNode();
  await node.start();
  t.teardown(() => node.stop());
  return node;
}

function members(node: FakeNode, ...args: string[]): Promise<RunResult> {
  return runCli(['members', '--admin', node.address, ...args]);
}

test('without changes the members are listed', async (t) => {
  const node = await startNode(t);
  const { json } = await members(node, '--json');
  t.deepEqual(json[0], {
    brokerName: 'broker-a',
    nodeId: 'n1',
    votes: true,
    isMaster: true,
    lag: 0,
    mode: 'raft',
  });
  t.is(json.length, 3);
  t.deepEqual(node.orders, []);
});

test('a new voter first learns', async (t) => {
  const node = await startNode(t);
  const { code, stdout } = await members(node, 'broker-a', '--add', 'n4', '--remove', 'n3');
  t.deepEqual({ code, stdout }, { code: 0, stdout: 'broker-a: voters n1, n2, n4\n' });
  t.deepEqual(node.orders, [
    { voters: ['n1', 'n2', 'n3'], learners: ['n4'] },
    { voters: ['n1', 'n2', 'n4'], learners: [] },
  ]);
});

test('a fixed master gets slaves, and cannot be removed', async (t) => {
  const node = await startNode(t);
  node.mode = 'classic-sync';
  node.members = { voters: ['n1'], learners: ['n2'] };
  const added = await members(node, 'broker-a', '--add', 'n3');
  t.deepEqual([added.code, added.stdout], [0, 'broker-a: master n1; slaves n2, n3\n']);
  t.deepEqual(node.members, { voters: ['n1'], learners: ['n2', 'n3'] });
  const removed = await members(node, 'broker-a', '--remove', 'n1', '--yes');
  t.is(removed.code, 2);
  t.regex(removed.stderr, /ledgermq promote/);
  const transfer = await runCli(['transfer', 'broker-a', 'n2', '--admin', node.address]);
  t.is(transfer.code, 1);
  t.regex(transfer.stderr, /ledgermq promote broker-a n2/);
});

test('an unknown node is refused', async (t) => {
  const node = await startNode(t);
  const { code, stderr } = await members(node, 'broker-a', '--add', 'n7');
  t.is(code, 1);
  t.regex(stderr, /not configured as member/);
  t.deepEqual(node.members.voters, ['n1', 'n2', 'n3']);
});

test('a change that costs redundancy has to be confirmed', async (t) => {
  const node = await startNode(t);
  const refused = await members(node, 'broker-a', '--remove', 'n3');
  t.is(refused.code, 2);
  t.regex(refused.stderr, /no node may fail any more.*--yes/);
  t.deepEqual(node.orders, []);
  t.is((await members(node, 'broker-a', '--remove', 'n3', '--yes')).code, 0);
  t.deepEqual(node.members.voters, ['n1', 'n2']);
});

test('a transfer waits for one that is under way, and asks the next master', async (t) => {
  const node = await startNode(t);
  node.refusals = ['transferring', 'not-leader'];
  const result = await runCli(['transfer', 'broker-a', 'n2', '--no-prefer', '--admin', node.address]);
  t.like(result, { code: 0, stdout: 'n2 is master of broker-a\n' });
  t.is(node.orders.length, 3);
});

test('a transfer changes the preferred master', async (t) => {
  const node = await startNode(t);
  const transfer = ['transfer', 'broker-a', '--admin', node.address];
  t.is((await runCli([...transfer, 'n2'])).code, 0);
  t.deepEqual(node.orders, [{ preferredLeader: 'n2' }, { to: 'n2' }]);
  t.is((await runCli([...transfer, 'n2', '--auto'])).code, 2);
});

test('requests contain the admin token from the option or the environment', async (t) => {
  const node = await startNode(t);
  const transfer = ['transfer', 'broker-a', 'n2', '--no-prefer', '--admin', node.address];
  t.like(await runCli(transfer), { code: 0, stdout: 'n2 is master of broker-a\n' });
  node.leader = 'n1';
  await runCli(transfer, { env: { LEDGERMQ_ADMIN_TOKEN: 'from-the-environment' } });
  const env = { LEDGERMQ_ADMIN_TOKEN: 'other' };
  node.leader = 'n1';
  await runCli([...transfer, '--admin-token', 'from-the-option'], { env });
  t.deepEqual(node.tokens, [undefined, 'Bearer from-the-environment', 'Bearer from-the-option']);
});
