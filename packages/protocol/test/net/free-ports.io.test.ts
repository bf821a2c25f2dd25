import { createServer } from 'node:net';
import test from 'ava';
import { freeClientPorts, freePorts, isPortFree, VIP_PORT_DISTANCE } from '../../src/net/free-ports.ts';

/** The lowest port that Linux assigns to outgoing connections; other systems start higher. */
const OUTGOING_MIN = 32_768;

test('free ports are distinct, and no outgoing connection can take them', async (t) => {
  const ports = (await Promise.all([20, 80].map((count) => freePorts('127.0.0.1', count)))).flat();
  t.is(new Set(ports).size, 100);
  t.true(ports.every((port) => port < OUTGOING_MIN));
});

test.serial(
  'clusters that start together get their own ports and VIP channels, from few blocks',
  async (t) => {
    const wishes = Array.from({ length: 6 }, () => freeClientPorts('127.0.0.1', 20));
    const ports = (await Promise.all(wishes)).flat().flatMap((port) => [port, port - VIP_PORT_DISTANCE]);
    t.is(new Set(ports).size, 240);
    // Four blocks hold them, and each caller may have begun another.
    const blocks = new Set(ports.map((port) => Math.floor((port - 15_000) / 64)));
    t.true(blocks.size <= 12, `${blocks.size} blocks`);
  },
);

test('a port is free until something listens on it', async (t) => {
  const [port = 0] = await freePorts('127.0.0.1', 1);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ host: '127.0.0.1', port }, resolve));
  t.false(await isPortFree('127.0.0.1', port));
  await new Promise((resolve) => server.close(resolve));
  t.true(await isPortFree('127.0.0.1', port));
});

test('an address of another machine has no free ports', async (t) => {
  await t.throwsAsync(freePorts('192.0.2.1', 100), { instanceOf: RangeError, message: /192\.0\.2\.1/ });
});
