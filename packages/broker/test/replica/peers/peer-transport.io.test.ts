import { Buffer } from 'node:buffer';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import test from 'ava';
import { CA, NODE_CERT, NODE_KEY } from '@ledgermq/harness';
import { tlsNetwork } from '@ledgermq/protocol/net';
import { encodePeerFrame, PeerFrameDecoder, type Message, type Transport } from '@ledgermq/raft';
import { ClusterVersion } from '../../../src/machine/cluster-version.ts';
import { encodeHello } from '../../../src/replica/peers/peer-hello.ts';
import { peerTransportDefaults } from '../../../src/replica/peers/peer-transport.ts';
import { EntryChain } from '../../machine/entry-chain.ts';
import { at, closed, dial, Events, helloOf, Node, NOWHERE, RawServer } from './peer-nodes.ts';

test('messages of several groups arrive in order at their groups', async (t) => {
  const n1 = new Node('n1', [at('n2', NOWHERE)]);
  const port = await n1.start(t);
  n1.join('a');
  n1.join('b');
  const n2 = new Node('n2', [at('n1', port)]);
  const [a, b, stranger] = [n2.join('a'), n2.join('b'), n2.join('x')];
  await n2.start(t);
  await n2.calledBy(t, 'n1');
  await n2.events.until('a opened n1');
  await n2.events.until('b opened n1');
  a.send('n1', [n2.message('n1', 1), n2.message('n1', 2)]);
  b.send('n1', [n2.message('n1', 3)]);
  stranger.send('n1', [n2.message('n1', 4)]);
  a.send('n1', [n2.message('n1', 5)]);
  a.send('n3', [n2.message('n3', 6)]);
  await n1.events.until('a n2 5');
  t.deepEqual(n1.events.all, ['a n2 1', 'a n2 2', 'b n2 3', 'a n2 5']);
  t.is(n2.transport.dropped, 0);
});

test('a group that joins late gets the open connections', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [at('n2', await server.listen()), at('n3', NOWHERE)]);
  node.join('a');
  await node.start(t);
  await node.events.until('a opened n2');
  node.join('b');
  t.is(node.events.count('b opened n2'), 1);
  t.is(node.events.count('b opened n3'), 0);
  server.sockets[0]?.destroy();
  await node.events.until('b closed n2');
});

for (const way of ['directly', 'relayed']) {
  const join = (node: Node): Transport => node.join('a', way === 'relayed' ? node.relayed() : node.transport);

  test(`small and large entries are transmitted unchanged, ${way}`, async (t) => {
    const n1 = new Node('n1', [at('n2', NOWHERE)]);
    const port = await n1.start(t);
    join(n1);
    const n2 = new Node('n2', [at('n1', port)]);
    const transport = join(n2);
    await n2.start(t);
    await n2.calledBy(t, 'n1');
    await n2.events.until('a opened n1');
    const chain = new EntryChain();
    for (const bytes of [10, 300_000, 20]) chain.body(Buffer.alloc(bytes, 5));
    const { entries } = chain;
    transport.send('n1', [
      {
        type: 'append-request',
        from: 'n2',
        to: 'n1',
        term: 9,
        prevIndex: 0,
        prevTerm: 0,
        commit: 0,
        entries,
      },
    ]);
    await n1.events.until('a n2 9');
    const [message] = n1.received;
    const frames = message?.type === 'append-request' ? message.entries.map(({ frame }) => frame) : [];
    t.true(Buffer.concat(frames).equals(Buffer.concat(entries.map(({ frame }) => frame))));
  });

  test(`a damaged entry closes its connection and reaches no group, ${way}`, async (t) => {
    const node = new Node('n1', [at('n2', NOWHERE)]);
    const socket = await dial(t, await node.start(t));
    join(node);
    const chain = new EntryChain();
    chain.body(Buffer.alloc(100, 5));
    const append = {
      type: 'append-request',
      from: 'n2',
      to: 'n1',
      term: 9,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
    } as const;
    const frame = Buffer.concat(encodePeerFrame('a', 'n2', 'n1', [{ ...append, entries: chain.entries }]));
    socket.write(Buffer.concat([helloOf('c', 'n2', 'n1'), frame]));
    await node.events.until('a n2 9');
    socket.write(frame.fill(6, frame.length - 1));
    await node.events.until('a closed n2');
    t.deepEqual(node.events.all, ['a n2 9', 'a closed n2']);
  });
}

