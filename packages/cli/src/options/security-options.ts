import { UsageError } from '@ledgermq/admin';
import { Cluster, portsWithTls } from '@ledgermq/client/internal';
import { RenewableTls } from '@ledgermq/protocol/tls';
import { readCredentialsFile, watchedCertificates, type Keys } from '@ledgermq/settings';
import { Option } from 'commander';
import process from 'node:process';

/** How a command proves who it is and protects its connections. Keys are never flags, which other users of a machine can see. */
export interface SecurityOptions {
  readonly credentials?: string | undefined;
  readonly tls?: boolean | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

export function securityOptions(): Option[] {
  return [
    new Option(
      '--credentials <file>',
      'JSON file with accessKey and secretKey (env: LEDGERMQ_CREDENTIALS_FILE, or LEDGERMQ_ACCESS_KEY and LEDGERMQ_SECRET_KEY)',
    ).helpGroup('Security:'),
    ...tlsOptions(),
  ];
}

export function tlsOptions(): Option[] {
  return [
    new Option('--tls', 'use TLS, which each of the next options implies (env: LEDGERMQ_TLS=true)'),
    new Option('--tls-ca <file>', 'trust this certificate authority (env: LEDGERMQ_TLS_CA)'),
    new Option('--tls-cert <file>', 'present this client certificate (env: LEDGERMQ_TLS_CERT)'),
    new Option('--tls-key <file>', 'with this private key (env: LEDGERMQ_TLS_KEY)'),
  ].map((option) => option.helpGroup('Security:'));
}

/** Flags come before the environment, in which an empty variable counts as absent. @throws UsageError */
export function openCluster(
  namesrvs: readonly string[],
  options: SecurityOptions = {},
  environment: Environment = process.env,
): Cluster {
  const ports = portsOf(options, environment);
  return fromEnvironment(environment, (env) => new Cluster(namesrvs, ports, credentialsOf(options, env)));
}

/** Only the TLS of `openCluster`. @throws UsageError */
export function portsOf(options: SecurityOptions, environment: Environment = process.env): Cluster['ports'] {
  return fromEnvironment(environment, (env) => portsWithTls(tlsOf(options, env)));
}

function fromEnvironment<Value>(environment: Environment, read: (env: Environment) => Value): Value {
  try {
    return read(Object.fromEntries(Object.entries(environment).filter(([, value]) => value !== '')));
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error), { cause: error });
  }
}

function credentialsOf({ credentials }: SecurityOptions, env: Environment): Keys | null {
  if (credentials !== undefined) return readCredentialsFile(credentials);
  const {
    LEDGERMQ_ACCESS_KEY: accessKey,
    LEDGERMQ_SECRET_KEY: secretKey,
    LEDGERMQ_CREDENTIALS_FILE: file,
  } = env;
  if (accessKey === undefined && secretKey === undefined)
    return file === undefined ? null : readCredentialsFile(file);
  if (accessKey === undefined || secretKey === undefined)
    throw new Error('set both LEDGERMQ_ACCESS_KEY and LEDGERMQ_SECRET_KEY, or neither');
  // A value that was read from a file may have its line end.
  return { accessKey: withoutLineEnd(accessKey), secretKey: withoutLineEnd(secretKey) };
}

export function withoutLineEnd(text: string): string {
  return text.replace(/^\uFEFF|\r?\n?$/g, '');
}

function tlsOf(options: SecurityOptions, env: Environment): Parameters<typeof portsWithTls>[0] {
  const names = {
    ca: options.tlsCa ?? env['LEDGERMQ_TLS_CA'] ?? null,
    cert: options.tlsCert ?? env['LEDGERMQ_TLS_CERT'] ?? null,
    key: options.tlsKey ?? env['LEDGERMQ_TLS_KEY'] ?? null,
  };
  if (Object.values(names).some((file) => file !== null))
    return new RenewableTls(watchedCertificates('tls', names));
  const wanted = options.tls === true ? 'true' : (env['LEDGERMQ_TLS'] ?? 'false');
  if (/^(?:true|1|false|0)$/i.test(wanted)) return /^[t1]/i.test(wanted);
  throw new Error('LEDGERMQ_TLS must be true or false');
}
