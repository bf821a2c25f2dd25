import { Buffer } from 'node:buffer';
import { connect, type Socket } from 'node:net';
import test from 'ava';
import type { ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { SystemRandom } from '@ledgermq/platform';
import { ClusterSecret, createRequest, RequestCode } from '@ledgermq/protocol';
import { encodePeerFrame, type Message } from '@ledgermq/raft';
import { CallerHandshake } from '../../../src/replica/peers/peer-handshake.ts';
import { IDS, sendStored, SocketCluster, type Id } from '../../socket-cluster.ts';

const SECRET = 'known to the members alone';
const SEED = 20_260_101;
const random = new SystemRandom();

/** A connection that claims to be `from` and authenticates if it has the secret. Null if it was rejected. */
async function introduce(port: number, from: Id, to: Id, secret: string | null): Promise<Socket | null> {
  const known = secret === null ? null : new ClusterSecret(secret);
  const identity = { clusterName: 'DefaultCluster', nodeId: from, secret: known, secretRequired: false };
  const handshake = new CallerHandshake(identity, to, random);
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  return new Promise((resolve) => {
    socket.on('close', () => resolve(null));
    socket.on('data', (chunk: Buffer) => {
      const { send, rest } = handshake.push(chunk);
      if (send !== null) socket.write(send);
      if (rest !== null) resolve(socket);
    });
    socket.write(handshake.opening());
  });
}

/** Writes, and waits until the other side has read the data or closed the connection. */
async function say(socket: Socket, bytes: Buffer): Promise<void> {
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.end(bytes);
  await closed;
}

/** One heartbeat to each node in the name of another node. */
async function strike(t: ExecutionContext, cluster: SocketCluster, term: number): Promise<void> {
  for (const to of IDS) {
    const from = to === 'n2' ? 'n3' : 'n2';
    const heartbeat: Message = { type: 'heartbeat-request', from, to, term, commit: 0, round: 0 };
    const socket = await introduce(cluster.peerPort(to), from, to, null);
    if (socket !== null) await say(socket, Buffer.concat(encodePeerFrame('broker-a', from, to, [heartbeat])));
  }
  t.deepEqual(cluster.fatal, []);
}

for (const [title, change] of [
  ['a cluster without a secret', {}],
  ['a cluster with a secret', { clusterSecret: SECRET }],
] as const) {
  test(`a packet to the peer port does not stop ${title}, not even after a restart`, async (t) => {
    const cluster = await SocketCluster.start(t, change);
    t.is((await sendStored(await cluster.connectTo('n1'), 'before')).code, 0);
    await strike(t, cluster, Number.MAX_SAFE_INTEGER);
    t.is((await sendStored(await cluster.connectTo('n1'), 'after')).extFields['queueOffset'], '1');
    await Promise.all(IDS.map((id) => cluster.stopNode(id)));
    await Promise.all(IDS.map((id) => cluster.startNode(id)));
    t.is((await sendStored(await cluster.connectTo('n1'), 'later')).extFields['queueOffset'], '2');
  });
}

const number = fc.oneof(fc.nat(20), fc.constantFrom(2 ** 31, 2 ** 32, 2 ** 48, Number.MAX_SAFE_INTEGER));
const flag = fc.boolean();
const envelope = { from: fc.constant('n2'), to: fc.constant('n1'), term: number };
const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({
    type: fc.constant('pre-vote-request' as const),
    ...envelope,
    lastIndex: number,
    lastTerm: number,
  }),
  fc.record({
    type: fc.constant('vote-request' as const),
    ...envelope,
    lastIndex: number,
    lastTerm: number,
    transfer: flag,
    bootstrap: flag,
    life: fc.nat(9),
  }),
  fc.record({ type: fc.constant('vote-response' as const), ...envelope, granted: flag }),
  fc.record({
    type: fc.constant('append-request' as const),
    ...envelope,
    prevIndex: number,
    prevTerm: number,
    commit: number,
    entries: fc.constant([]),
  }),
  fc.record({ type: fc.constant('append-accepted' as const), ...envelope, index: number }),
  fc.record({
    type: fc.constant('append-rejected' as const),
    ...envelope,
    prevIndex: number,
    hintIndex: number,
    hintTerm: number,
  }),
  fc.record({
    type: fc.constant('heartbeat-request' as const),
    ...envelope,
    commit: number,
    round: number,
    repairTo: number,
  }),
  fc.record({
    type: fc.constant('heartbeat-response' as const),
    ...envelope,
    round: number,
    repairing: flag,
  }),
  fc.record({ type: fc.constant('timeout-now' as const), ...envelope }),
  fc.record({
    type: fc.constant('snapshot-answer' as const),
    ...envelope,
    index: number,
    offset: number,
    status: fc.constantFrom('more' as const, 'installed' as const, 'refused' as const),
  }),
  fc.record({
    type: fc.constant('snapshot-chunk' as const),
    ...envelope,
    offset: fc.constant(0),
    crc: fc.nat(),
    data: fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes)),
    snapshot: fc.record({
      position: fc.record({ index: number, term: number, address: number, hash: fc.nat() }),
      configuration: fc.constant({
        voters: ['n1'],
        votersOutgoing: [],
        learners: [],
        learnersNext: [],
        autoLeave: false,
      }),
      bytes: fc.constantFrom(20, 1000, 2 ** 40, Number.MAX_SAFE_INTEGER),
      crc: fc.nat(),
    }),
  }),
  fc.record({
    type: fc.constant('repair-request' as const),
    ...envelope,
    firstIndex: number,
    lastIndex: number,
    bytesMax: number,
  }),
);
/** A frame with such messages, unchanged or with some bytes changed, or random bytes. */
const bytes = fc.oneof(
  { weight: 8, arbitrary: fc.tuple(fc.array(message, { minLength: 1, maxLength: 5 }), fc.constant([])) },
  {
    weight: 4,
    arbitrary: fc.tuple(
      fc.array(message, { minLength: 1, maxLength: 3 }),
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 }),
    ),
  },
  { weight: 1, arbitrary: fc.uint8Array({ maxLength: 200 }) },
);

