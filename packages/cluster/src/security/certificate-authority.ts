import { createPublicKey, generateKeyPairSync, randomBytes, webcrypto } from 'node:crypto';
import type { KeyObject, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type * as X509 from '@peculiar/x509';

export const LOCAL_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1'];
/** The longest time that macOS accepts for a server. */
export const VALID_DAYS = 825;
const RENEWAL_DAYS = 30;
const DAY_MS = 86_400_000;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Signs certificates for keys that `newKey` has made. All certificates are PEM text. */
export class CertificateAuthority {
  readonly #x509: typeof X509;
  readonly #name: string;
  readonly #keys: webcrypto.CryptoKeyPair;

  private constructor(x509: typeof X509, name: string, keys: webcrypto.CryptoKeyPair) {
    this.#x509 = x509;
    this.#name = name;
    this.#keys = keys;
  }

  /** @param certificate that of an earlier authority with this key; without it, the authority gets a new name */
  static async open(key: KeyObject, certificate?: string): Promise<CertificateAuthority> {
    // Few clusters need it, and it takes long to load. It expects the metadata functions of `Reflect`.
    await import('reflect-metadata');
    const x509 = await import('@peculiar/x509');
    const name =
      certificate === undefined
        ? `CN=LedgerMQ local CA ${randomBytes(4).toString('hex')}`
        : new x509.X509Certificate(certificate).subject;
    const der = key.export({ type: 'pkcs8', format: 'der' });
    const privateKey = await webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
    return new CertificateAuthority(x509, name, { privateKey, publicKey: await publicKeyOf(key) });
  }

  ownCertificate(days: number): Promise<string> {
    const { BasicConstraintsExtension, KeyUsagesExtension, KeyUsageFlags } = this.#x509;
    return this.#sign(this.#name, this.#keys.publicKey, days, [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
    ]);
  }

  /** Servers also present it when they connect to each other. */
  serverCertificate(key: KeyObject, hosts: readonly string[]): Promise<string> {
    const { ExtendedKeyUsage, ExtendedKeyUsageExtension, SubjectAlternativeNameExtension } = this.#x509;
    const names = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const);
    return this.#signLeaf('CN=LedgerMQ server', key, [
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      new SubjectAlternativeNameExtension(names),
    ]);
  }

  clientCertificate(key: KeyObject): Promise<string> {
    const { ExtendedKeyUsage, ExtendedKeyUsageExtension } = this.#x509;
    const usage = new ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth]);
    return this.#signLeaf('CN=LedgerMQ client', key, [usage]);
  }

  async #signLeaf(subject: string, key: KeyObject, extensions: readonly X509.Extension[]): Promise<string> {
    const { BasicConstraintsExtension, KeyUsagesExtension, KeyUsageFlags } = this.#x509;
    return this.#sign(subject, await publicKeyOf(key), VALID_DAYS, [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      ...extensions,
    ]);
  }

  async #sign(
    subject: string,
    publicKey: webcrypto.CryptoKey,
    days: number,
    extensions: readonly X509.Extension[],
  ): Promise<string> {
    const x509 = this.#x509;
    // A day earlier, for machines whose clocks are behind.
    const notBefore = new Date(Date.now() - DAY_MS);
    const certificate = await x509.X509CertificateGenerator.create({
      subject,
      issuer: this.#name,
      notBefore,
      notAfter: new Date(notBefore.getTime() + days * DAY_MS),
      publicKey,
      signingKey: this.#keys.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [
        ...extensions,
        await x509.SubjectKeyIdentifierExtension.create(publicKey),
        await x509.AuthorityKeyIdentifierExtension.create(this.#keys.publicKey),
      ],
    });
    return `${certificate.toString('pem')}\n`;
  }
}

/** A private key. */
export function newKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: ALGORITHM.namedCurve }).privateKey;
}

export function pemOf(key: KeyObject): string {
  return String(key.export({ type: 'pkcs8', format: 'pem' }));
}

function publicKeyOf(key: KeyObject): Promise<webcrypto.CryptoKey> {
  const der = createPublicKey(key).export({ type: 'spki', format: 'der' });
  return webcrypto.subtle.importKey('spki', der, ALGORITHM, true, ['verify']);
}

export function namesHost(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

export function expiresSoon({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) <= Date.now() + RENEWAL_DAYS * DAY_MS;
}
