import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect as connectTcp, createServer, type AddressInfo, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { CA, NODE_CERT, NODE_KEY, STRANGER_CERT, STRANGER_KEY } from '@ledgermq/harness';
import type { Clock, LogFields } from '@ledgermq/platform';
import { createRequest } from '../../src/frame/command.ts';
import { freeClientPorts } from '../../src/net/free-ports.ts';
import { ClientTls } from '../../src/net/tls/client-tls.ts';
import { guardHttpServer } from '../../src/net/tls/guarded-server.ts';
import { ServerTls, type Certificates, type ServerTlsOptions } from '../../src/net/tls/server-tls.ts';
import { tlsErrorIn } from '../../src/net/tls/tls-error.ts';
import { reclaimPort } from '../../src/net/vip-channel.ts';
import { connect, Listener, nodeNet, RejectionLog, writeProxyHeader } from '../../src/net/index.ts';
import type { Connection, ListenerOptions, NetPorts, TlsOptions } from '../../src/net/index.ts';
import { echo, Recorder, SMALL, socketClosed } from './loopback.ts';

const HOST = '127.0.0.1';
const NODE: Certificates = { cert: NODE_CERT, key: NODE_KEY, ca: CA };
const STRANGER: Certificates = { cert: STRANGER_CERT, key: STRANGER_KEY, ca: CA };
const MODES = ['disabled', 'permissive', 'enforcing'] as const;
const PING = createRequest(1, {});
const HEADER = writeProxyHeader({
  remoteAddress: '10.1.2.3',
  remotePort: 7,
  localAddress: HOST,
  localPort: 1,
});
/** The first bytes of a handshake that never continues. */
const HELLO_START = Buffer.of(0x16, 3, 1);

type Mode = (typeof MODES)[number];

/** A program with its TLS and its log. */
class Side {
  readonly lines: string[] = [];
  readonly logger = {
    warn: (line: string, fields?: LogFields) => void this.lines.push(`${line}: ${fields?.['reason'] ?? ''}`),
  };
  readonly tls: ServerTls | null;
  readonly net: NetPorts;
  certificates = NODE;

  constructor(mode: Mode, clientAuth: ServerTlsOptions['clientAuth'] = 'none', clock = nodeNet.clock) {
    const current = (): Certificates => this.certificates;
    const options = {
      mode: mode === 'enforcing' ? mode : 'permissive',
      clientAuth,
      get certificates() {
        return current();
      },
    } as const;
    this.tls = mode === 'disabled' ? null : new ServerTls(options, { clock, logger: this.logger });
    this.net = this.tls?.secure(nodeNet) ?? nodeNet;
  }

  async listen(t: ExecutionContext, options: Partial<ListenerOptions> = {}): Promise<Served> {
    const events = new Recorder(echo);
    const log = new RejectionLog(this.logger, nodeNet.clock, 0, () => undefined);
    const listener = new Listener(
      { ...SMALL, host: HOST, port: 0, connectionsMax: 100, ...options },
      {
        onOpen: (connection) => events.onOpen(connection),
        onFrames: (frames, connection) => events.onFrames(frames, connection),
        onRefused: (why, address, reason) => {
          log.refused(why, address, reason);
          events.onRefused(why, address);
        },
        onClose: (connection, error) => {
          log.closed(connection, error);
          events.onClose(connection, error);
        },
      },
      this.net,
    );
    t.teardown(() => listener.stop());
    return { port: await listener.start(), events, listener };
  }
}

interface Served {
  readonly port: number;
  readonly events: Recorder;
  readonly listener: Listener;
}

const clientNet = (tls: true | TlsOptions): NetPorts => ({
  ...nodeNet,
  tlsConnector: new ClientTls(tls).connector,
});

function open(port: number, net: NetPorts, preamble?: Buffer): Promise<Connection> {
  return connect(HOST, port, { ...SMALL, preamble }, new Recorder(), 5_000, null, net);
}

/** `served`, `closed`, or the reason of a TLS error that is permanent. */
async function outcome(port: number, net: NetPorts, preamble?: Buffer): Promise<string> {
  try {
    const connection = await open(port, net, preamble);
    await connection.request(PING, 5_000).finally(() => connection.close());
    return 'served';
  } catch (error) {
    const tls = tlsErrorIn(error);
    return tls?.permanent === true ? tls.message : 'closed';
  }
}

function rawClient(t: ExecutionContext, port: number, bytes: Buffer | string): Socket {
  const socket = connectTcp(port, HOST).on('error', () => undefined);
  socket.write(bytes);
  t.teardown(() => socket.destroy());
  return socket;
}

