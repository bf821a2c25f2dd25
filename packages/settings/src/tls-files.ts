import type { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { createSecureContext, type SecureVersion } from 'node:tls';
import {
  certificatesIn,
  pemOf,
  privateKeyIn,
  requirePair,
  type Clock,
  type Logger,
  type TimerHandle,
} from '@ledgermq/platform';
import type { TlsSettings } from './broker/tls-settings.ts';
import { openConfigurationFile, textOf } from './file-source.ts';

export interface TlsFilesPorts {
  readonly clock: Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

/** Only a client may lack `cert` and `key`. Their content is then empty. */
type FileNames = Readonly<Record<'cert' | 'key' | 'ca', string | null>>;

interface Content {
  readonly pem: { readonly cert: string; readonly key: string; readonly ca: string | null };
  readonly leaf: X509Certificate | null;
  readonly expiresAt: Readonly<Record<string, number>>;
}

/** File events are unreliable for mounted secrets. */
const POLL_MS = 1_000;
/** The stamp of a file that can be read only once. */
const PIPE = 'pipe';
const DAY_MS = 86_400_000;
const EXPIRY_WARNING_MS = 14 * DAY_MS;
const CLIENT_AUTH_USAGE = '1.3.6.1.5.5.7.3.2';
/** The first byte of a certificate, key or PKCS#12 file in binary form. A length of several bytes follows. */
const DER_SEQUENCE = 0x30;

/** The certificates that a setting names. Changed files replace them as soon as all of them are valid and fit together. */
export class TlsFiles {
  readonly setting: string;
  readonly mode: 'permissive' | 'enforcing';
  readonly clientAuth: TlsSettings['clientAuth'];
  readonly minVersion: SecureVersion | undefined;
  readonly #names: FileNames;
  readonly #ports: TlsFilesPorts;
  #content: Content;
  /** Identifies the state of the files that were last read with success. */
  #stamp = '';
  /** Why the files cannot be used, and whether that was logged. */
  #problem: { readonly text: string; readonly logged: boolean } | null = null;
  #warnedAt = -Infinity;
  #timer: TimerHandle | null = null;

  /** Null if the setting asks for no TLS. Throws an error that names the file and its fault, and never quotes it. */
  static read(
    setting: string,
    settings: (TlsSettings & { readonly minVersion?: SecureVersion | undefined }) | null,
    ports: TlsFilesPorts,
  ): TlsFiles | null {
    if (settings === null || settings.mode === 'disabled') return null;
    return new TlsFiles(setting, { ...settings, mode: settings.mode }, ports);
  }

  /** For a program without the setting `tls`. Throws like `read`. */
  static named(setting: string, names: FileNames, ports: TlsFilesPorts): TlsFiles {
    return new TlsFiles(setting, { ...names, mode: 'enforcing', clientAuth: 'none' }, ports);
  }

  private constructor(
    setting: string,
    settings: FileNames &
      Pick<TlsFiles, 'mode' | 'clientAuth'> & { readonly minVersion?: SecureVersion | undefined },
    ports: TlsFilesPorts,
  ) {
    this.setting = setting;
    this.mode = settings.mode;
    this.clientAuth = settings.clientAuth;
    this.minVersion = settings.minVersion;
    this.#names = settings;
    this.#ports = ports;
    this.#content = readContent(setting, settings);
    this.#warnOfUsage();
    this.#warnOfExpiry();
  }

  /** The same object until the files change. */
  get certificates(): Content['pem'] {
    return this.#content.pem;
  }

  get expiresAt(): Content['expiresAt'] {
    return this.#content.expiresAt;
  }

  get unusable(): boolean {
    return this.#problem?.logged === true;
  }

  /** Calls `check` every second until `stop`. */
  watch(): void {
    this.#timer = this.#ports.clock.setTimer(POLL_MS, () => {
      void this.check().then(() => this.#timer === null || this.watch());
    });
  }

  stop(): void {
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Reads the files if they have changed. Never rejects. */
  async check(): Promise<void> {
    const { cert, key, ca } = this.#names;
    const stamps = await Promise.all([cert, key, ca].map(stampOf));
    const stamp = stamps.join();
    try {
      if (stamp !== this.#stamp && !stamps.includes(PIPE)) this.#use(readContent(this.setting, this.#names));
      this.#stamp = stamp;
      this.#problem = null;
    } catch (error) {
      this.#note((error as Error).message);
    }
    this.#warnOfExpiry();
  }

  #use(content: Content): void {
    const { pem, leaf } = content;
    const old = this.certificates;
    if (pem.cert === old.cert && pem.ca === old.ca) return;
    const now = this.#ports.clock.now();
    if (
      leaf !== null &&
      pem.cert !== old.cert &&
      (now < Date.parse(leaf.validFrom) || now > Date.parse(leaf.validTo))
    )
      throw new Error(`the new certificate is valid only from ${leaf.validFrom} to ${leaf.validTo}`);
    this.#content = content;
    this.#warnedAt = -Infinity;
    const { serialNumber, validTo } = leaf ?? { serialNumber: null, validTo: null };
    this.#ports.logger.info('new certificates are in use', { setting: this.setting, serialNumber, validTo });
    this.#warnOfUsage();
  }

  /** Certificate and key are replaced one after the other, so a fault counts when it is seen twice. */
  #note(text: string): void {
    const isRepeated = this.#problem?.text === text;
    if (isRepeated && !this.unusable) {
      this.#ports.logger.warn(
        'the certificate files have changed and cannot be used, keeping the previous ones',
        {
          setting: this.setting,
          reason: text,
        },
      );
    }
    this.#problem = { text, logged: isRepeated };
  }

  #warnOfExpiry(): void {
    const now = this.#ports.clock.now();
    if (now - this.#warnedAt < DAY_MS) return;
    for (const [file, at] of Object.entries(this.expiresAt)) {
      if (at - now > EXPIRY_WARNING_MS) continue;
      this.#warnedAt = now;
      this.#ports.logger.warn(at < now ? 'a certificate has expired' : 'a certificate expires soon', {
        setting: `${this.setting}.${file}`,
        validTo: new Date(at).toISOString(),
      });
    }
  }

  #warnOfUsage(): void {
    // Undefined for a certificate without such a restriction.
    const usages: readonly string[] | undefined = this.#content.leaf?.keyUsage;
    if (this.clientAuth === 'none' || usages === undefined || usages.includes(CLIENT_AUTH_USAGE)) return;
    this.#ports.logger.warn('servers that ask for a client certificate will refuse this one', {
      setting: `${this.setting}.cert`,
      cure: 'issue it with the extended key usages serverAuth and clientAuth',
    });
  }
}

