import test from 'ava';

import { connect, CONNECTION_DEFAULTS, ConnectionError, MemoryBudget } from '../../src/net/index.ts';
import { Recorder, dial, dialRaw, echo, request, serve, socketClosed } from './loopback.ts';

test('a peer that does not complete or start a frame is disconnected, others are not', async (t) => {
  const peerLimits = { headerBytesMax: 2 ** 16, frameTimeoutMs: 300, memory: new MemoryBudget(2 ** 26) };
  const server = await serve(t, new Recorder(echo), { peerLimits });
  const silent = await dialRaw(server.port);
  const half = await dialRaw(server.port);
  // The first bytes of a frame of 100.
  half.write(Buffer.concat([Buffer.of(0, 0, 0, 100), Buffer.alloc(14)]));
  const trickling = setInterval(() => half.write(Buffer.alloc(1)), 50);
  t.teardown(() => clearInterval(trickling));
  const client = await dial(server);
  await client.request(request('first'), 5_000);
  await Promise.all([socketClosed(silent), socketClosed(half)]);
  await server.recorder.until(() => server.recorder.closed.length === 2);
  for (const { error } of server.recorder.closed) {
    t.true(error instanceof ConnectionError && error.code === 'STALLED');
  }
  t.is((await client.request(request('still'), 5_000)).extFields['topic'], 'still');
  client.close();
});

test('a response that is unread because the event loop was blocked does not count as a timeout', async (t) => {
  const server = await serve(
    t,
    new Recorder((incoming, connection) => {
      echo(incoming, connection);
      connection.flush();
      // Both ends are in this process: the response stays in the kernel while this loop blocks the event loop.
      const end = performance.now() + 150;
      while (performance.now() < end);
    }),
  );
  const client = await dial(server);
  const response = await client.request(request('t'), 40);
  t.is(response.extFields['topic'], 't');
  client.close();
  await server.listener.stop();
});

test('a connection that is accepted while the event loop is blocked does not time out', async (t) => {
  const server = await serve(t, new Recorder(echo));
  const connecting = connect('127.0.0.1', server.port, CONNECTION_DEFAULTS, new Recorder(), 40);
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150));
  const client = await connecting;
  t.false(client.closed);
  client.close();
});
