import test from 'ava';
import * as fc from 'fast-check';
import { PartialFrame } from '../../src/frame/partial-frame.ts';
import { createRequest, createResponse, encodeCommand } from '../../src/frame/command.ts';
import { FRAME_BYTES_MAX, frameBytes, FrameDecoder } from '../../src/frame/frame.ts';
import { sharedReadBuffer } from '../../src/frame/read-buffer.ts';
import { encodePullResponseHeader } from '../../src/headers/consume/pull-message.ts';
import { pullResponseTemplate } from '../../src/headers/consume/pull-response-template.ts';
import { BufferPool } from '../../src/net/buffer-pool.ts';
import { TurnWorld } from './turn-world.ts';

/** A connection whose socket reads the buffers of a write only when the test completes it. */
function slowPeer(world: TurnWorld) {
  const socket = world.connect(() => 0);
  const writing: { bytes: Buffer; done: (() => void) | undefined }[] = [];
  const received: Buffer[] = [];
  socket.write = (bytes: Buffer, done?: () => void) => writing.push({ bytes, done }) < 0;
  const complete = () => {
    for (const { bytes, done } of writing.splice(0)) {
      received.push(Buffer.from(bytes));
      done?.();
    }
  };
  return { connection: world.connections.at(-1)!, sent: [] as Buffer[], received, complete };
}

test('the memory of a frame is reused, and never before its write has completed', async (t) => {
  const memories = new Set<ArrayBufferLike>();
  let frames = 0;
  const action = fc.constantFrom(
    9_000,
    9_000,
    20_000,
    20_000,
    20_000,
    'turn',
    'turn',
    'complete',
    'complete',
    'close',
  );
  const property = fc.property(fc.array(fc.tuple(fc.nat(2), action), { minLength: 30 }), (steps) => {
    const world = new TurnWorld();
    const peers = [0, 1, 2].map(() => slowPeer(world));
    for (const [at, step] of steps) {
      const { connection, sent, complete } = peers[at]!;
      if (step === 'turn') world.turn();
      else if (step === 'complete') complete();
      else if (step === 'close') connection.close();
      else if (!connection.closed) {
        const frame = connection.allocate(Number(step)).fill(++frames);
        memories.add(frame.buffer);
        sent.push(Buffer.from(frame));
        connection.write(frame);
      }
    }
    world.turn();
    for (const { complete } of [...peers, ...peers]) complete();
    return peers.every(({ sent, received }) => Buffer.concat(sent).equals(Buffer.concat(received)));
  });
  await fc.assert(property);
  t.true(memories.size < 0.8 * frames, `${memories.size} buffers for ${frames} frames`);
});

test('the pool keeps 16 buffers, and gives none to a much smaller frame', (t) => {
  const pool = new BufferPool();
  const given = Array.from({ length: 40 }, () => pool.take(20_000)!);
  for (const buffer of given) pool.give(buffer);
  t.false(given.includes(pool.take(10_000)!));
  t.is(given.filter(() => given.includes(pool.take(20_100)!)).length, 16);
  t.deepEqual([pool.take(100), pool.take(1_000_000)], [null, null]);
});

test('an incomplete frame keeps nothing in the shared read buffer', (t) => {
  const frame = encodeCommand(createRequest(1, {}, Buffer.alloc(700_000, 'seven b')));
  const decoder = new FrameDecoder({ frameBytesMax: FRAME_BYTES_MAX });
  const shared = sharedReadBuffer();
  const frames = [];
  for (let at = 0; at < frame.length; at += shared.length)
    frames.push(...decoder.push(shared.subarray(0, frame.copy(shared, 0, at))));
  t.true(frameBytes(frames[0]!).equals(frame));
});

test('the template of a pull response overwrites used memory with the bytes of the general encoder', async (t) => {
  const offset = fc.maxSafeNat();
  const fields = {
    suggestWhichBrokerId: fc.nat(9),
    nextBeginOffset: offset,
    minOffset: offset,
    maxOffset: offset,
  };
  const property = fc.property(fc.integer(), fc.record(fields), fc.nat(50), (opaque, offsets, bytes) => {
    const extFields = encodePullResponseHeader({ ...offsets, topicSysFlag: 0, groupSysFlag: 0 });
    const parts = { extFields, remark: 'FOUND', body: Buffer.alloc(bytes, 255) };
    t.deepEqual(
      pullResponseTemplate(opaque, offsets, bytes, (size) => Buffer.alloc(size, 255)),
      encodeCommand(createResponse({ opaque, serializeType: 0 }, 0, parts)),
    );
  });
  await fc.assert(property);
});

test('small frames that wait for a stalled peer keep no other memory', (t) => {
  const world = new TurnWorld();
  const socket = world.connect(() => 0);
  const writes: { bytes: Buffer; done: (() => void) | undefined }[] = [];
  socket.write = (bytes: Buffer, done?: () => void) => writes.push({ bytes, done }) < 0;
  const connection = world.connections.at(-1)!;
  connection.write(Buffer.from('first'));
  world.turn();
  world.now += 10;
  connection.write(Buffer.from('second'));
  writes[0]?.done?.();
  t.deepEqual([String(writes[1]?.bytes), writes[1]?.bytes.buffer.byteLength], ['second', 6]);
});

test('an incomplete frame keeps only the memory that it reports', (t) => {
  const partial = new PartialFrame(100);
  partial.add(Buffer.alloc(50), 0);
  partial.add(Buffer.alloc(50), 0);
  t.is(partial.join().buffer.byteLength, partial.reservedBytes);
});
