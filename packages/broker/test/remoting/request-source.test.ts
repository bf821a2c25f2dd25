import test from 'ava';
import { createRequest, encodeCommand, FrameDecoder, RequestCode } from '@ledgermq/protocol';
import { commandOf, copyOf } from '../../src/remoting/request-source.ts';

test('the copy of a waiting request keeps no other memory', (t) => {
  const command = createRequest(RequestCode.PULL_MESSAGE, { topic: 'T' }, Buffer.from('body'));
  const frame = new FrameDecoder({ frameBytesMax: 1_000 }).push(encodeCommand(command))[0]!;
  for (const source of [frame, command]) {
    const copy = copyOf(source);
    t.deepEqual(commandOf(copy), commandOf(source));
    for (const part of 'header' in copy ? [copy.header, copy.body] : [copy.body])
      t.is(part.buffer.byteLength, part.length);
  }
});