test('clients that are not peers are rejected', async (t) => {
  const node = new Node('n1', [at('n2', NOWHERE)]);
  const port = await node.start(t);
  node.join('a');
  const heartbeat: Message = {
    type: 'heartbeat-request',
    from: 'n3',
    to: 'n1',
    term: 1,
    commit: 0,
    round: 0,
  };
  const hello = helloOf('c', 'n2', 'n1');
  const openings: [string, Buffer][] = [
    ['another cluster', helloOf('d', 'n2', 'n1')],
    ['another node', helloOf('c', 'n2', 'n9')],
    ['a node that is not configured', helloOf('c', 'n9', 'n1')],
    ['garbage', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['garbage behind the hello', Buffer.concat([hello, Buffer.alloc(100, 0xff)])],
    ['one in the name of another', Buffer.concat([hello, ...encodePeerFrame('a', 'n3', 'n1', [heartbeat])])],
    ['one for another', Buffer.concat([hello, ...encodePeerFrame('a', 'n2', 'n3', [heartbeat])])],
  ];
  for (const [who, bytes] of openings) {
    const socket = await dial(t, port);
    socket.write(bytes);
    await t.notThrowsAsync(closed(socket), who);
  }
  // Connections that claim to be n2 count as n2 until they close.
  t.deepEqual(node.events.all, ['a closed n2', 'a closed n2', 'a closed n2']);
});

test('a listener that is not the peer is never accepted, and called less and less often', async (t) => {
  const hello = helloOf('c', 'n2', 'n1');
  const answers: [string, Buffer][] = [
    ['another cluster', helloOf('d', 'n2', 'n1')],
    ['another node', helloOf('c', 'n3', 'n1')],
    ['one that looks for another', helloOf('c', 'n2', 'n3')],
    ['garbage', Buffer.from('HTTP/1.1 400 Bad Request')],
    ['more than an answer', Buffer.concat([hello, Buffer.alloc(1)])],
  ];
  for (const [who, answer] of answers) {
    const server = new RawServer(t, undefined, answer);
    const node = new Node('n1', [at('n2', await server.listen())]);
    node.join('a');
    await node.start(t);
    const waits = [20, 40, 80, 160, 320, 500, 500];
    for (const [calls, wait] of waits.entries()) {
      await server.events.until('connected', calls + 1);
      await server.gone(calls);
      await node.clock.until(() => node.clock.delays.at(-1) !== peerTransportDefaults.helloTimeoutMs);
      t.is(node.clock.delays.at(-1), wait, who);
      node.clock.advance(wait);
    }
    t.deepEqual(node.events.all, [], who);
  }
});

test('an attempt to connect is repeated after a timeout', async (t) => {
  const { connectTimeoutMs, reconnectMsMin } = peerTransportDefaults;
  const node = new Node('n1', [at('n2', await new RawServer(t).listen())]);
  await node.start(t);
  // The event loop has not run since the attempt began.
  node.clock.advance(connectTimeoutMs);
  await node.clock.until(() => node.clock.delays.length > 1);
  t.deepEqual(node.clock.delays, [connectTimeoutMs, reconnectMsMin]);
});

test('a connection without a response is closed after the longer timeout of the handshake', async (t) => {
  const server = new RawServer(t, undefined, Buffer.alloc(0));
  const node = new Node('n1', [at('n2', await server.listen())]);
  node.join('a');
  await node.start(t);
  await server.events.until('connected');
  await node.clock.until(() => node.clock.delays.length > 1);
  node.clock.advance(peerTransportDefaults.helloTimeoutMs - 1);
  t.is(node.clock.timerCount, 1);
  node.clock.advance(1);
  await server.gone(0);
  t.deepEqual(node.events.all, []);
});

test('the loss of a peer with only an inbound connection is reported', async (t) => {
  const node = new Node('n1', [at('n2', NOWHERE)]);
  node.join('a');
  const socket = await dial(t, await node.start(t));
  socket.write(helloOf('c', 'n2', 'n1'));
  await new Promise<void>((resolve) => {
    socket.once('data', () => resolve());
  });
  t.deepEqual(node.events.all, []);
  socket.destroy();
  await node.events.until('a closed n2');
  t.is(node.events.count('a opened n2'), 0);
});

test('a connection that sends nothing is closed after a timeout', async (t) => {
  const node = new Node('n1', [], { helloTimeoutMs: 500 });
  const port = await node.start(t);
  const socket = await dial(t, port);
  // A response on a second connection shows that the first one was accepted.
  const second = await dial(t, port);
  second.write('garbage');
  await closed(second);
  node.clock.advance(499);
  t.is(node.clock.timerCount, 1);
  node.clock.advance(1);
  await closed(socket);
  t.is(node.clock.timerCount, 0);
});

test('a connection stays open after the timeout if its handshake is complete', async (t) => {
  const node = new Node('n1', [at('n2', NOWHERE)], { helloTimeoutMs: 500 });
  const port = await node.start(t);
  node.join('a');
  const socket = await dial(t, port);
  const say = (term: number): Buffer[] =>
    encodePeerFrame('a', 'n2', 'n1', [
      { type: 'heartbeat-request', from: 'n2', to: 'n1', term, commit: 0, round: 0 },
    ]);
  socket.write(Buffer.concat([helloOf('c', 'n2', 'n1'), ...say(1)]));
  await node.events.until('a n2 1');
  node.clock.advance(10_000);
  socket.write(Buffer.concat(say(2)));
  await node.events.until('a n2 2');
  t.false(socket.destroyed);
});

test('a closed connection is reported once and opened again', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [at('n2', await server.listen())]);
  node.join('a');
  await node.start(t);
  for (let life = 1; life <= 3; life += 1) {
    await node.events.until('a opened n2', life);
    await server.events.until('connected', life);
    server.sockets[life - 1]?.destroy();
    await node.events.until('a closed n2', life);
    t.is(node.events.count('a opened n2'), life);
    node.clock.advance(peerTransportDefaults.reconnectMsMin);
  }
  await node.events.until('a opened n2', 4);
  t.is(node.events.count('a closed n2'), 3);
});