for (const header of [undefined, HEADER]) {
  test(`neighbouring modes work together, and enforcing is never plain${header ? ', after a PROXY header' : ''}`, async (t) => {
    const seen: string[] = [];
    for (const serverMode of MODES) {
      for (const clientMode of MODES) {
        const [server, client] = [new Side(serverMode), new Side(clientMode)];
        const { port, events } = await server.listen(t, { isProxy: () => header !== undefined });
        const result = await outcome(port, client.net, header);
        const plain = [
          server.tls?.plainConnections.incoming ?? '-',
          client.tls?.plainConnections.outgoing ?? '-',
        ];
        seen.push(`${clientMode} to ${serverMode}: ${result} ${plain.join('')}`);
        t.is(events.requests.length, result === 'served' ? 1 : 0);
        if (result === 'served') t.is(events.opened.at(-1)?.remoteHost, header ? '10.1.2.3' : HOST);
      }
    }
    t.deepEqual(seen, [
      'disabled to disabled: served --',
      'permissive to disabled: served -1',
      'enforcing to disabled: closed -0',
      'disabled to permissive: served 1-',
      'permissive to permissive: served 00',
      'enforcing to permissive: served 00',
      'disabled to enforcing: closed 0-',
      'permissive to enforcing: served 00',
      'enforcing to enforcing: served 00',
    ]);
  });
}

test('a client of the wrong kind gets one log line that says so', async (t) => {
  const cases = [
    ['disabled', clientNet({ ca: CA }), /its client uses TLS, which is disabled on this port/],
    ['enforcing', nodeNet, /its client does not use TLS, which this port enforces/],
    ['enforcing', clientNet(true), /TLS handshake failed: .*may not trust the certificate/],
  ] as const;
  for (const [mode, net, line] of cases) {
    const server = new Side(mode);
    const { port, events } = await server.listen(t);
    for (let i = 0; i < 3; i += 1) await outcome(port, net);
    await events.until(() => events.refused.length + events.closed.length === 3);
    t.is(server.lines.length, 1);
    t.regex(server.lines.join(), line);
  }
});

test('a client verifies chain and name', async (t) => {
  const { port } = await new Side('permissive').listen(t);
  const to = (tls: true | TlsOptions): Promise<string> => outcome(port, clientNet(tls));
  t.is(await to({ ca: [STRANGER_CERT, Buffer.from(CA)] }), 'served');
  t.is(await to({ ca: CA, servername: 'localhost' }), 'served');
  t.is(await to({ rejectUnauthorized: false }), 'served');
  t.regex(await to(true), /^its certificate is not trusted/);
  t.regex(await to({ ca: STRANGER_CERT }), /^its certificate is not trusted/);
  t.regex(await to({ ca: CA, servername: 'other.test' }), /not trusted.*other\.test/);
  t.regex(await to({ ca: CA, servername: '127.0.0.2' }), /not trusted.*127\.0\.0\.2/);
});

test('invalid options of a client are named, and never quoted', (t) => {
  const cases: readonly (readonly [unknown, RegExp])[] = [
    ['true', /^tls must be/],
    [{ CA }, /^tls\.CA is not an option/],
    [{ ca: 'ca.pem' }, /^tls\.ca: .*not its name/],
    [{ ca: '' }, /^tls\.ca: /],
    [{ ca: [] }, /^tls\.ca: /],
    [{ ca: NODE_KEY }, /^tls\.ca: it has no certificate in PEM format, but a block "[A-Z ]+KEY"$/],
    [{ cert: NODE_CERT }, /need each other/],
    [{ cert: NODE_CERT, key: STRANGER_KEY }, /^tls\.key: the key does not belong to the certificate$/],
    [{ rejectUnauthorized: 'false' }, /^tls\.rejectUnauthorized/],
  ];
  for (const [options, message] of cases) t.throws(() => new ClientTls(options as TlsOptions), { message });
});

test('a server that does not trust another one says why, and goes on without TLS only if it is permissive', async (t) => {
  const server = new Side('permissive');
  server.certificates = STRANGER;
  const { port } = await server.listen(t);
  const [permissive, enforcing] = [new Side('permissive'), new Side('enforcing')];
  t.is(await outcome(port, permissive.net), 'served');
  t.regex(permissive.lines.join(), /^connecting without TLS.*not trusted/);
  t.regex(await outcome(port, enforcing.net), /not trusted/);
  t.regex(enforcing.lines.join(), /^cannot connect to a server with TLS.*not trusted/);
  t.is(server.tls?.plainConnections.incoming, 1);
});

