import { Buffer } from 'node:buffer';
import { connect, type Socket } from 'node:net';
import test from 'ava';
import type { ExecutionContext } from 'ava';
import { until } from '@ledgermq/harness';
import { SystemClock, SystemRandom, type Logger } from '@ledgermq/platform';
import { ClusterSecret } from '@ledgermq/protocol';
import { nodeNet } from '@ledgermq/protocol/net';
import { encodePeerFrame, type Message } from '@ledgermq/raft';
import { CallerHandshake, type PeerIdentity } from '../../../src/replica/peers/peer-handshake.ts';
import { HelloReader } from '../../../src/replica/peers/peer-hello.ts';
import { PeerTransport, peerTransportDefaults } from '../../../src/replica/peers/peer-transport.ts';
import { helloOf } from './peer-nodes.ts';

const OLD = 'the secret of yesterday';
const NEW = 'the secret of tomorrow';
const clock = new SystemClock();
const random = new SystemRandom();

/** A node that counts the received messages. */
class Node {
  readonly heard: Message[] = [];
  readonly opened: string[] = [];
  readonly warnings: string[] = [];
  readonly transport: PeerTransport;
  port = 0;

  constructor(id: string, peers: Readonly<Record<string, number>>, secret: string | null, required = true) {
    const logger: Logger = {
      debug: () => undefined,
      info: () => undefined,
      warn: (_text, fields) => this.warnings.push(String(fields?.['error'])),
      error: () => undefined,
    };
    this.transport = new PeerTransport(
      {
        ...peerTransportDefaults,
        ...identityOf(id, secret, required),
        listenHost: '127.0.0.1',
        listenPort: 0,
        peers: Object.entries(peers).map(([peer, port]) => ({ id: peer, host: '127.0.0.1', port })),
      },
      { clock, random, logger, network: nodeNet.network },
    );
    this.transport.join('broker-a', {
      receive: (_from, messages) => this.heard.push(...messages),
      peerOpened: (peer) => this.opened.push(peer),
      peerClosed: () => undefined,
    });
  }

  async start(t: ExecutionContext): Promise<this> {
    t.teardown(() => this.transport.stop());
    this.port = await this.transport.start();
    return this;
  }
}

function identityOf(nodeId: string, secret: string | null, secretRequired = true): PeerIdentity {
  const clusterSecret = secret === null ? null : new ClusterSecret(secret);
  return { clusterName: 'c', nodeId, secret: clusterSecret, secretRequired };
}

async function dial(t: ExecutionContext, port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.on('error', () => undefined);
  await new Promise<void>((resolve) => {
    socket.once('connect', resolve);
  });
  return socket;
}

const heartbeat: Message = {
  type: 'heartbeat-request',
  from: 'n2',
  to: 'n1',
  term: Number.MAX_SAFE_INTEGER,
  commit: 0,
  round: 0,
};
const frames = Buffer.concat(encodePeerFrame('broker-a', 'n2', 'n1', [heartbeat]));

test('a client that only claims to be a node is rejected', async (t) => {
  const node = await new Node('n1', { n2: 1 }, OLD).start(t);
  const socket = await dial(t, node.port);
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.resume();
  socket.write(Buffer.concat([helloOf('c', 'n2', 'n1'), frames]));
  await closed;
  t.deepEqual(node.heard, []);
  t.deepEqual(node.warnings, ['it did not prove the cluster secret']);
});

test('nodes with the same secret are connected, others are not', async (t) => {
  const cases: [string | null, string | null, boolean][] = [
    [OLD, OLD, true],
    [OLD, NEW, false],
    [OLD, null, false],
    [null, OLD, false],
    // While the secret is being replaced.
    [`${OLD}\n${NEW}`, OLD, true],
    [`${OLD}\n${NEW}`, `${NEW}\n${OLD}`, true],
    [NEW, `${NEW}\n${OLD}`, true],
  ];
  for (const [one, other, hear] of cases) {
    const n1 = await new Node('n1', { n2: 1 }, one).start(t);
    const n2 = await new Node('n2', { n1: n1.port }, other).start(t);
    await until(
      () => n2.opened.length > 0 || n1.warnings.length + n2.warnings.length > 0,
      'n2 is accepted or refused',
    );
    t.deepEqual(n2.opened, hear ? ['n1'] : [], `${one} and ${other}`);
    await n2.transport.stop();
  }
});

test('a secret can be introduced node by node while it is not required', async (t) => {
  for (const [one, other] of [
    [OLD, null],
    [null, OLD],
  ] as const) {
    const n1 = await new Node('n1', { n2: 1 }, one, false).start(t);
    const n2 = await new Node('n2', { n1: n1.port }, other, false).start(t);
    await until(() => n2.opened.length > 0, 'n2 is accepted');
    t.deepEqual(n1.warnings, []);
  }
});

test('a recorded proof cannot be used again', async (t) => {
  const node = await new Node('n1', { n2: 1 }, OLD).start(t);
  const said: Buffer[] = [];
  const first = await dial(t, node.port);
  const caller = new CallerHandshake(identityOf('n2', OLD), 'n1', random);
  const say = (socket: Socket, bytes: Buffer): void => {
    said.push(bytes);
    socket.write(bytes);
  };
  const proven = new Promise<void>((resolve) => {
    first.on('data', (chunk: Buffer) => {
      const { send, rest } = caller.push(chunk);
      if (send !== null) say(first, send);
      if (rest !== null) resolve();
    });
  });
  say(first, caller.opening());
  await proven;
  const second = await dial(t, node.port);
  const closed = new Promise<void>((resolve) => second.once('close', () => resolve()));
  const [hello, proof] = said;
  second.once('data', () => second.write(Buffer.concat([proof ?? Buffer.alloc(0), frames])));
  second.write(hello ?? Buffer.alloc(0));
  await closed;
  t.deepEqual(node.heard, []);
  t.deepEqual(node.warnings, ['it does not know the cluster secret']);
});

test('a node does not send its proof to a node without one', async (t) => {
  const node = await new Node('n1', { n2: 1 }, OLD).start(t);
  const socket = await dial(t, node.port);
  const answers: HelloReader[] = [];
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.on('data', (chunk: Buffer) => {
    const reader = new HelloReader('c', 'n2');
    reader.push(chunk);
    answers.push(reader);
    socket.write(helloOf('c', 'n2', 'n1', { proof: '00'.repeat(32) }));
  });
  socket.write(helloOf('c', 'n2', 'n1', { nonce: 'mine' }));
  await closed;
  t.is(answers.length, 1);
  t.is(answers[0]?.proof, null);
});

test('unauthenticated connections cannot take the places of nodes', async (t) => {
  const n1 = await new Node('n1', { n2: 1 }, OLD).start(t);
  for (let i = 0; i < peerTransportDefaults.inboundMax + 10; i++) await dial(t, n1.port);
  const n2 = await new Node('n2', { n1: n1.port }, OLD).start(t);
  await until(() => n2.opened.length > 0, 'n2 is accepted');
  t.pass();
});