test('a peer that closes its connection is reported as lost, once', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [at('n2', await server.listen())]);
  node.join('a');
  const port = await node.start(t);
  await node.events.until('a opened n2');
  const inbound = await dial(t, port);
  inbound.write(helloOf('c', 'n2', 'n1'));
  inbound.write(Buffer.concat(encodePeerFrame('a', 'n2', 'n1', [new Node('n2', []).message('n1', 7)])));
  await node.events.until('a n2 7');
  inbound.destroy();
  await node.events.until('a closed n2');
  node.clock.advance(peerTransportDefaults.reconnectMsMin);
  await node.events.until('a opened n2', 2);
  t.is(node.events.count('a closed n2'), 1);
});

test('the loss of a peer is reported again after its last messages', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [at('n2', await server.listen())]);
  node.join('a');
  const inbound = await dial(t, await node.start(t));
  const say = (term: number): Buffer =>
    Buffer.concat(encodePeerFrame('a', 'n2', 'n1', [new Node('n2', []).message('n1', term)]));
  await node.events.until('a opened n2');
  inbound.write(Buffer.concat([helloOf('c', 'n2', 'n1'), say(7)]));
  await node.events.until('a n2 7');
  server.sockets[0]?.destroy();
  await node.events.until('a closed n2');
  inbound.end(say(8));
  await node.events.until('a closed n2', 2);
  t.deepEqual(node.events.all.slice(-2), ['a n2 8', 'a closed n2']);
});

test('a peer that reconnects is not reported as lost', async (t) => {
  const bytes = new Events();
  const server = new RawServer(t, (socket) => {
    socket.on('data', () => bytes.add('data'));
  });
  const node = new Node('n1', [at('n2', await server.listen())]);
  const transport = node.join('a');
  const port = await node.start(t);
  await node.events.until('a opened n2');
  const say = (term: number): Buffer =>
    Buffer.concat([
      helloOf('c', 'n2', 'n1'),
      ...encodePeerFrame('a', 'n2', 'n1', [new Node('n2', []).message('n1', term)]),
    ]);
  const first = await dial(t, port);
  first.write(say(1));
  await node.events.until('a n2 1');
  const second = await dial(t, port);
  second.write(say(2));
  await closed(first);
  await node.events.until('a n2 2');
  await bytes.until('data');
  transport.send('n2', [node.message('n2', 3)]);
  await bytes.until('data', 2);
  t.is(node.events.count('a closed n2'), 0);
});

