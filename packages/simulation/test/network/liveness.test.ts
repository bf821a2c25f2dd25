import test from 'ava';
import { createRequest } from '@ledgermq/protocol';
import {
  connect,
  CONNECTION_DEFAULTS,
  type Connection,
  type ConnectionOptions,
  type TlsConnector,
} from '@ledgermq/protocol/net';
import { PORT, SmallServers } from './small-servers.ts';

const TIMEOUT_MS = 2_000;
const HANDLER = { onFrames: () => undefined, onClose: () => undefined };
const LARGE = Buffer.alloc(2_000_000);

async function open(
  machines: SmallServers,
  more: Partial<ConnectionOptions> = {},
  port = PORT,
): Promise<Connection> {
  const options = { ...CONNECTION_DEFAULTS, liveness: { timeoutMs: TIMEOUT_MS }, ...more };
  const connection = await machines.on('app', ({ net }) =>
    connect('server', port, options, HANDLER, 1_000, null, net),
  );
  await machines.pass(100);
  return connection;
}

/** Whether a request is answered, and after what time that is known. */
async function ask(
  machines: SmallServers,
  connection: Connection,
  body?: Buffer,
): Promise<[boolean, number]> {
  const from = machines.now;
  const response = await machines.on('app', () =>
    connection.request(createRequest(1, {}, body), 100_000).catch(() => null),
  );
  return [response !== null, machines.now - from];
}

for (const [way, preamble] of [
  ['', undefined],
  [' with a PROXY header', Buffer.from('PROXY TCP4 10.9.9.9 10.0.0.2 1 2\r\n')],
] as const) {
  test.serial(`a forgotten connection${way} is closed on both sides`, (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => ({}), { isProxy: () => preamble !== undefined });
      const connection = await open(machines, { preamble });
      const [far] = machines.host('server').machine.sockets();
      machines.network.forget(() => true);
      const [answered, ms] = await ask(machines, connection);
      t.true(!answered && ms <= TIMEOUT_MS);
      await open(machines, { preamble });
      t.true(far?.destroyed);
    }),
  );
}

for (const id of ['app', 'server']) {
  test.serial(`a connection that loses only what the ${id} sends is closed`, (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => ({}));
      const connection = await open(machines);
      for (const socket of machines.host(id).machine.sockets()) socket.cork();
      const [answered, ms] = await ask(machines, connection);
      t.true(!answered && ms <= TIMEOUT_MS);
    }),
  );

  test.serial(`a frame of the ${id} may take more than 20 s`, (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => (id === 'server' ? { body: LARGE } : {}));
      const connection = await open(machines);
      machines.network.slow(id, id === 'app' ? 'server' : 'app', 200);
      const [answered, ms] = await ask(machines, connection, id === 'app' ? LARGE : undefined);
      t.true(answered && ms > 20_000);
    }),
  );
}

test.serial('back-pressure closes no connection, and its pongs do not count as responses', (t) =>
  SmallServers.run(async (machines) => {
    await machines.serve('server', (_, from) => {
      from.postponeFor(80_000, []);
      return {};
    });
    const connection = await open(machines);
    await ask(machines, connection);
    const { lastReceivedMs } = connection;
    await machines.pass(5_000);
    t.is(connection.lastReceivedMs, lastReceivedMs);
    const [answered, ms] = await ask(machines, connection);
    t.true(answered && ms > 70_000);
    connection.pinger?.closeWhenRead();
    await machines.pass(79_000);
    t.false(connection.closed);
    await machines.pass(2_000);
    t.true(connection.closed);
  }),
);

for (const connectionsMax of [1, 100]) {
  test.serial(
    `a server with ${connectionsMax} slots may wake from a stall, read the probe first, and stall again`,
    (t) =>
      SmallServers.run(async (machines) => {
        await machines.serve('server', () => ({}), { connectionsMax });
        const connection = await open(machines, { liveness: { timeoutMs: TIMEOUT_MS, listens: () => true } });
        await ask(machines, connection);
        const server = machines.host('server');
        const [far] = server.machine.sockets();
        far?.pause();
        server.pause();
        await machines.pass(20_000);
        server.resume();
        await machines.pass(200);
        server.pause();
        await machines.pass(5_000);
        far?.resume();
        server.resume();
        await machines.pass(5_000);
        t.false(connection.closed);
        t.is(server.machine.sockets().length, 1);
      }),
  );
}

