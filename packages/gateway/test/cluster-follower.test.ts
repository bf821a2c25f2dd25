import test, { type ExecutionContext } from 'ava';
import { silentLogger } from '@ledgermq/platform';
import {
  ClusterProofs,
  ClusterSecret,
  createRequest,
  encodeClusterInfo,
  encodeCommand,
  freeClientPorts,
  joinHostPort,
  RequestCode,
  ResponseCode,
  type ClusterView,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, isPortFree, type Connection } from '@ledgermq/protocol/net';
import { ClusterFollower, type FollowerOptions } from '../src/cluster-follower.ts';
import { Gateway } from '../src/index.ts';
import { nameServerProof } from '../src/trust.ts';
import { wantedGroups, type GroupAddresses } from '../src/wanted-groups.ts';
import { answer, FakeNode } from './fake-node.ts';
import { TestClock } from './test-clock.ts';

const HOST = '127.0.0.1';

function group(brokerName: string, port: number, members: Readonly<Record<string, number>>): GroupAddresses {
  return {
    brokerName,
    advertisedAddress: `${HOST}:${port}`,
    members: Object.entries(members).map(([id, own]) => ({ id, listenAddress: `${HOST}:${own}` })),
  };
}

function viewOf(version: number, ...groups: GroupAddresses[]): ClusterView {
  return {
    version,
    nodes: ['n1', 'n2'].map((id) => ({ id, peerAddress: `${id}:1`, adminAddress: null, drained: false })),
    groups: groups.map(({ members, ...one }) => ({
      ...{ ...one, preferredLeader: null, state: 'active' },
      members: members.map((member) => ({ ...member, role: 'voter' })),
    })),
  };
}

/** A master that responds with its name. */
async function master(t: ExecutionContext, name: string, term: number): Promise<FakeNode> {
  const node = await new FakeNode().start();
  t.teardown(() => node.stop());
  node.lead(term);
  node.onRequest = (received) => answer(received, 0, { remark: name });
  return node;
}

interface Following {
  readonly gateway: Gateway;
  readonly errors: readonly string[];
  /** Resolves after the follower's next rounds. */
  readonly rounds: (count: number) => Promise<void>;
}

async function follow(
  t: ExecutionContext,
  groups: GroupAddresses[],
  join: FakeNode[] = [],
  more: Partial<FollowerOptions> = {},
): Promise<Following> {
  const clock = new TestClock();
  const { net } = clock;
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const gateway = new Gateway(wantedGroups(groups, null, null), { logger, net });
  // The follower has a clock of its own, so that its rounds let no connection time out.
  const turns = new TestClock();
  const follower = new ClusterFollower(gateway, {
    ...{ groups, nameServers: [], bind: null, net: turns.net, logger },
    join: join.map(({ port }) => ({ host: HOST, port })),
    ...more,
  });
  t.teardown(() => follower.stop().then(() => gateway.stop()));
  await gateway.start();
  await follower.start();
  const rounds = async (count: number): Promise<void> => {
    for (let round = 0; round < count; round++) {
      const ended = turns.timerOf(1_000);
      turns.advance(1_000);
      await ended;
    }
  };
  return { gateway, errors, rounds };
}

async function clientOf(t: ExecutionContext, port: number): Promise<Connection> {
  const handler = { onFrames: () => undefined, onClose: () => undefined };
  const client = await connect(HOST, port, CONNECTION_DEFAULTS, handler, 10_000);
  t.teardown(() => client.close());
  return client;
}

async function servedBy(client: Connection): Promise<string | null> {
  return (await client.request(createRequest(RequestCode.SEND_MESSAGE, {}), 10_000)).remark;
}

test('a client keeps its connection when a member that the file does not name becomes master', async (t) => {
  const [n1, n2] = [await master(t, 'n1', 1), await master(t, 'n2', 2)];
  const [port = 0] = await freeClientPorts(HOST, 1);
  const { rounds } = await follow(t, [group('a', port, { n1: n1.port })]);
  const client = await clientOf(t, port);
  await rounds(1);
  t.is(await servedBy(client), 'n1', 'a node without a view leaves the file in force');
  n1.view = viewOf(1, group('a', port, { n1: n1.port, n2: n2.port }));
  await rounds(1);
  await n2.roleKnown();
  t.is(await servedBy(client), 'n2');
  // n1 is removed and cut off; it keeps its view and claims a later term.
  n2.view = viewOf(2, group('a', port, { n2: n2.port }));
  await rounds(2);
  n1.lead(9);
  await rounds(2);
  t.is(await servedBy(client), 'n2');
});