test('messages that a peer does not read are dropped above a limit', async (t) => {
  const server = new RawServer(t, (socket) => socket.pause());
  const chain = new EntryChain();
  const beyondSocketBuffers = chain.body(Buffer.alloc(30_000_000));
  const sendBytesMax = beyondSocketBuffers.frame.length + 100_000;
  const node = new Node('n1', [at('n2', await server.listen())], { sendBytesMax });
  const transport = node.join('a');
  const entry = chain.body(Buffer.alloc(10_000));
  const message: Message = {
    type: 'append-request',
    from: 'n1',
    to: 'n2',
    term: 1,
    prevIndex: 0,
    prevTerm: 0,
    commit: 0,
    entries: [entry],
  };
  transport.send('n2', [message]);
  t.is(node.transport.dropped, 1, 'nothing waits for a connection');
  await node.start(t);
  await node.calledBy(t, 'n2');
  await node.events.until('a opened n2');
  transport.send('n2', [{ ...message, entries: [beyondSocketBuffers] }]);
  for (let i = 0; i < 30; i += 1) transport.send('n2', [message]);
  t.is(node.transport.dropped, 1 + 21);
});

test('a small relayed frame that must wait does not refer to the batch that it came in', async (t) => {
  const events = new Events();
  const large = Buffer.alloc(2 ** 25);
  let tail = Buffer.alloc(0);
  const server = new RawServer(t, (socket) =>
    socket.on('data', (chunk: Buffer) => {
      tail = Buffer.concat([tail, chunk.subarray(-5)]).subarray(-5);
      if (/small|xxxxx/.test(tail.toString())) events.add('arrived');
    }),
  );
  const node = new Node('n1', [at('n2', await server.listen())], { sendBytesMax: 2 * large.length });
  node.join('a');
  await node.start(t);
  await node.calledBy(t, 'n2');
  await node.events.until('a opened n2');
  const frame = { group: 'a', from: 'n1', to: 'n2', messageCount: 1, messages: () => [] };
  node.transport.forward({ ...frame, bytes: large });
  await new Promise((resolve) => node.clock.immediate(() => resolve(null)));

  const batch = Buffer.from('small, and appends for other peers');
  node.transport.forward({ ...frame, bytes: batch.subarray(0, 5) });
  batch.fill('x');

  await events.until('arrived');
  t.is(tail.toString(), 'small');
});

test('all messages of an iteration are sent together and completely', async (t) => {
  const terms: number[] = [];
  const events = new Events();
  const server = new RawServer(t, (socket) => {
    const decoder = new PeerFrameDecoder();
    let hello = helloOf('c', 'n1', 'n2', { supports: ClusterVersion.CURRENT, acks: true }).length;
    socket.on('data', (chunk: Buffer) => {
      const skipped = Math.min(hello, chunk.length);
      hello -= skipped;
      for (const frame of decoder.push(Buffer.from(chunk).subarray(skipped))) {
        terms.push(...frame.messages.map(({ term }) => term));
        events.add(`frame ${frame.group}`);
      }
    });
  });
  const node = new Node('n1', [at('n2', await server.listen())]);
  const transport = node.join('a');
  await node.start(t);
  await node.calledBy(t, 'n2');
  await node.events.until('a opened n2');
  for (let term = 0; term < 100; term += 1) transport.send('n2', [node.message('n2', term)]);
  await events.until('frame a', 100);
  t.deepEqual(
    terms,
    Array.from({ length: 100 }, (_, term) => term),
  );
});

test('start rejects if the port cannot be bound, and stop works afterwards', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [], { listenPort: await server.listen() });
  await t.throwsAsync(node.transport.start(), { code: 'EADDRINUSE' });
  await node.transport.stop();
});

test('after stop nothing is reported and no timers are left', async (t) => {
  const server = new RawServer(t);
  const node = new Node('n1', [at('n2', await server.listen()), at('n3', NOWHERE)]);
  const transport = node.join('a');
  await node.start(t);
  await node.events.until('a opened n2');
  const before = node.events.all.length;
  await node.transport.stop();
  transport.send('n2', [node.message('n2', 1)]);
  for (const socket of server.sockets) await closed(socket);
  node.clock.advance(60_000);
  t.is(node.events.all.length, before);
  t.is(node.clock.timerCount, 0);
});

