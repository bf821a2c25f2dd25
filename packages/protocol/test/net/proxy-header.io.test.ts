import test from 'ava';
import * as fc from 'fast-check';
import { readProxyHeader, writeProxyHeader, writeSignedProxyHeader } from '../../src/net/proxy-header.ts';
import { encodeCommand } from '../../src/frame/command.ts';
import { Recorder, dialRaw, echo, request, serve, settled, socketClosed } from './loopback.ts';

const SIGNATURE = '0d0a0d0a000d0a515549540a';
/** As HAProxy sends it, with an empty NOOP field. */
const BINARY_IPV4 = Buffer.from(
  `${SIGNATURE}2111000f` + 'c0a80001' + '0a000002' + '1f902a9f' + '040000',
  'hex',
);

test('version 1 and 2 name both ends of the connection', (t) => {
  const connection = {
    remoteAddress: '192.168.0.1',
    remotePort: 8080,
    localAddress: '10.0.0.2',
    localPort: 10911,
  };
  const text = Buffer.from('PROXY TCP4 192.168.0.1 10.0.0.2 8080 10911\r\nrest');
  t.deepEqual(readProxyHeader(text), { type: 'header', bytes: text.length - 4, connection });
  t.deepEqual(readProxyHeader(BINARY_IPV4), { type: 'header', bytes: BINARY_IPV4.length, connection });
  const six = Buffer.from(
    `${SIGNATURE}21210024${'20010db8000000000000000000000001'}${'0'.repeat(31)}1` + '00010002',
    'hex',
  );
  const read = readProxyHeader(six);
  t.is(read.type === 'header' ? read.connection?.remoteAddress : null, '2001:db8::1');
  t.is(read.type === 'header' ? read.connection?.localAddress : null, '::1');
});

test('a proxy that speaks for itself gives no address', (t) => {
  const local = Buffer.from(`${SIGNATURE}20000000`, 'hex');
  t.deepEqual(readProxyHeader(local), { type: 'header', bytes: 16, connection: null });
  t.deepEqual(readProxyHeader(Buffer.from('PROXY UNKNOWN\r\n')), {
    type: 'header',
    bytes: 15,
    connection: null,
  });
});

test('invalid headers are recognised after few bytes', (t) => {
  const invalid = [
    `PROXY ${'x'.repeat(200)}`,
    'PROXY TCP4 192.168.0.1 10.0.0.2 8080\r\n',
    'PROXY TCP4 192.168.0.1 10.0.0.2 80800 1\r\n',
    'PROXY TCP6 192.168.0.1 10.0.0.2 8080 1\r\n',
    'PROXY \r\n',
  ].map((text) => Buffer.from(text));
  const binary = [`${SIGNATURE}2f110000`, `${SIGNATURE}2111ffff`, `${SIGNATURE}2111000400000000`];
  for (const data of [...invalid, ...binary.map((hex) => Buffer.from(hex, 'hex'))]) {
    t.is(readProxyHeader(data).type, 'invalid', data.toString('latin1'));
  }
});

test('every header can be read again, and no prefix of one is taken for anything else', async (t) => {
  const end = fc.record({ host: fc.ipV4(), port: fc.integer({ min: 0, max: 65_535 }) });
  const six = fc.record({
    host: fc.constantFrom('::1', '2001:db8::7'),
    port: fc.integer({ min: 0, max: 9 }),
  });
  await fc.assert(
    fc.property(fc.oneof(fc.tuple(end, end), fc.tuple(six, six)), ([remote, local]) => {
      const connection = {
        remoteAddress: remote.host,
        remotePort: remote.port,
        localAddress: local.host,
        localPort: local.port,
      };
      const bytes = writeProxyHeader(connection);
      for (let length = 0; length < bytes.length; length += 1) {
        if (readProxyHeader(bytes.subarray(0, length)).type !== 'incomplete') return false;
      }
      const read = readProxyHeader(bytes);
      return read.type === 'header' && JSON.stringify(read.connection) === JSON.stringify(connection);
    }),
  );
  t.pass();
});

test('a frame is not a header', (t) => {
  t.is(readProxyHeader(encodeCommand(request('t'))).type, 'none');
  t.is(readProxyHeader(Buffer.from([0])).type, 'none');
});

