import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type sendUnaryData } from '@grpc/grpc-js';
import test from 'ava';
import { nodeNet } from '@ledgermq/protocol/net';
import { SERVICE } from '../src/grpc/calls/service.ts';
import { ArrivingSends } from '../src/grpc/http2/arriving-sends.ts';
import { MeteredCall } from '../src/grpc/http2/metered-call.ts';

const EMPTY_MESSAGE = Buffer.alloc(5);

test('only an overloaded connection refuses a send by its headers, while 256 others are arriving', async (t) => {
  let now = 0;
  let executed = 0;
  const sends = new ArrivingSends({ ...nodeNet.clock, monotonic: () => now }, () => Buffer.from('busy'));
  const server = new Server({
    interceptors: [(_method, call) => new MeteredCall(sends.admit(call), () => undefined)],
  });
  t.teardown(() => server.forceShutdown());
  server.addService(SERVICE, {
    SendMessage(_call: unknown, respond: sendUnaryData<Buffer>) {
      executed += 1;
      respond(null, Buffer.from('stored'));
    },
  });
  const port = await promisify(server.bindAsync.bind(server))(
    '127.0.0.1:0',
    ServerCredentials.createInsecure(),
  );
  const session = connect(`http://127.0.0.1:${port}`, { peerMaxConcurrentStreams: 1_000 });
  t.teardown(() => session.destroy());
  const begin = () => {
    const headers = {
      ':method': 'POST',
      ':path': SERVICE['SendMessage']?.path,
      'content-type': 'application/grpc',
    };
    const stream = session.request(headers);
    let text = '';
    let status: unknown;
    stream.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
    stream.on('trailers', (trailers: Record<string, unknown>) => (status = trailers['grpc-status']));
    const closed = once(stream, 'close').then(() => `${text.slice(EMPTY_MESSAGE.length)} ${String(status)}`);
    const finish = () => {
      stream.end(EMPTY_MESSAGE);
      return closed;
    };
    return { stream, closed, finish };
  };

  sends.overloaded();
  const arriving = Array.from({ length: 256 }, begin);
  const refused = begin();
  t.is(await refused.closed, 'busy 0');
  t.is(refused.stream.rstCode, constants.NGHTTP2_NO_ERROR);
  t.is(await begin().finish(), 'busy 0');
  t.is(executed, 0);

  now += 5_000;
  t.is(await begin().finish(), 'stored 0');
  sends.overloaded();
  for (const response of await Promise.all(arriving.map(({ finish }) => finish())))
    t.is(response, 'stored 0');
  t.is(await begin().finish(), 'stored 0');
});
