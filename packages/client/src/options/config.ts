import { isHostPort, validateGroup, type Credentials } from '@ledgermq/protocol';
import type { TlsOptions } from '@ledgermq/protocol/net';
import { printable, printableLines } from '@ledgermq/platform';
import { CallbackScope } from './callback-scope.ts';
import type { ClientPorts, ClientProcess } from './client-ports.ts';
import { asError, badOptions } from '../errors.ts';
import type { Names } from './option-names.ts';
import type { OpenTelemetry } from './telemetry.ts';

/** A receiver of the client's log entries. A pino logger has these methods. */
export interface Logger {
  /** Logs single attempts and other detail. */
  debug(details: object, message: string): void;
  /** Logs ordinary changes, such as new offsets. */
  info(details: object, message: string): void;
  /** Logs failures from which the client recovers. */
  warn(details: object, message: string): void;
  /** Logs failures that need attention, such as dead letters. */
  error(details: object, message: string): void;
}

/** Options of all clients. */
export interface ClientOptions {
  /**
   * Name servers, `host:port;host:port` or a list. Default: the environment variable `NAMESRV_ADDR`, then `127.0.0.1:9876`.
   */
  readonly namesrvAddr?: string | readonly string[] | undefined;
  /**
   * Uses TLS with all servers, and verifies their certificates and host names. `true` trusts the public
   * authorities, `{ ca }` your own. Default false.
   */
  readonly tls?: boolean | TlsOptions | undefined;
  /** The user that signs all requests, for a cluster with access control. Default: none. */
  readonly credentials?: Credentials | undefined;
  /** Distinguishes several clients on one host. Default: the process id and a random value. */
  readonly instanceName?: string | undefined;
  /** Interval between route refreshes, ms. Routes are also refreshed after errors. Default 30000. */
  readonly pollNameServerInterval?: number | undefined;
  /** Interval between heartbeats to the nodes, ms. More than 90000 counts as 90000. Default 30000. */
  readonly heartbeatBrokerInterval?: number | undefined;
  /** Receives log entries; compatible with pino loggers. `false` turns logging off. Default: warnings, errors and recoveries to stderr. */
  readonly logger?: Logger | false | undefined;
  /**
   * Carries OpenTelemetry traces from producers to consumers, in message properties: `import { context, propagation } from
   * '@opentelemetry/api'`, then `{ openTelemetry: { context, propagation } }`. Default: none.
   */
  readonly openTelemetry?: OpenTelemetry | undefined;
  /**
   * Aborting this signal shuts the client down. An `Admin` then rejects its calls, but still needs
   * `shutdown`. Default: none.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `start`. */
export interface StartOptions {
  /** How long to look for the cluster, ms. `Infinity`: until the client is shut down. Default 30000. */
  readonly timeout?: number | undefined;
}

/** Options of `shutdown`. */
export interface ShutdownOptions {
  /** How long to wait for pending sends and running handlers, ms. Default 10000. */
  readonly grace?: number | undefined;
}

export const START_OPTIONS: Names<StartOptions> = { timeout: true };
export const START_TIMEOUT_MS = 30_000;
export const SHUTDOWN_GRACE_MS = 10_000;

export interface ClientConfig {
  readonly namesrvAddresses: readonly string[];
  readonly credentials: Credentials | null;
  readonly instanceName: string;
  readonly clientId: string;
  readonly pollNameServerInterval: number;
  readonly heartbeatBrokerInterval: number;
  readonly logger: Logger;
  /** Logs the end of a fault at the level info. The default logger, which has shown the warning, shows this too. */
  readonly logRecovery: Logger['info'];
  readonly callbacks: CallbackScope;
  readonly openTelemetry: OpenTelemetry | null;
  readonly signal: AbortSignal | null;
}

const INSTANCE_BYTES = 8;
/** Brokers remove a client from its groups after 120 s without a heartbeat. */
const HEARTBEAT_MS_MAX = 90_000;

/** Adds all errors to `faults`; the caller throws them together with its own. */
export function parseClientOptions(
  options: ClientOptions,
  faults: string[],
  ports: Pick<ClientPorts, 'process'>,
): ClientConfig {
  const given = options.namesrvAddr ?? ports.process.namesrvAddr() ?? '127.0.0.1:9876';
  const namesrvAddresses = (typeof given === 'string' ? given.split(/[;,]/) : [...given])
    .map((address) => address.trim())
    .filter((address) => address !== '');
  if (namesrvAddresses.length === 0) faults.push('namesrvAddr contains no address');
  for (const address of namesrvAddresses) {
    if (!isHostPort(address)) faults.push(`namesrvAddr "${address}" is not host:port`);
  }
  const pollNameServerInterval = options.pollNameServerInterval ?? 30_000;
  const heartbeatBrokerInterval = options.heartbeatBrokerInterval ?? 30_000;
  for (const [name, value] of Object.entries({ pollNameServerInterval, heartbeatBrokerInterval })) {
    if (!Number.isFinite(value) || value < 10) faults.push(`${name} must be at least 10 ms, not ${value}`);
  }
  const instanceName = options.instanceName ?? `${ports.process.pid}#${uniqueName(ports.process)}`;
  const callbacks = new CallbackScope();
  const logger = loggerOf(options, callbacks, ports.process);
  return Object.freeze({
    namesrvAddresses,
    credentials: parseCredentials(options.credentials ?? null, faults),
    instanceName,
    clientId: `${ports.process.hostName()}@${instanceName}`,
    pollNameServerInterval,
    heartbeatBrokerInterval: Math.min(heartbeatBrokerInterval, HEARTBEAT_MS_MAX),
    logger,
    logRecovery: recoveryLogOf(options, logger, ports.process),
    callbacks,
    openTelemetry: options.openTelemetry ?? null,
    signal: options.signal ?? null,
  });
}

/** An unset environment variable must not lead to a client without a user. No fault quotes a key. */
function parseCredentials(given: Credentials | null, faults: string[]): Credentials | null {
  if (given === null) return null;
  const { accessKey, secretKey, securityToken } = given;
  const keys = { accessKey, secretKey, ...(securityToken === undefined ? {} : { securityToken }) };
  for (const [name, value] of Object.entries<unknown>(keys)) {
    if (typeof value !== 'string' || value === '')
      faults.push(`credentials.${name} must be a string that is not empty`);
  }
  return keys;
}

export function checkGroup(group: string, faults: string[]): void {
  try {
    validateGroup(group);
  } catch (error) {
    faults.push(asError(error).message);
  }
}

/** Must be unique: two consumers with one client id would be treated as one member and consume the same queues. */
export function uniqueName(process: ClientProcess): string {
  const bytes = Buffer.alloc(INSTANCE_BYTES);
  process.fillUnique(bytes);
  return bytes.toString('hex');
}

/** Throws one error for all faults. */
export function requireNoFaults(faults: readonly string[]): void {
  if (faults.length > 0) throw badOptions(faults.join('; '));
}

function ignore(): void {}

const silentLogger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

function loggerOf({ logger }: ClientOptions, callbacks: CallbackScope, process: ClientProcess): Logger {
  if (logger === false) return silentLogger;
  if (logger === undefined || logger === null) return complainingLogger(process);
  // A logger may add the current request or tenant to its entries.
  const scoped =
    (level: keyof Logger) =>
    (details: object, message: string): void =>
      callbacks.run(() => logger[level](details, message));
  return { debug: scoped('debug'), info: scoped('info'), warn: scoped('warn'), error: scoped('error') };
}

function recoveryLogOf(
  { logger: given }: ClientOptions,
  logger: Logger,
  process: ClientProcess,
): Logger['info'] {
  if (given === false) return ignore;
  return given === undefined || given === null ? complaint(process, 'info') : logger.info.bind(logger);
}

function complainingLogger(process: ClientProcess): Logger {
  return { debug() {}, info() {}, warn: complaint(process, 'warning'), error: complaint(process, 'error') };
}

function complaint(process: ClientProcess, level: string): Logger['warn'] {
  return (details, message) =>
    process.complain(printableLines(`ledgermq ${level}: ${printable(message)} ${detailsText(details)}`));
}

/** JSON, followed by the values that have several lines, such as stacks. These are indented, so that no line looks like a new entry. */
function detailsText(details: object): string {
  const entries: [string, unknown][] = Object.entries(details);
  const hasLines = ([, value]: [string, unknown]): boolean =>
    typeof value === 'string' && value.includes('\n');
  const blocks = entries
    .filter(hasLines)
    .map(([name, value]) => `\n${name}: ${String(value)}`.replaceAll('\n', '\n  '));
  return JSON.stringify(Object.fromEntries(entries.filter((entry) => !hasLines(entry)))) + blocks.join('');
}