test.serial('a probe may have a slow TLS handshake, also if most pings are skipped', (t) =>
  SmallServers.run(async (machines) => {
    await machines.serve('server', () => ({}));
    let pings = 0;
    const liveness = { timeoutMs: TIMEOUT_MS, skips: () => pings++ % 5 !== 0 };
    const connection = await machines.on('app', ({ net }) => {
      const tlsConnector: TlsConnector = {
        connect(host, port) {
          const socket = net.network.connect(host, port);
          socket.cork();
          net.clock.setTimer(2_000, () => socket.uncork());
          return socket;
        },
      };
      return connect('server', PORT, { ...CONNECTION_DEFAULTS, liveness }, HANDLER, 1_000, null, {
        ...net,
        tlsConnector,
      });
    });
    machines.network.forget(() => true);
    const [answered, ms] = await ask(machines, connection);
    t.true(!answered && ms < 7_000);
  }),
);

test.serial(
  'a server that keeps answering late is spared further TLS handshakes, and its loss is still noticed',
  (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => ({}));
      let handshakes = 0;
      const connection = await machines.on('app', ({ net }) => {
        const tlsConnector: TlsConnector = {
          connect(host, port) {
            handshakes += 1;
            return net.network.connect(host, port);
          },
        };
        const options = { ...CONNECTION_DEFAULTS, liveness: { timeoutMs: TIMEOUT_MS, listens: () => true } };
        return connect('server', PORT, options, HANDLER, 1_000, null, { ...net, tlsConnector });
      });
      for (let turn = 0; turn < 50; turn += 1) {
        machines.host('server').pause();
        await machines.pass(700);
        machines.host('server').resume();
        await machines.pass(1);
      }
      t.is(handshakes, 2);
      t.false(connection.closed);
      machines.network.forget(() => true);
      const [answered, ms] = await ask(machines, connection);
      t.true(!answered && ms <= 1.5 * TIMEOUT_MS, `${ms}`);
    }),
);

test.serial(
  'a slow server gets no TLS handshake when a rest ends, and a forgotten connection is still lost soon',
  (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => ({}));
      let handshakes = 0;
      const connection = await machines.on('app', ({ net }) => {
        const tlsConnector: TlsConnector = {
          connect(host, port) {
            handshakes += 1;
            return net.network.connect(host, port);
          },
        };
        const liveness = { timeoutMs: 5_000, rests: () => true };
        return connect('server', PORT, { ...CONNECTION_DEFAULTS, liveness }, HANDLER, 1_000, null, {
          ...net,
          tlsConnector,
        });
      });
      const doubt = (): Promise<void> =>
        machines.on('app', () => Promise.resolve(connection.pinger?.doubt()));
      for (let lateMs = 100; lateMs <= 550; lateMs += 50) {
        await machines.pass(4_400);
        machines.host('server').pause();
        await doubt();
        await machines.pass(lateMs);
        machines.host('server').resume();
      }
      await machines.pass(4_400);
      t.deepEqual([handshakes, connection.closed], [1, false]);
      machines.network.forget(() => true);
      await doubt();
      await machines.pass(1_200);
      t.true(connection.closed);
    }),
);

for (const cause of ['a slow TLS record', 'the accept queue'] as const) {
  test.serial(`if ${cause} delays each new connection, one of them waits long enough`, (t) =>
    SmallServers.run(async (machines) => {
      await machines.serve('server', () => ({}));
      const { pinger } = await open(machines);
      const isTls = cause === 'a slow TLS record';
      const liveness = { timeoutMs: TIMEOUT_MS, ...(isTls ? {} : { witness: () => pinger }) };
      const attempt = async (): Promise<boolean> => {
        const connection = await machines.on('app', async ({ net }) => {
          const tlsConnector: TlsConnector = { connect: (host, port) => net.network.connect(host, port) };
          const options = { ...CONNECTION_DEFAULTS, liveness };
          const opened = await connect(
            'server',
            PORT,
            options,
            HANDLER,
            1_000,
            null,
            isTls ? { ...net, tlsConnector } : net,
          );
          const socket = machines.host('app').machine.sockets().at(-1);
          socket?.pause();
          net.clock.setTimer(4_000, () => socket?.resume());
          return opened;
        });
        return (await ask(machines, connection))[0];
      };
      t.deepEqual([await attempt(), await attempt(), await attempt()], [false, false, true]);
      await machines.pass(60_000);
      t.false(await attempt());
    }),
  );
}

test.serial('a server that answers no pings may be silent for a minute', (t) =>
  SmallServers.run(async (machines) => {
    await machines.serve('server', () => ({}));
    await machines.on('server', ({ net }) => {
      const server = net.network.createServer((socket) => socket.on('error', () => undefined));
      return new Promise<void>((resolve) => server.listen(1, 'server', resolve));
    });
    const [, ms] = await ask(machines, await open(machines, {}, 1));
    t.true(ms > 58_000 && ms <= 60_000);
  }),
);