function readContent(setting: string, names: FileNames): Content {
  const read = <Value>(name: keyof FileNames, parse: (text: string) => Value): Value =>
    explained(`cannot use "${names[name]}" as ${setting}.${name}`, () => parse(pemTextOf(names[name] ?? '')));
  if ((names.cert === null) !== (names.key === null))
    throw new Error(`${setting}.cert and ${setting}.key need each other`);
  const own =
    names.cert === null ? null : { chain: read('cert', certificatesIn), key: read('key', privateKeyIn) };
  const authorities = names.ca === null ? null : read('ca', certificatesIn);
  const ca = authorities && pemOf(authorities);
  const caExpiry = authorities && { ca: firstExpiryOf(authorities) };
  if (own === null) return { pem: { cert: '', key: '', ca }, leaf: null, expiresAt: caExpiry ?? {} };
  const { chain, key } = own;
  const pem = { cert: pemOf(chain), key: pemOf(key), ca };
  explained(`cannot use "${names.cert}" with "${names.key}" for ${setting}`, () => {
    requirePair(chain, key);
    // OpenSSL has rules of its own, such as a minimum size of keys.
    createSecureContext({ cert: pem.cert, key: pem.key });
  });
  const expiresAt = { cert: firstExpiryOf(chain), ...caExpiry };
  return { pem, leaf: chain[0], expiresAt };
}

function pemTextOf(name: string): string {
  const file = openConfigurationFile(name);
  const [first, second = 0] = file.bytes;
  if (first === DER_SEQUENCE && second >= 0x80)
    throw new Error('it is binary (DER or PKCS#12); convert it to PEM with openssl');
  return textOf(file);
}

function firstExpiryOf(certificates: readonly X509Certificate[]): number {
  return Math.min(...certificates.map(({ validTo }) => Date.parse(validTo)));
}

function explained<Value>(problem: string, run: () => Value): Value {
  try {
    return run();
  } catch (cause) {
    throw new Error(`${problem}: ${(cause as Error).message}`, { cause });
  }
}

async function stampOf(file: string | null): Promise<string> {
  if (file === null) return '';
  return stat(file, { bigint: true }).then(
    (stats) => (stats.isFIFO() ? PIPE : `${stats.ino}:${stats.size}:${stats.ctimeNs}`),
    () => 'missing',
  );
}