test('a listener takes the address from a proxy, in pieces too, and serves others of that host without', async (t) => {
  const server = await serve(t, new Recorder(echo), { isProxy: (host) => host === '127.0.0.1' });
  const proxied = await dialRaw(server.port);
  const data = Buffer.concat([BINARY_IPV4, encodeCommand(request('proxied'))]);
  for (const byte of data.subarray(0, 30)) {
    proxied.write(Buffer.from([byte]));
    await new Promise((resolve) => setImmediate(resolve));
  }
  proxied.write(data.subarray(30));
  await server.recorder.until(() => server.recorder.requests.length === 1);
  t.is(server.recorder.opened[0]?.remoteAddress, '192.168.0.1:8080');
  t.is(server.recorder.opened[0]?.localAddress, '10.0.0.2:10911');
  const plain = await dialRaw(server.port);
  plain.write(encodeCommand(request('plain')));
  await server.recorder.until(() => server.recorder.requests.length === 2);
  t.is(server.recorder.opened[1]?.remoteHost, '127.0.0.1');
  proxied.destroy();
  plain.destroy();
});

test('from any other host a header closes the connection', async (t) => {
  const server = await serve(t, new Recorder(echo));
  const socket = await dialRaw(server.port);
  socket.write(BINARY_IPV4);
  socket.resume();
  await socketClosed(socket);
  t.is(server.recorder.requests.length, 0);
});

test('a listener that stops closes proxied connections that have said nothing', async (t) => {
  const server = await serve(t, new Recorder(echo), { isProxy: () => true });
  const socket = await dialRaw(server.port);
  socket.resume();
  // Several iterations of the event loop, in which the listener accepts the connection.
  await settled(() => 0);
  await server.listener.stop();
  await socketClosed(socket);
  t.pass();
});

test('a signed header has the address of any client, and the signature of all that it names', (t) => {
  const signed = new Set<string>();
  for (const [remoteAddress, localAddress, remotePort, expected] of [
    ['192.168.0.1', '10.0.0.2', 1, ['192.168.0.1', '10.0.0.2']],
    ['192.168.0.1', '10.0.0.2', 65_535, ['192.168.0.1', '10.0.0.2']],
    ['192.168.0.1', '::1', 1, ['192.168.0.1', '0.0.0.0']],
    ['fe80::1%eth0', 'fe80::2%eth0', 1, ['fe80::1', 'fe80::2']],
  ] as const) {
    let addresses = '';
    const bytes = writeSignedProxyHeader(
      { remoteAddress, remotePort, localAddress, localPort: 10_911 },
      (text) => {
        addresses = text;
        return 'a signature';
      },
    );
    signed.add(addresses);
    t.deepEqual(readProxyHeader(Buffer.concat([bytes, Buffer.from('rest')])), {
      type: 'header',
      bytes: bytes.length,
      connection: { remoteAddress: expected[0], remotePort, localAddress: expected[1], localPort: 10_911 },
      signature: { addresses, text: 'a signature' },
    });
  }
  t.is(signed.size, 4);
});

test('from a host that is no proxy, a listener takes only a header with an accepted signature', async (t) => {
  const gateways = { expected: true, accepts: (_: string, signature: string) => signature === 'right' };
  const server = await serve(t, new Recorder(echo), { gateways });
  const ends = {
    remoteAddress: '192.168.0.1',
    remotePort: 8080,
    localAddress: '10.0.0.2',
    localPort: 10_911,
  };
  const dial = async (header: Buffer) => {
    const socket = await dialRaw(server.port);
    socket.write(Buffer.concat([header, encodeCommand(request('t'))]));
    return socket.resume();
  };
  for (const header of [BINARY_IPV4, writeProxyHeader(ends), writeSignedProxyHeader(ends, () => 'wrong')])
    await socketClosed(await dial(header));
  t.is(server.recorder.opened.length, 0);
  const socket = await dial(writeSignedProxyHeader(ends, () => 'right'));
  await server.recorder.until(() => server.recorder.requests.length === 1);
  t.is(server.recorder.opened[0]?.remoteAddress, '192.168.0.1:8080');
  socket.destroy();
});
