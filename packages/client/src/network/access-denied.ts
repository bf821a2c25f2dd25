import {
  decodeAccessRefusal,
  ResponseCode,
  type AccessRefusal,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { identify, MQError, type MQErrorDetails } from '../errors.ts';

/** The permission that a user lacks for a refused request. */
export interface MissingPermission {
  /** The name of the user, which is its access key. */
  readonly user: string;
  /**
   * The action that the user may not take, such as `Pub`. It is `Sub/Get` if either would do, `Super` if the
   * request needs a Super user, and empty if the broker does not say.
   */
  readonly action: string;
  /** The resource on which the permission is needed, such as `Topic:orders`. */
  readonly resource: string;
}

/** Access control refused a request. The client does not retry it. */
export class AccessDeniedException extends MQError {
  static {
    identify(this, 'AccessDeniedException');
  }

  /**
   * The permission that the user lacks. Null if the server did not accept the credentials, or there were
   * none.
   */
  readonly permission: MissingPermission | null;

  constructor(message: string, permission: MissingPermission | null, details: MQErrorDetails) {
    super('ERR_MQ_ACCESS_DENIED', message, details);
    this.permission = permission;
  }
}

/** RocketMQ's brokers give the reason only as text. */
const ROCKETMQ_IDENTITY = /username cannot be null|User:\S+ is (?:not found|disabled)|check signature failed/;
const ROCKETMQ_PERMISSION = /User:(\S+) has no permission to access (\S+) from/;

/** Null for any other response, including one for a topic that is not writable. */
export function refusalIn(response: RemotingCommand): AccessRefusal | null {
  if (response.code !== ResponseCode.NO_PERMISSION) return null;
  const remark = response.remark ?? '';
  const [, user, resource] = ROCKETMQ_PERMISSION.exec(remark) ?? [];
  if (user !== undefined && resource !== undefined) return { kind: 'permission', user, action: '', resource };
  return decodeAccessRefusal(response) ?? (ROCKETMQ_IDENTITY.test(remark) ? { kind: 'identity' } : null);
}

export function accessDenied(
  refusal: AccessRefusal,
  { outcome, attempts }: Pick<MQErrorDetails, 'outcome' | 'attempts'> = { outcome: 'rejected' },
): AccessDeniedException {
  const details = { outcome, attempts, retryable: false, responseCode: ResponseCode.NO_PERMISSION };
  if (refusal.kind === 'identity') {
    const text = 'access denied: the cluster needs the access key and secret key of an enabled user';
    return new AccessDeniedException(text, null, details);
  }
  const { user, action, resource } = refusal;
  const text = `access denied: user ${user} lacks the permission ${action === '' ? '' : `${action} `}on ${resource}`;
  return new AccessDeniedException(text, { user, action, resource }, details);
}

/** @throws AccessDeniedException if access control has refused the request. */
export function requireAccess(response: RemotingCommand): RemotingCommand {
  const refusal = refusalIn(response);
  if (refusal !== null) throw accessDenied(refusal);
  return response;
}
