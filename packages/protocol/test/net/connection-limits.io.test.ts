import test from 'ava';

import { ProtocolError } from '../../src/errors.ts';
import { createRequest, createResponse, encodeCommand } from '../../src/frame/command.ts';
import { ConnectionError } from '../../src/net/index.ts';
import { Recorder, dial, dialRaw, echo, request, serve, settled } from './loopback.ts';

test('if a peer does not read, later requests are reported as not sent', async (t) => {
  const server = await serve(t, new Recorder(), { frameBytesMax: 64 * 1024 * 1024 });
  const client = await dial(server, new Recorder(), {
    frameBytesMax: 64 * 1024 * 1024,
    writeBufferBytesMax: 16 * 1024 * 1024,
  });
  await server.recorder.until(() => server.recorder.opened.length === 1);
  const bystander = server.recorder.opened[0]!;
  const rawPeer = await dialRaw(server.port);
  rawPeer.pause();
  await server.recorder.until(() => server.recorder.opened.length === 2);
  const writer = server.recorder.opened[1]!;
  for (let i = 0; i < 24; i += 1) {
    writer.write(encodeCommand(request('fill', Buffer.alloc(1024 * 1024))));
    writer.flush();
  }
  await settled(() => writer.bufferedBytes);
  t.true(writer.bufferedBytes > 0);
  const before = writer.bufferedBytes;
  const error = await t.throwsAsync(writer.request(request('never'), 20), { instanceOf: ConnectionError });
  t.is(error.code, 'TIMEOUT');
  t.false(error.written);
  t.is(writer.bufferedBytes, before, 'the frame was withdrawn');
  t.false(bystander.closed);
  rawPeer.destroy();
  client.close();
  await server.listener.stop();
});

test('nothing more is read from a peer that does not read its responses', async (t) => {
  const body = Buffer.alloc(8 * 1024);
  const server = await serve(
    t,
    new Recorder((incoming, connection) => {
      connection.write(encodeCommand(createResponse(incoming, 0, { body })));
    }),
    { writeBufferBytesMax: 256 * 1024, frameBytesMax: 16 * 1024 * 1024 },
  );
  const socket = await dialRaw(server.port);
  socket.pause();
  const total = 8_000;
  for (let opaque = 1; opaque <= total; opaque += 1) {
    socket.write(encodeCommand(createRequest(105, { topic: 'a-name-of-some-length' }, undefined, opaque)));
  }
  const handled = await settled(() => server.recorder.requests.length);
  t.true(handled > 0);
  t.true(handled < total, 'reading went on although nothing was taken');
  const connection = server.recorder.opened[0]!;
  t.true(connection.bufferedBytes > 256 * 1024);
  t.false(connection.closed);

  let received = 0;
  socket.on('data', (chunk: Buffer) => {
    received += chunk.length;
  });
  socket.resume();
  await server.recorder.until(() => server.recorder.requests.length === total);
  await settled(() => received);
  t.true(received > total * body.length);
  t.is(connection.bufferedBytes, 0);
  socket.destroy();
  await server.listener.stop();
});

test('a peer with too many unread bytes is disconnected', async (t) => {
  const server = await serve(t, new Recorder(), { writeBufferBytesMax: 1_000, frameBytesMax: 10_000 });
  const socket = await dialRaw(server.port);
  socket.pause();
  await server.recorder.until(() => server.recorder.opened.length === 1);
  const connection = server.recorder.opened[0]!;
  for (let i = 0; i < 10; i += 1) connection.write(Buffer.alloc(5_000));
  await server.recorder.until(() => server.recorder.closed.length === 1);
  const error = server.recorder.closed[0]?.error;
  t.true(error instanceof ConnectionError && error.code === 'OVERFLOW');
  socket.destroy();
  await server.listener.stop();
});

test('excess requests are rejected before they are sent', async (t) => {
  const server = await serve(t, new Recorder());
  const client = await dial(server, new Recorder(), { requestsInFlightMax: 2 });
  const waiting = [client.request(request('1'), 50), client.request(request('2'), 50)];
  const error = await t.throwsAsync(client.request(request('3'), 50), { instanceOf: ConnectionError });
  t.deepEqual([error.code, error.written], ['TOO_MANY_REQUESTS', false]);
  await Promise.all(waiting.map((promise) => t.throwsAsync(promise)));
  client.close();
  await server.listener.stop();
});

test('a request that the peer would not accept does not break the connection', async (t) => {
  const server = await serve(t, new Recorder(echo), { frameBytesMax: 10_000 });
  const peerFrames = { frameBytesMax: 10_000, headerBytesMax: 1_000 };
  const client = await dial(server, new Recorder(), { frameBytesMax: 10_000, peerFrames });
  const tooLarge = [request('body', Buffer.alloc(10_000)), createRequest(105, { name: 'x'.repeat(1_000) })];
  for (const command of tooLarge) {
    await t.throwsAsync(client.request(command, 1_000), {
      instanceOf: ProtocolError,
      code: 'FRAME_TOO_LARGE',
    });
  }
  t.is((await client.request(request('small'), 1_000)).code, 0);
  client.close();
  await server.listener.stop();
});

test('an idle connection is closed', async (t) => {
  const server = await serve(t, new Recorder(echo), { idleTimeoutMs: 40 });
  const recorder = new Recorder();
  const client = await dial(server, recorder);
  await server.recorder.until(() => server.recorder.closed.length === 1);
  const error = server.recorder.closed[0]?.error;
  t.true(error instanceof ConnectionError && error.code === 'IDLE');
  await recorder.until(() => recorder.closed.length === 1);
  t.true(client.closed);
  await server.listener.stop();
});
