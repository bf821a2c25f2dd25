import { types } from 'node:util';

/**
 * Whether a message may be stored after a failed send.
 *
 * - `rejected`: not stored; a retry will be rejected again.
 * - `unavailable`: not stored; no broker was reachable or ready.
 * - `unknown`: the message may or may not be stored, because the response was lost.
 */
export type SendOutcome = 'rejected' | 'unavailable' | 'unknown';

/** Machine-readable error code. The comment of each says when it occurs, and then what to do. */
export type MQErrorCode =
  /**
   * A node or name server responded with an error, whose code is in `responseCode`: for example a full disk, overload, or a recall
   * that came too late.
   *
   * Call again later if `retryable` is true. Otherwise correct what the message names.
   */
  | 'ERR_MQ_BROKER'
  /**
   * Access control refused the credentials, or a permission is missing. `permission` has the `user`, `action` and `resource`, or
   * is null for refused credentials.
   *
   * Pass valid `credentials`, or ask an operator for the permission. The call is not retried.
   */
  | 'ERR_MQ_ACCESS_DENIED'
  /**
   * The name servers know no broker group for the topic, the topic does not exist and cannot be created, or the broker group for a
   * sharding key is down.
   *
   * Check `namesrvAddr`, and create the topic. `ledgermq status` shows which broker groups are down.
   */
  | 'ERR_MQ_NO_ROUTE'
  /**
   * The message breaks a rule, so nothing was sent: an empty or too large body, an invalid topic name, property, delay or recall
   * handle, or a value that the codec cannot encode.
   *
   * Correct the message.
   */
  | 'ERR_MQ_BAD_MESSAGE'
  /**
   * Reading `body` or `value` of a received message failed, because it cannot be decompressed or decoded. `cause` has the reason.
   *
   * Let it end the handler: the message becomes a dead letter without retries.
   */
  | 'ERR_MQ_BAD_BODY'
  /**
   * An option or argument is invalid, the state of the client does not allow the call, or `Admin` was asked about a consumer group
   * or message that does not exist.
   *
   * Correct the call. The message names what is wrong.
   */
  | 'ERR_MQ_BAD_OPTIONS'
  /**
   * No name server, or no replica of a broker group, could be reached, or the connection broke.
   *
   * Check `namesrvAddr`, the addresses in `attempts`, and `ledgermq status`. After a send, check `outcome` before you send again.
   */
  | 'ERR_MQ_CONNECT'
  /**
   * A certificate is not trusted or missing, or the server has no TLS in common with the client.
   *
   * Correct the option `tls`: `ca` for a private authority, `cert` and `key` if the servers ask for a certificate.
   */
  | 'ERR_MQ_TLS'
  /**
   * No response arrived before the deadline, or no reply to a `request`.
   *
   * Check `outcome` before you send again. Raise `retryDeadline` to wait through longer outages.
   */
  | 'ERR_MQ_TIMEOUT'
  /**
   * The message of a `request` became a dead letter, and no other consumer group is still at work on it. `group`, `reason` and
   * `error` are those of the letter.
   *
   * Report the failure. The handler has run, so it may have done a part of its work.
   */
  | 'ERR_MQ_DEAD_LETTER'
  /**
   * A `request` was not stored, because its topic has had a message with its `deduplicationKey`. Only the first one gets a reply.
   *
   * Look up the result where the handler keeps it, or use another key.
   */
  | 'ERR_MQ_DUPLICATE'
  /**
   * Nothing was sent. A send waited until its deadline for `maxInFlight`, `maxInFlightBytes`, earlier sends
   * of its sharding key, an overloaded broker group or a congested connection. Or `maxInFlight` requests are
   * waiting for replies.
   *
   * Send more slowly, or raise these limits or `retryDeadline`.
   */
  | 'ERR_MQ_TOO_MANY'
  /**
   * The cluster, such as Apache RocketMQ, has no leases for a `Worker` or `SimpleConsumer`, or no `recall` by key.
   * Or the outputs of a handler would belong to another broker group than its message.
   *
   * Use `Consumer`; or move the topics together, as the message says; or recall with a handle.
   */
  | 'ERR_MQ_NOT_SUPPORTED'
  /**
   * A lease has ended, and another member may have the message. A `Worker` aborts the handler's `signal` with
   * this error. The methods of a leased message reject with it after another delivery.
   *
   * Stop working on the message; a late `ack` usually still succeeds. With a `SimpleConsumer`, call `extend`
   * in time or raise `leaseTime`.
   */
  | 'ERR_MQ_LEASE_LOST'
  /**
   * The `signal` of the call was aborted.
   *
   * After a send, check `outcome`: with `unknown` the message may still be stored.
   */
  | 'ERR_MQ_ABORTED'
  /**
   * The client was shut down before or during the call.
   *
   * Create a new client. Shut a producer down after the workers that use it.
   */
  | 'ERR_MQ_SHUT_DOWN';

/** A failed attempt to store a message, or to reach a server with another request. */
export interface SendAttempt {
  /** The broker group; empty for a name server. */
  readonly brokerName: string;
  /** `host:port` of the replica. */
  readonly address: string;
  /** Time until the failure, ms. */
  readonly ms: number;
  /** Why it failed. */
  readonly error: string;
}

