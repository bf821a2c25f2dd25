import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { CA, NODE_CERT, NODE_KEY } from '@ledgermq/harness';
import test from 'ava';
import { probesWith } from '../../src/admin-ports/probes.ts';

test('reading a certificate completes the handshake, so that the server has no failure to log', async (t) => {
  const server = createServer({ cert: NODE_CERT, key: NODE_KEY }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  const outcome = new Promise<string>((resolve) => {
    server.on('secureConnection', (socket) => {
      socket.resume();
      resolve('complete');
    });
    server.on('tlsClientError', (error) => resolve(error.message));
  });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;

  const expiry = await probesWith({ ca: CA }).certificateExpiry?.(`127.0.0.1:${port}`);
  t.is(expiry, Date.parse(new X509Certificate(NODE_CERT).validTo));
  t.is(await outcome, 'complete');
});
