import { KeyObject, webcrypto } from 'node:crypto';
import { silentLogger, type Clock } from '@ledgermq/platform';
import { ServerTls } from '@ledgermq/protocol/tls';
import type { TlsAcceptor } from '@ledgermq/protocol/net';
// @peculiar/x509 expects the metadata functions of `Reflect`.
import 'reflect-metadata';
import { X509CertificateGenerator } from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const VALID_DAYS = 3_650;

/**
 * TLS for a gateway without certificates. The SDKs that use TLS by default verify no certificate, so a self-signed one lets them
 * connect, and need not outlast the process.
 */
export async function ownTls(clock: Clock): Promise<TlsAcceptor> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: 'CN=LedgerMQ gateway',
    notBefore: new Date(clock.now() - DAY_MS),
    notAfter: new Date(clock.now() + VALID_DAYS * DAY_MS),
    keys,
    signingAlgorithm: ALGORITHM,
  });
  const key = String(KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }));
  const certificates = { cert: certificate.toString('pem'), key, ca: null };
  const options = { mode: 'permissive', clientAuth: 'none', certificates } as const;
  return new ServerTls(options, { clock, logger: silentLogger }).acceptorFor('h2');
}