test('client certificates are ignored, verified if present, or required', async (t) => {
  const clients = [{}, { cert: NODE_CERT, key: NODE_KEY }, { cert: STRANGER_CERT, key: STRANGER_KEY }];
  const expected = {
    none: ['served', 'served', 'served'],
    optional: ['served', 'served', 'closed'],
    required: ['the server requires a client certificate', 'served', 'closed'],
  } as const;
  for (const clientAuth of ['none', 'optional', 'required'] as const) {
    for (const [i, own] of clients.entries()) {
      const server = new Side('enforcing', clientAuth);
      const { port, events } = await server.listen(t);
      const result = await outcome(port, clientNet({ ca: CA, ...own }));
      t.is(result, expected[clientAuth][i] ?? '', `${clientAuth} ${i}`);
      t.is(events.opened.length, result === 'served' ? 1 : 0);
      if (result === 'served') continue;
      await events.until(() => events.refused.length > 0);
      t.regex(server.lines.join(), i === 0 ? /did not return a certificate/ : /certificate is not trusted/);
    }
  }
});

test('new certificates apply to new connections in both directions, and open ones stay', async (t) => {
  const [server, client] = [new Side('enforcing', 'required'), new Side('enforcing')];
  const { port } = await server.listen(t);
  const before = await open(port, client.net);
  server.certificates = { ...NODE, ca: STRANGER_CERT };
  t.is(await outcome(port, client.net), 'closed');
  client.certificates = STRANGER;
  t.is(await outcome(port, client.net), 'served');
  server.certificates = { ...STRANGER, ca: STRANGER_CERT };
  t.regex(await outcome(port, client.net), /not trusted/);
  t.is((await before.request(PING, 5_000)).code, 0);
});

test('header and handshake may arrive byte by byte, or in one piece', async (t) => {
  const { port, events } = await new Side('permissive').listen(t, { isProxy: () => true });
  for (const singleBytes of [0, HEADER.length + 8]) {
    const relay = createServer((near) => {
      const far = connectTcp({ port, host: HOST, noDelay: true }).on('error', () => undefined);
      near.on('error', () => undefined);
      near.once('data', (hello: Buffer) => {
        const bytes = Buffer.concat([HEADER, hello]);
        const send = (at: number): void => {
          if (at < singleBytes)
            far.write(bytes.subarray(at, at + 1), () => setImmediate(() => setImmediate(send, at + 1)));
          else far.write(bytes.subarray(at), () => near.pipe(far).pipe(near));
        };
        send(0);
      });
    });
    await once(relay.listen(0, HOST), 'listening');
    t.teardown(() => relay.close());
    t.is(await outcome((relay.address() as AddressInfo).port, clientNet({ ca: CA })), 'served');
    t.is(events.opened.at(-1)?.remoteAddress, '10.1.2.3:7');
  }
});

test('a handshake has a time limit', async (t) => {
  const timers: (readonly [number, () => void])[] = [];
  let begun = false;
  const isWaiting = (): boolean => timers.length === 2 && begun;
  const clock: Clock = {
    ...nodeNet.clock,
    setTimer: (ms, fn) => timers.push([ms, fn]),
    clearTimer: () => undefined,
    immediate: (fn) => {
      begun = true;
      fn();
    },
  };
  const { port, events } = await new Side('permissive', 'none', clock).listen(t);
  const closed = [HELLO_START, ''].map((bytes) => socketClosed(rawClient(t, port, bytes).resume()));
  while (!isWaiting()) await turn();
  t.deepEqual(
    timers.map(([ms]) => ms),
    [10_000, 10_000],
  );
  for (const [, expire] of timers) expire();
  await Promise.all(closed);
  t.deepEqual(events.refused.map(([why]) => why).sort(), ['stalled', 'tls-handshake']);
});

test('handshakes count as connections, give way to clients, and end with the listener', async (t) => {
  const { port, events, listener } = await new Side('enforcing').listen(t, { connectionsMax: 3 });
  for (let i = 0; i < 5; i += 1) rawClient(t, port, HELLO_START);
  await events.until(() => events.refused.length === 2);
  t.is(await outcome(port, clientNet({ ca: CA })), 'served');
  await listener.stop();
  t.deepEqual(
    events.refused.map(([why]) => why),
    ['silent', 'silent', 'silent'],
  );
});

test('the requests of one event-loop iteration travel in one TLS record', async (t) => {
  const { port, events } = await new Side('enforcing').listen(t);
  const connection = await open(port, clientNet({ ca: CA }));
  await Promise.all(Array.from({ length: 50 }, () => connection.request(PING, 5_000)));
  t.deepEqual(events.calls, [50]);
});

test('a reset and an orderly end stay distinguishable', async (t) => {
  const { port, events } = await new Side('enforcing').listen(t);
  for (const [i, reset] of [true, false].entries()) {
    const connection = await open(port, clientNet({ ca: CA }));
    await connection.request(PING, 5_000);
    if (reset) connection.reset(new Error('test'));
    else connection.close();
    await events.until(() => events.closed.length > i);
  }
  t.deepEqual(
    events.closed.map(({ error }) => error?.message),
    ['read ECONNRESET', undefined],
  );
});