test('a second node with the same id is rejected until the first one is silent', async (t) => {
  const node = new Node('n1', [], { acceptNewNodes: true });
  node.join('g');
  const port = await node.start(t);
  const call = (peerAddress: string, term: number): Socket => {
    const socket = connect(port, '127.0.0.1')
      .on('error', () => undefined)
      .resume();
    const message = { type: 'timeout-now', from: 'n2', to: 'n1', term } as const;
    const hello = helloOf('c', 'n2', 'n1', { node: { peerAddress, replicas: {} } });
    socket.write(Buffer.concat([hello, ...encodePeerFrame('g', 'n2', 'n1', [message])]));
    return socket;
  };
  const first = call('127.0.0.1:1', 1);
  await node.events.until('g n2 1');
  await Promise.race([closed(call('127.0.0.1:2', 2)), node.events.until('g n2 2')]);
  t.is(node.events.count('g n2 2'), 0);
  node.clock.advance(3_000);
  call('127.0.0.1:2', 3);
  await Promise.all([node.events.until('g n2 3'), closed(first)]);
});

test('data is acknowledged, and the hello says so', async (t) => {
  const node = new Node('n1', [at('n2', NOWHERE)]);
  node.join('a');
  const socket = await dial(t, await node.start(t));
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  socket.write(helloOf('c', 'n2', 'n1'));
  for (const term of [1, 2]) {
    socket.write(Buffer.concat(encodePeerFrame('a', 'n2', 'n1', [new Node('n2', []).message('n1', term)])));
    await node.events.until(`a n2 ${term}`);
  }
  await closed(socket.end());
  const hello = encodeHello('c', 'n1', 'n2', { acks: true });
  t.deepEqual(Buffer.concat(chunks), Buffer.concat([hello, Buffer.alloc(1)]));
});

const SELF = { identity: 'x', peerAddress: '127.0.0.1:1', joins: false, checksUsers: false };

for (const [release, fields] of [
  ['0.4.0', { supports: 6, acks: true, self: SELF }],
  ['e2a4339b', {}],
] as const) {
  test(`a node of ${release} is refused with the remedy, and no message passes in either direction`, async (t) => {
    const bytes = new Events();
    const server = new RawServer(t, (socket) => socket.on('data', () => bytes.add('data')));
    const node = new Node('n1', [at('n2', await server.listen())]);
    const transport = node.join('a');
    const port = await node.start(t);
    await node.events.until('a opened n2');
    transport.send('n2', [node.message('n2', 1)]);
    const frame = encodePeerFrame('a', 'n2', 'n1', [new Node('n2', []).message('n1', 2)]);
    for (let calls = 0; calls < 2; calls += 1) {
      const socket = await dial(t, port);
      let answer = '';
      socket.on('data', (chunk: Buffer) => (answer += chunk.toString()));
      socket.write(Buffer.concat([encodeHello('c', 'n2', 'n1', fields), ...frame]));
      await closed(socket);
      t.is(/"too-old".*stop all nodes/.test(answer), 'self' in fields);
    }
    transport.send('n2', [node.message('n2', 3)]);
    t.deepEqual([node.received, node.transport.dropped], [[], 2]);
    t.is(node.errors.length, 1);
    t.regex(node.errors.join(), /too old.*"n2".*stop all nodes/);

    await node.calledBy(t, 'n2');
    await bytes.until('data');
    transport.send('n2', [node.message('n2', 4)]);
    await bytes.until('data', 2);
    t.is(node.transport.dropped, 2, 'the node is accepted after its upgrade');
  });
}

test('with TLS, a stalled peer keeps its connection, and an unreachable one loses it', async (t) => {
  const network = tlsNetwork({ cert: NODE_CERT, key: NODE_KEY, ca: CA });
  const called = new Node('n2', [at('n1', NOWHERE)], {}, network);
  const calledPort = await called.start(t);
  const events = new Events();
  const sockets: Socket[] = [];
  // It passes on the first connection. The others are accepted without a handshake, as by the kernel of a stalled process.
  const relay = createServer((socket) => {
    socket.on('error', () => undefined).on('close', () => events.add('checked'));
    if (sockets.length > 0) return void socket.resume();
    const onward = connect(calledPort, '127.0.0.1').on('error', () => undefined);
    sockets.push(socket, onward);
    socket.pipe(onward).pipe(socket);
  });
  t.teardown(() => sockets.forEach((socket) => socket.destroy()));
  await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve));
  const node = new Node('n1', [at('n2', (relay.address() as AddressInfo).port)], {}, network);
  node.join('a');
  await node.start(t);
  await node.events.until('a opened n2');
  for (const socket of sockets) socket.unpipe();
  for (let checks = 1; checks <= 10; checks += 1) {
    node.clock.advance(1_250);
    await events.until('checked', checks);
  }
  t.is(node.events.count('a closed n2'), 0);
  relay.close();
  node.clock.advance(2_000);
  await node.events.until('a closed n2');
});
