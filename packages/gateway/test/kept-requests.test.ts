import test from 'ava';
import { createRequest, encodeCommand, FrameDecoder, RequestCode } from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ClientSession } from '../src/relay/client-session.ts';
import { Introduction } from '../src/relay/introduction.ts';
import { TestClock } from './test-clock.ts';

test('the requests that introduce a client keep no other memory', (t) => {
  const introduction = new Introduction();
  for (const code of [RequestCode.HEART_BEAT, RequestCode.UNREGISTER_CLIENT])
    introduction.note(code, encodeCommand(createRequest(code, {})));
  t.is(introduction.frames.length, 2);
  for (const frame of introduction.frames) t.is(frame.buffer.byteLength, frame.length);
});

test("waiting pulls keep no blocks of Node's pool", async (t) => {
  let held = 0;
  const session = new ClientSession({} as Connection, {
    net: new TestClock().net,
    memory: { take: (bytes) => (held += bytes) > 0, give: () => undefined },
    backlog: { add: (bytes) => (held += bytes), remove: () => undefined },
    target: () => null,
    stillAnswers: () => Promise.resolve(false),
    isFollower: () => false,
    headerWriter: () => null,
    whenThereIsTime: (task) => task(),
  });
  const blocks: WeakRef<ArrayBufferLike>[] = [];
  for (let opaque = 0; opaque < 100; opaque += 1) {
    const pull = encodeCommand({ ...createRequest(RequestCode.PULL_MESSAGE, { topic: 'T' }), opaque });
    session.onFrames(new FrameDecoder({ frameBytesMax: 1_000 }).push(pull));
    // Other work fills the block.
    for (let i = 0; i < 4; i += 1) Buffer.allocUnsafe(Buffer.poolSize / 4);
    blocks.push(new WeakRef(pull.buffer));
  }
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  t.true(held > 0);
  t.true(blocks.filter((block) => block.deref() !== undefined).length < 10);
  session.end(null);
});