/** Details of an error, in addition to its message. */
export interface MQErrorDetails {
  /** Whether a message may be stored. */
  readonly outcome: SendOutcome;
  /** Whether the same call may succeed later. Default: true unless the outcome is `rejected`. */
  readonly retryable?: boolean | undefined;
  /** RocketMQ's response code. Default: none. */
  readonly responseCode?: number | undefined;
  /** The last failed attempts. Default: none. */
  readonly attempts?: readonly SendAttempt[] | undefined;
  /** The underlying error. Default: none. */
  readonly cause?: unknown;
}

/**
 * Makes a class independent of how the application loads it. It keeps its name in a minified bundle, and `instanceof` also accepts the
 * objects of the same class in another copy of this package, such as its other module form. Subclasses inherit neither.
 */
export function identify(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`ledgermq.${name}`);
  Object.defineProperty(type, 'name', { value: name });
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: object, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === 'object' && value !== null && mark in value;
    },
  });
}

/** Base class of all errors of this client. Check `code` and `outcome`, never the message. */
export class MQError extends Error {
  static {
    identify(this, 'MQError');
  }

  /** What went wrong. */
  readonly code: MQErrorCode;
  /** Whether a message may be stored. */
  readonly outcome: SendOutcome;
  /** Whether the same call may succeed later. */
  readonly retryable: boolean;
  /** RocketMQ's response code, if a server responded with an error. */
  readonly responseCode: number | undefined;
  /** The last failed attempts. The error of a send has at most ten. */
  readonly attempts: readonly SendAttempt[];

  constructor(code: MQErrorCode, message: string, details: MQErrorDetails) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = new.target.name;
    this.code = code;
    this.outcome = details.outcome;
    this.retryable = details.retryable ?? details.outcome !== 'rejected';
    this.responseCode = details.responseCode;
    this.attempts = details.attempts ?? [];
  }
}

/** A broker or name server responded with an error code. */
export class MQBrokerException extends MQError {
  static {
    identify(this, 'MQBrokerException');
  }

  constructor(message: string, details: MQErrorDetails) {
    super('ERR_MQ_BROKER', message, details);
  }
}

/** Errors detected by the client: no route, invalid message, invalid options, shut down. */
export class MQClientException extends MQError {
  static {
    identify(this, 'MQClientException');
  }
}

/** The TLS handshake failed with every server that could take the request, and would fail again. */
export class TlsException extends MQClientException {
  static {
    identify(this, 'TlsException');
  }

  constructor(message: string, details: MQErrorDetails) {
    super('ERR_MQ_TLS', message, details);
  }
}

/** No response arrived in time. */
export class RemotingTimeoutException extends MQError {
  static {
    identify(this, 'RemotingTimeoutException');
  }

  constructor(message: string, details: MQErrorDetails) {
    super('ERR_MQ_TIMEOUT', message, details);
  }
}

/** The message of a `request` became a dead letter, so no reply will come. */
export class DeadLetterException extends MQError {
  static {
    identify(this, 'DeadLetterException');
  }

  /** The consumer group that has given the message up. */
  readonly group: string;
  /** `exhausted`: its last attempt has failed. `rejected`: the handler wanted no further attempt. */
  readonly reason: 'exhausted' | 'rejected';
  /** The error of the last attempt. Null if there is none, or if the requester cannot read the dead letters of the group. */
  readonly error: string | null;

  constructor(message: string, letter: Pick<DeadLetterException, 'group' | 'reason' | 'error'>) {
    super('ERR_MQ_DEAD_LETTER', message, { outcome: 'unknown', retryable: false });
    this.group = letter.group;
    this.reason = letter.reason;
    this.error = letter.error;
  }
}

/** No server could be reached. */
export class RemotingConnectException extends MQError {
  static {
    identify(this, 'RemotingConnectException');
  }

  constructor(message: string, details: MQErrorDetails) {
    super('ERR_MQ_CONNECT', message, details);
  }
}

/**
 * A send has waited behind other sends until its deadline, as for `maxInFlight`, for its sharding key or for
 * an overloaded broker group. `request` also fails with it while `maxInFlight` requests wait for replies.
 * Nothing was sent.
 */
export class RemotingTooMuchRequestException extends MQError {
  static {
    identify(this, 'RemotingTooMuchRequestException');
  }

  constructor(message: string, details: MQErrorDetails) {
    super('ERR_MQ_TOO_MANY', message, details);
  }
}

/** The error for every call after a shutdown. */
export function shutDownError(outcome: SendOutcome = 'unavailable'): MQClientException {
  return new MQClientException('ERR_MQ_SHUT_DOWN', 'this client was shut down', { outcome });
}

/** The error for an invalid option or argument, or a call that the client's state does not allow. */
export function badOptions(text: string, cause?: unknown): MQClientException {
  return new MQClientException('ERR_MQ_BAD_OPTIONS', text, { outcome: 'rejected', cause });
}

/** Unlike `instanceof Error`, also true for the errors of Node itself in the sandbox of a test runner such as Jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value) || value instanceof DOMException;
}

export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}