test('the VIP channel follows the mode, and still yields its port', async (t) => {
  const [port = 0] = await freeClientPorts(HOST, 1);
  const server = new Side('enforcing', 'required');
  const logger = { ...server.logger, debug() {}, info() {}, error() {} };
  const { events } = await server.listen(t, { port, vipChannel: { reservedPorts: new Set(), logger } });
  t.is(await outcome(port - 2, nodeNet), 'closed');
  t.deepEqual([events.requests, events.refused], [[], [['tls-required', HOST]]]);
  t.is(await outcome(port - 2, server.net), 'served');
  t.true(await reclaimPort(HOST, port - 2, server.net));
});

test('an HTTP port follows the mode', async (t) => {
  const request = 'GET / HTTP/1.1\r\nhost: h\r\nconnection: close\r\n\r\n';
  const seen: string[] = [];
  for (const mode of MODES) {
    const server = createHttpServer((_request, response) => response.end('page'));
    guardHttpServer(server, new Side(mode).net.tlsAcceptor, (why) => seen.push(why));
    await once(server.listen(0, HOST), 'listening');
    const { port } = server.address() as AddressInfo;
    const lastLine = (socket: Socket): Promise<string> =>
      text(socket).then(
        (all) => all.trim().split('\n').at(-1) || 'closed',
        () => 'closed',
      );
    seen.push(await lastLine(rawClient(t, port, request)));
    const secure = connectTls({ port, host: HOST, ca: CA });
    secure.write(request);
    seen.push(await lastLine(secure));
    if (mode !== 'disabled') {
      rawClient(t, port, HELLO_START);
      await once(server, 'connection');
    }
    await once(server.close(), 'close');
  }
  t.deepEqual(seen, [
    ...['page', 'tls-disabled', 'closed'],
    ...['page', 'page'],
    ...['tls-required', 'This port requires TLS: use https.', 'page'],
  ]);
});

/** A clock whose timers only fire when a test calls them. */
function heldClock(): Clock & { readonly timers: (readonly [number, () => void])[] } {
  const timers: (readonly [number, () => void])[] = [];
  return {
    ...nodeNet.clock,
    timers,
    setTimer: (ms, fn) => timers.push([ms, fn]),
    clearTimer: () => undefined,
  };
}

/** A server that accepts connections and never answers. */
async function muteServer(t: ExecutionContext, onSocket: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => onSocket(socket.on('error', () => undefined).resume()));
  await once(server.listen(0, HOST), 'listening');
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('a client that gave up before it was accepted costs no handshake', async (t) => {
  const hello = await new Promise<Buffer>((resolve) => {
    void muteServer(t, (socket) => socket.once('data', resolve).once('data', () => socket.destroy())).then(
      (port) => outcome(port, clientNet({ ca: CA })),
    );
  });
  const server = new Side('enforcing');
  const { port, events } = await server.listen(t);
  // Hello and end are both in the kernel before this process accepts.
  const script = `net.connect(${port}, '${HOST}').end(Buffer.from('${hello.toString('hex')}', 'hex'), process.exit)`;
  execFileSync(process.execPath, ['-e', script]);
  await events.until(() => events.refused.length === 1);
  t.regex(server.lines.join(), /gave up waiting for its turn/);
});

test('a wave of outgoing handshakes is spread over turns of the event loop', async (t) => {
  const port = await muteServer(t, () => undefined);
  const { connector } = new ClientTls({ ca: CA });
  const stop = new AbortController();
  let begun = 0;
  const counted: typeof connector.connect = (...target) => {
    begun += 1;
    return connector.connect(...target);
  };
  const net = { ...nodeNet, tlsConnector: { ...connector, connect: counted } };
  const wave = Array.from({ length: 9 }, () =>
    connect(HOST, port, SMALL, new Recorder(), 5_000, stop.signal, net),
  );
  let most = 0;
  for (let before = 0; before < wave.length; before = begun) {
    await turn();
    most = Math.max(most, begun - before);
  }
  stop.abort();
  await Promise.allSettled(wave);
  t.true(most <= 4, `${most}`);
});

test('a silent client of a proxy has stalled, and only a part of a header is blamed on the header', async (t) => {
  const clock = heldClock();
  const events = new Recorder();
  const options = { ...SMALL, host: HOST, port: 0, connectionsMax: 10, isProxy: () => true };
  const listener = new Listener(options, events, { ...nodeNet, clock });
  t.teardown(() => listener.stop());
  const port = await listener.start();
  for (const bytes of ['', 'PROXY TCP4 ']) {
    clock.timers.length = 0;
    const socket = rawClient(t, port, bytes);
    while (clock.timers.length === 0 || socket.connecting || socket.writableLength > 0) await turn();
    await turn();
    await turn();
    clock.timers[0]?.[1]();
  }
  t.deepEqual(
    events.refused.map(([why]) => why),
    ['stalled', 'proxy-header'],
  );
});
