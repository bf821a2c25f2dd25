import { createSecureContext, type ConnectionOptions, type SecureContext } from 'node:tls';
import { certificatesIn, pemOf, privateKeyIn, requirePair } from '@ledgermq/platform';
import type { TlsConnector } from '../ports.ts';
import { derived } from './derived.ts';
import { connectionOptionsFor, nodeTlsConnector, type ConnectorOptions } from './node-tls-connector.ts';
import type { Certificates } from './server-tls.ts';

/** How a client uses TLS. Certificates and keys are the content of PEM files, not their names. */
export interface TlsOptions {
  /** The authorities that may sign the certificates of servers. Default: the public ones that Node trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** The certificate of this client with its chain, for servers that ask for one. Default: none. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`, without a passphrase. Default: none. */
  readonly key?: string | Uint8Array | undefined;
  /** The name that the certificates of all servers must have. Default: the host in the address of each. */
  readonly servername?: string | undefined;
  /** False accepts any certificate, and so any impostor. Default true. */
  readonly rejectUnauthorized?: boolean | undefined;
}

const NAMES: readonly string[] = ['ca', 'cert', 'key', 'servername', 'rejectUnauthorized'];

/** Options whose certificates may be replaced. Each new connection uses the current ones. */
export class RenewableTls implements TlsOptions {
  readonly #current: () => TlsOptions;

  /** @param source has the same object until the certificates change; `cert` and `key` are empty if the client has none */
  constructor(source: { readonly certificates: Certificates }) {
    this.#current = derived(
      () => source.certificates,
      ({ ca, cert, key }) => ({ ca: ca ?? undefined, ...(cert === '' ? {} : { cert, key }) }),
    );
  }

  get current(): TlsOptions {
    return this.#current();
  }

  get ca(): TlsOptions['ca'] {
    return this.current.ca;
  }

  get cert(): TlsOptions['cert'] {
    return this.current.cert;
  }

  get key(): TlsOptions['key'] {
    return this.current.key;
  }
}

/** The TLS of a client. It never opens a plain connection. */
export class ClientTls {
  readonly connector: TlsConnector;
  readonly #options: ConnectorOptions;

  /** Throws an error that names the invalid option. It quotes no value. */
  constructor(tls: true | TlsOptions) {
    const given: TlsOptions = tls === true ? {} : tls;
    requireValid(given);
    const context = derived(() => (given instanceof RenewableTls ? given.current : given), contextOf);
    context();
    this.#options = { context, servername: given.servername, verifies: given.rejectUnauthorized };
    this.connector = nodeTlsConnector(this.#options);
  }

  /** For `tls.connect`. */
  optionsFor(host: string): ConnectionOptions {
    return connectionOptionsFor(host, this.#options);
  }
}

function contextOf({ ca, cert, key }: TlsOptions): SecureContext {
  const chain = parsed('cert', cert, certificatesIn);
  const privateKey = parsed('key', key, privateKeyIn);
  const authorities = parsed('ca', ca, certificatesIn);
  if (chain !== undefined && privateKey !== undefined) named('key', () => requirePair(chain, privateKey));
  return createSecureContext({
    ca: authorities && pemOf(authorities),
    cert: chain && pemOf(chain),
    key: privateKey && pemOf(privateKey),
    minVersion: 'TLSv1.2',
  });
}

function requireValid(tls: TlsOptions): void {
  if (typeof tls !== 'object' || tls === null) throw new Error('tls must be true, false or an object');
  const unknown = Object.keys(tls).find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new Error(`tls.${unknown} is not an option; tls has ${NAMES.join(', ')}`);
  const { cert, key, servername = 'any', rejectUnauthorized = true } = tls;
  if ((cert === undefined) !== (key === undefined)) throw new Error('tls.cert and tls.key need each other');
  if (typeof servername !== 'string' || servername === '') throw new Error('tls.servername must be a name');
  if (typeof rejectUnauthorized !== 'boolean')
    throw new Error('tls.rejectUnauthorized must be true or false');
}

function parsed<Value>(
  name: string,
  given: TlsOptions['ca'],
  parse: (text: string) => Value,
): Value | undefined {
  if (given === undefined) return undefined;
  return named(name, () => {
    const text = [given]
      .flat()
      .map((part) => (typeof part === 'string' ? part : new TextDecoder().decode(part)))
      .join('\n');
    if (!text.includes('-----'))
      throw new Error('it must be the content of a PEM file in UTF-8, not its name');
    return parse(text);
  });
}

function named<Value>(name: string, run: () => Value): Value {
  try {
    return run();
  } catch (cause) {
    throw new Error(`tls.${name}: ${(cause as Error).message}`, { cause });
  }
}
