import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { Client, credentials, Server, ServerCredentials, type ServerWritableStream } from '@grpc/grpc-js';
import test from 'ava';
import { SERVICE } from '../src/grpc/calls/service.ts';
import { MeteredCall } from '../src/grpc/http2/metered-call.ts';

test('a large response arrives whole, although its buffer is freed when grpc-js has its copy', async (t) => {
  const body = randomBytes(2 * 1024 * 1024);
  const written = Buffer.from(body);
  const server = new Server({ interceptors: [(_method, call) => new MeteredCall(call, () => undefined)] });
  t.teardown(() => server.forceShutdown());
  server.addService(SERVICE, {
    ReceiveMessage(stream: ServerWritableStream<Buffer, Buffer[]>) {
      stream.write([written, Buffer.from('end')]);
      stream.end();
    },
  });
  const port = await promisify(server.bindAsync.bind(server))(
    '127.0.0.1:0',
    ServerCredentials.createInsecure(),
  );
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
    'grpc.enable_http_proxy': 0,
  });
  t.teardown(() => client.close());
  const same = (bytes: Buffer): Buffer => bytes;
  const call = client.makeServerStreamRequest(
    SERVICE['ReceiveMessage']?.path ?? '',
    same,
    same,
    Buffer.alloc(0),
  );
  const [large, small] = (await call.toArray()) as Buffer[];
  t.true(large?.equals(body));
  t.is(String(small), 'end');
  t.is(written.length, 0);
});
