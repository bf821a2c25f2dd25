import { once } from 'node:events';
import { copyFileSync, readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer, type TLSSocket } from 'node:tls';
import { adminRequest, createCertificates } from '@ledgermq/cluster';
import { scratchFolder, startCli } from '@ledgermq/harness';
import test from 'ava';

test('a running console takes over new certificates, towards browsers and towards the cluster', async (t) => {
  const folder = scratchFolder(t);
  const used = await createCertificates(join(folder, 'used'));
  const next = await createCertificates(join(folder, 'next'));
  const [oldCa, ca, cert, key] = [used.ca, next.ca, next.cert, next.key].map((file) => readFileSync(file));
  // It has the new authority already, and demands a certificate.
  const namesrv = createServer({ ca, cert, key, requestCert: true }, (socket) => socket.destroy());
  await once(namesrv.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void namesrv.close());
  const args = [
    ...['console', '-n', `127.0.0.1:${(namesrv.address() as AddressInfo).port}`],
    ...['--listen', '127.0.0.1:0', '--https-cert', used.cert, '--https-key', used.key],
    ...['--tls-ca', used.ca, '--tls-cert', used.clientCert, '--tls-key', used.clientKey],
  ];
  const server = startCli(args, {}, t);
  const notice = (pattern: RegExp): Promise<unknown> => server.printed(pattern, 'stderr');
  const [, address = ''] = await server.printed(/https:\/\/(\S+)/);
  const get = async (path: string, trusted: Buffer | undefined): Promise<number | undefined> =>
    (await adminRequest(address, path, { timeoutMs: 10_000, tls: { ca: trusted } })).resume().statusCode;

  copyFileSync(next.cert, used.cert);
  await notice(/cannot be used, keeping the previous ones/);
  t.is(await get('/livez', oldCa), 200);
  copyFileSync(next.key, used.key);
  await notice(/new certificates are in use \(setting: https/);
  t.is(await get('/livez', ca), 200);

  for (const name of ['clientKey', 'ca', 'clientCert'] as const) copyFileSync(next[name], used[name]);
  await notice(/new certificates are in use \(setting: tls/);
  void get('/api/v1/topics', ca).catch(() => undefined);
  const [socket] = (await once(namesrv, 'secureConnection')) as [TLSSocket];
  t.true(socket.authorized);
});