test('a gateway without a file opens the port of each group, and closes it when the group is gone', async (t) => {
  const [a, b, squatter] = [await master(t, 'a', 1), await master(t, 'b', 1), await master(t, '', 1)];
  const [port = 0] = await freeClientPorts(HOST, 1);
  const groups = [group('a', port, { n1: a.port }), group('b', squatter.port, { n1: b.port })] as const;
  const { gateway, errors, rounds } = await follow(t, [], [a]);
  const served = (): string[] => gateway.figures.groups.map(({ brokerName }) => brokerName);
  a.view = viewOf(1, ...groups);
  await rounds(3);
  t.is(await servedBy(await clientOf(t, port)), 'a');
  t.deepEqual(errors, ['cannot listen on the address of a group; retrying']);
  await squatter.stop();
  await rounds(1);
  t.is(await servedBy(await clientOf(t, squatter.port)), 'b');
  a.view = viewOf(2, groups[0]);
  b.view = viewOf(1, ...groups);
  await rounds(2);
  t.deepEqual(served(), ['a', 'b'], 'it still has a master');
  b.lead(1, false);
  await b.roleKnown();
  await rounds(2);
  t.deepEqual(served(), ['a'], 'the outdated view of its replica does not bring it back');
  t.true(await isPortFree(HOST, squatter.port));
});

test('a gateway whose file is wholly outdated proves the secret to a name server that has no routes for strangers', async (t) => {
  const [n2, namesrv] = [await master(t, 'n2', 1), await master(t, '', 1)];
  const [port = 0, gone = 0] = await freeClientPorts(HOST, 2);
  n2.view = viewOf(1, group('a', port, { n2: n2.port }));
  const [secret, random] = [new ClusterSecret('the secret of the cluster'), { nextInt: () => 7 }];
  const proofs = new ClusterProofs({ secret, service: 'namesrv', callee: null, random });
  const broker = {
    cluster: 'c',
    brokerName: 'a',
    enableActingMaster: false,
    zoneName: null,
    brokerAddrs: new Map([[1, `${HOST}:${n2.port}`]]),
  };
  const body = encodeClusterInfo({ brokerAddrTable: new Map([['a', broker]]), clusterAddrTable: new Map() });
  namesrv.onRequest = (received) => {
    const { command, connection } = received;
    if (command.code === RequestCode.LEDGERMQ_PROVE_SECRET)
      connection.write(encodeCommand(proofs.answer(command, connection)));
    else if (proofs.trusts(connection)) answer(received, 0, { body });
    else answer(received, ResponseCode.NO_PERMISSION);
  };
  await follow(t, [group('a', port, { n1: gone })], [], {
    nameServers: [{ host: HOST, port: namesrv.port }],
    introduce: nameServerProof(secret, 'c', random),
  });
  await n2.roleKnown();
  t.is(await servedBy(await clientOf(t, port)), 'n2');
});

test("the file's addresses stay in use for the groups and members that still exist", (t) => {
  const file = [
    group('a', 1, { n1: 11, n3: 13 }),
    group('removed', 2, { n1: 21 }),
    group('foreign', 3, { m1: 31 }),
    group('moved', 4, { n1: 41 }),
  ];
  const view = viewOf(
    1,
    group('a', 9, { n1: 91, n2: 92 }),
    group('moved', 5, { n1: 41 }),
    group('new', 4, {}),
  );
  const outline = wantedGroups(file, view, '::').map(
    ({ brokerName, listen, members }) =>
      `${brokerName} ${joinHostPort(listen)} ${members.map(({ port }) => port).join()}`,
  );
  t.deepEqual(outline, [
    'a [::]:9 11,91,92',
    'moved [::]:5 41',
    'new [::]:4 ',
    'a [::]:1 11,91,92',
    'foreign [::]:3 31',
  ]);
});

test('after all nodes were away, an earlier state of the cluster counts, as a restore brings it', async (t) => {
  const [original, restored] = [await master(t, 'original', 1), await master(t, 'restored', 1)];
  const [port = 0] = await freeClientPorts(HOST, 1);
  original.view = viewOf(9, group('a', port, { n1: original.port }));
  const { gateway, rounds } = await follow(t, [], [original, restored]);
  await original.roleKnown();
  await original.kill();
  while (gateway.watchConnections().length > 0) await rounds(1);
  restored.view = viewOf(2, group('a', port, { n2: restored.port }));
  await rounds(2);
  t.is(await servedBy(await clientOf(t, port)), 'restored');
});