function frameOf(drawn: typeof bytes extends fc.Arbitrary<infer T> ? T : never): Buffer {
  if (drawn instanceof Uint8Array) return Buffer.from(drawn);
  const [messages, changes] = drawn;
  const frame = Buffer.concat(encodePeerFrame('broker-a', 'n2', 'n1', messages));
  for (const [at, value] of changes) frame[at % frame.length] = value;
  return frame;
}

test(`random and modified frames of an unauthenticated client do not affect a cluster (seed ${SEED})`, async (t) => {
  const cluster = await SocketCluster.start(t, { clusterSecret: SECRET });
  const client = await cluster.connectTo('n1');
  t.is((await sendStored(client, 'first')).code, 0);
  const { term } = cluster.nodes.get('n1')?.status().groups[0] ?? {};
  for (const drawn of await fc.sample(bytes, { seed: SEED, numRuns: 300 })) {
    const socket = connect(cluster.peerPort('n1'), '127.0.0.1');
    socket.on('error', () => undefined);
    socket.resume();
    await say(socket, frameOf(drawn));
    t.is(await introduce(cluster.peerPort('n1'), 'n2', 'n1', null), null);
  }
  t.is((await sendStored(client, 'last')).extFields['queueOffset'], '1');
  t.is(cluster.nodes.get('n1')?.status().groups[0]?.term, term, 'no election was held');
  t.deepEqual(cluster.fatal, []);
});

test(`random and modified frames of an authenticated client stop no node (seed ${SEED})`, async (t) => {
  const cluster = await SocketCluster.start(t, { clusterSecret: SECRET });
  t.is((await sendStored(await cluster.connectTo('n1'), 'first')).code, 0);
  await cluster.stopNode('n2');
  for (const drawn of await fc.sample(bytes, { seed: SEED, numRuns: 1000 })) {
    const socket = await introduce(cluster.peerPort('n1'), 'n2', 'n1', SECRET);
    if (socket === null) throw new Error('a member was shown out');
    await say(socket, frameOf(drawn));
  }
  t.deepEqual(cluster.fatal, []);
  t.true((cluster.nodes.get('n1')?.status().groups[0]?.term ?? 0) >= 2 ** 32, 'it was listened to');
  const client = await cluster.connectTo('n1');
  t.is((await client.request(createRequest(RequestCode.GET_BROKER_RUNTIME_INFO, {}), 20_000)).code, 0);
});
