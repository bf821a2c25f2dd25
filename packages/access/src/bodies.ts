import { userSubject, type AclInfo, type UserInfo } from '@ledgermq/protocol';
import type { UserUpdate } from './directory/user-change.ts';
import { invalid } from './errors.ts';
import { actionNames } from './policy/action.ts';
import { POLICY_TYPES, policyEntry, type PolicyEntry } from './policy/policy-entry.ts';
import {
  checkSecret,
  checkUserName,
  createUser,
  parseQuota,
  parseUserStatus,
  parseUserType,
  type User,
} from './policy/user.ts';

// Converts from and to the bodies of requests 3001 to 3010. What reads a body throws AccessError.

/** A password is shown or left out, never masked: the dashboard's form sends back what it got. */
export function userToInfo(user: User, withPassword: boolean = false): UserInfo {
  return {
    username: user.name,
    password: withPassword ? user.secrets[0] : undefined,
    userType: user.type,
    userStatus: user.status,
    quota: Object.keys(user.quota).length === 0 ? undefined : user.quota,
    secrets: user.secrets.length,
  };
}

/** @param resourceFilter only entries whose resource contains this text */
export function userToAcl({ name, policies }: User, resourceFilter: string = ''): AclInfo {
  const shown = policies.filter(({ resource }) => resource.includes(resourceFilter));
  const entriesOf = (type: string) =>
    shown
      .filter(({ policyType }) => policyType === type)
      .map(({ resource, actions, sourceIps, decision }) => {
        return { resource, actions: actionNames(actions), sourceIps, decision };
      });
  const all = POLICY_TYPES.map((policyType) => ({ policyType, entries: entriesOf(policyType) }));
  return { subject: userSubject(name), policies: all.filter(({ entries }) => entries.length > 0) };
}

/** The user that the responses to 3004 and 3009 describe. */
export function userFromInfo(info: UserInfo, acl: AclInfo | null): User {
  const { secret, type = 'Normal', status = 'enable', quota = {} } = updateFromInfo(info);
  const secrets = secret === undefined ? [] : [secret];
  const policies = acl === null ? [] : entriesFromAcl(acl);
  return createUser({ name: checkUserName(info.username ?? ''), type, status, secrets, policies, quota });
}

/** Blank fields count as absent, as in RocketMQ. */
export function updateFromInfo(info: UserInfo): UserUpdate {
  const read = <Value>(text: string | undefined, parse: (text: string) => Value): Value | undefined =>
    text === undefined || text.trim() === '' ? undefined : parse(text);
  return {
    secret: read(info.password, checkSecret),
    type: read(info.userType, parseUserType),
    status: read(info.userStatus, parseUserStatus),
    quota: info.quota && parseQuota(info.quota),
    keepPreviousSecret: info.keepPreviousPassword,
    dropPreviousSecret: info.dropPreviousPassword,
  };
}

export function entriesFromAcl({ policies }: AclInfo): PolicyEntry[] {
  return policies.flatMap(({ policyType, entries }) =>
    entries.map((entry) => policyEntry({ ...entry, policyType })),
  );
}

/** The name in "User:name". */
export function parseSubject(subject: string): string {
  const [, name] = /^user:(.+)$/is.exec(subject) ?? [];
  if (name === undefined) throw invalid('the subject', subject, 'User:name');
  return checkUserName(name);
}
