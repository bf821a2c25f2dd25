import { layoutOnFreePorts } from '@ledgermq/cluster';
import test, { type ExecutionContext } from 'ava';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { ProxyNetwork } from '../../src/chaos/network/proxy-network.ts';
import { Link } from '../../src/chaos/network/link.ts';

test('the effects of a link add up', (t) => {
  const link = new Link('a', 'b');
  const delay = { effect: { delayMs: 30 }, packets: 0 };
  link.add(delay);
  link.add({ effect: { bytesPerSecond: 1_000 }, packets: 0 });
  const noChance = (): number => 0.99;
  t.is(link.arrival(50, 0, noChance), 50);
  t.is(link.arrival(50, 0, noChance), 100, 'the throttled link is busy with the first packet');
  t.is(link.arrival(1, 1_000, noChance), 1_030);
  t.is(delay.packets, 3);
});

test('a lost packet arrives after a retransmission', (t) => {
  const link = new Link('a', 'b');
  link.add({ effect: { lossRate: 0.5 }, packets: 0 });
  const draws = [0.1, 0.1, 0.9];
  t.is(
    link.arrival(1, 0, () => draws.shift() ?? 1),
    600,
  );
});

/** Connects node n1 to the peer port of n2 through the proxies. */
async function connected(t: ExecutionContext) {
  const layout = await layoutOnFreePorts({ nodes: 2, groups: 1, dataDir: '' });
  const address = layout.nodes[1]?.peerAddress ?? '';
  const server = createServer();
  server.listen(Number(address.split(':')[1]), layout.host);
  const network = new ProxyNetwork(layout);
  await network.open();
  t.teardown(() => {
    server.close();
    return network.close();
  });
  const [host = '', port = ''] = network.addressFor('n1', address).split(':');
  const open = async () => {
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    const near = connect(Number(port), host);
    near.on('error', () => undefined);
    near.write('hello');
    const [far] = await accepted;
    far.on('error', () => undefined);
    t.is(String((await once(far, 'data'))[0]), 'hello');
    return { near, far };
  };
  return { network, ...(await open()), again: open };
}

/** `once` would reject if the connection is reset. */
function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()));
}

test('a cut link delivers everything after it is restored, also the end of the connection', async (t) => {
  const { network, near, far } = await connected(t);
  const received: string[] = [];
  far.on('data', (bytes) => received.push(String(bytes)));
  const ended = once(far, 'close');
  const fault = await network.apply({ cut: true }, (from, to) => from === 'n1' && to === 'n2');
  near.end('late');
  far.write('the other way');
  t.is(String((await once(near, 'data'))[0]), 'the other way');
  t.deepEqual(received, []);
  t.true((await fault.end()) > 0);
  await ended;
  t.deepEqual(received, ['late']);
});

test('a half-open connection ends for the side that opened it only', async (t) => {
  const { network, near, far } = await connected(t);
  let hasEnded = false;
  const ended = closed(far).then(() => (hasEnded = true));
  const fault = await network.halfClose((from) => from === 'n1');
  await closed(near);
  far.write('nobody reads this');
  t.false(hasEnded);
  t.is(await fault.end(), 1);
  await ended;
});

test('a forgotten connection carries neither data nor its end, while a new one works', async (t) => {
  const { network, near, far, again } = await connected(t);
  const events: string[] = [];
  for (const event of ['data', 'close']) far.on(event, () => events.push(event));
  t.is(await network.forget((from) => from === 'n1').end(), 1);
  near.end('lost');
  await again();
  t.deepEqual(events, []);
});
