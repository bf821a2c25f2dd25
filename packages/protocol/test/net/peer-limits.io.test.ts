import test from 'ava';

import { until } from '@ledgermq/harness';
import { createRequest, createResponse, decodeCommand, encodeCommand } from '../../src/frame/command.ts';
import type { Frame } from '../../src/frame/frame.ts';
import { ConnectionError, Listener, MemoryBudget } from '../../src/net/index.ts';
import type { Connection } from '../../src/net/index.ts';
import type { PeerLimits } from '../../src/net/connection-options.ts';
import { Recorder, SMALL, dial, dialRaw, echo, request, serve, settled } from './loopback.ts';

const KIB = 1024;

function limits(change: Partial<PeerLimits> = {}): PeerLimits {
  return {
    headerBytesMax: 64 * KIB,
    frameTimeoutMs: 60_000,
    memory: new MemoryBudget(64 * KIB * KIB),
    ...change,
  };
}

/** The start of a frame that declares a length of `total` but contains only `bytes` bytes. */
function beginning(total: number, bytes: number): Buffer {
  const begun = Buffer.alloc(8 + bytes);
  begun.writeInt32BE(total, 0);
  return begun;
}

test('a header above the limit for unknown peers closes the connection', async (t) => {
  const server = await serve(t, new Recorder(echo), { peerLimits: limits({ headerBytesMax: 1_000 }) });
  const client = await dial(server);
  await client.request(request('a'.repeat(500)), 5_000);
  await t.throwsAsync(client.request(request('a'.repeat(1_500)), 5_000), { instanceOf: ConnectionError });
});

test('memory that is announced but not used is not allocated', async (t) => {
  const memory = new MemoryBudget(4 * KIB * KIB);
  const options = { peerLimits: limits({ memory }), frameBytesMax: 16 * KIB * KIB };
  const server = await serve(t, new Recorder(echo), options);
  const sockets = await Promise.all(Array.from({ length: 80 }, () => dialRaw(server.port)));
  for (const socket of sockets) socket.write(beginning(16_000_000, 1));
  const client = await dial(server);
  await client.request(request('after them'), 5_000);
  t.is(memory.evictions, 0);
  t.true(memory.used <= 80 * 8 * KIB);
  for (const socket of sockets) socket.destroy();
  client.close();
  await server.listener.stop();
  t.is(await settled(() => memory.used), 0);
});

test('if incomplete frames use all memory, the limit holds and other clients are served', async (t) => {
  const memory = new MemoryBudget(2 * KIB * KIB);
  const options = { peerLimits: limits({ memory }), frameBytesMax: 16 * KIB * KIB };
  const server = await serve(t, new Recorder(echo), options);
  const sockets = await Promise.all(Array.from({ length: 20 }, () => dialRaw(server.port)));
  for (const socket of sockets) socket.write(beginning(16_000_000, 500 * KIB));
  await server.recorder.until(() => server.recorder.closed.length > 10);
  t.true(memory.used <= memory.bytesMax);
  t.is(memory.evictions, server.recorder.closed.length);
  const client = await dial(server);
  t.is((await client.request(request('still'), 5_000)).extFields['topic'], 'still');
  for (const socket of sockets) socket.destroy();
  client.close();
});

test('a peer that closes its side before its requests are executed has not closed the connection cleanly', async (t) => {
  const closed = new Promise<Error | null>((resolve) => {
    const handler = {
      onFrames: (frames: readonly Frame[], connection: Connection): void => connection.postpone(frames),
      onClose: (_: Connection, error: Error | null): void => resolve(error),
    };
    const listener = new Listener({ ...SMALL, host: '127.0.0.1', port: 0, connectionsMax: 10 }, handler);
    t.teardown(() => listener.stop());
    void listener
      .start()
      .then(dialRaw)
      .then((socket) => socket.end(encodeCommand(createRequest(105, {}))));
  });
  t.true((await closed) instanceof ConnectionError);
});

test('postponed requests are executed later, in order and once', async (t) => {
  const seen: number[] = [];
  let turns = 0;
  const handler = {
    onFrames: (frames: readonly Frame[], connection: Connection): void => {
      turns += 1;
      for (const [i, frame] of frames.entries()) {
        if (i > 0 && connection.mustWait) {
          connection.postpone(frames.slice(i));
          return;
        }
        const command = decodeCommand(frame);
        seen.push(command.opaque);
        const end = performance.now() + 2;
        while (performance.now() < end);
        connection.write(encodeCommand(createResponse(command, 0)));
      }
    },
    onClose: (): void => undefined,
  };
  const listener = new Listener({ ...SMALL, host: '127.0.0.1', port: 0, connectionsMax: 10 }, handler);
  t.teardown(() => listener.stop());
  const socket = await dialRaw(await listener.start());
  const opaques = Array.from({ length: 60 }, (_, i) => i + 1);
  const frames = opaques.map((opaque) => encodeCommand(createRequest(105, {}, undefined, opaque)));
  socket.write(Buffer.concat(frames));
  await until(() => seen.length >= 60, 'all requests have arrived');
  t.deepEqual(seen, opaques);
  t.true(turns >= 10, `120 ms of work in ${turns} turns`);
  socket.destroy();
});
