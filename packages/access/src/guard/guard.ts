import { SigningKey, type Claim, type Needs } from '@ledgermq/protocol';
import type { UserDirectory } from '../directory/user-directory.ts';
import { actionNames } from '../policy/action.ts';
import { decide } from '../policy/decide.ts';
import { resourceText } from '../policy/resource.ts';
import type { User } from '../policy/user.ts';
import type { Demand, Scope } from './demands.ts';
import type { Denial } from './denial.ts';

/** The settings of a server that authenticates its clients. */
export interface GuardSettings {
  readonly authorizationEnabled: boolean;
  /** Request codes, separated by commas. */
  readonly authenticationWhitelist?: string;
  readonly authorizationWhitelist?: string;
}

/** A user who has proved its identity. */
export interface Identity {
  readonly user: User;
  /** The one that signed the request; null if another node has verified it. */
  readonly secret: string | null;
}

/** Who has sent a request, or why that is not known. */
export type Sender = Identity | Denial;

export const ANONYMOUS: Denial = { reason: 'anonymous', user: null };
export const UNCHECKED: Denial = { reason: 'unchecked', user: null };
const NOT_READY: Denial = { reason: 'not-ready', user: null };
const UNKNOWN_USER: Denial = { reason: 'unknown-user', user: null };

const SECRETS_MAX = 2;
/** Tried in place of a missing secret, so that the time of a refusal does not tell which users exist. It proves nothing. */
const DECOY = new SigningKey('');
/** The names in a request may be as long as its header. */
const RESOURCE_CHARS_MAX = 300;

/** Decides who has sent a request and whether it may be executed. It only decides: see `Refusals` and `responseTo`. */
export class Guard {
  readonly #directory: UserDirectory;
  readonly #scope: Scope;
  readonly #authorizes: boolean;
  readonly #unauthenticated: ReadonlySet<number>;
  readonly #unauthorized: ReadonlySet<number>;
  readonly #keys = new WeakMap<User, readonly SigningKey[]>();

  constructor(settings: GuardSettings, directory: UserDirectory, scope: Scope) {
    this.#directory = directory;
    this.#scope = scope;
    this.#authorizes = settings.authorizationEnabled;
    this.#unauthenticated = codesIn(settings.authenticationWhitelist);
    this.#unauthorized = codesIn(settings.authorizationWhitelist);
  }

  authenticate(claim: Claim | null): Sender {
    if (claim === null) return ANONYMOUS;
    if (!this.#directory.ready) return NOT_READY;
    const user = this.#directory.find(claim.accessKey);
    const keys = user === undefined ? [] : this.#keysOf(user);
    for (let i = 0; i < SECRETS_MAX; i += 1) {
      const matches = claim.isSignedWith(keys[i] ?? DECOY);
      const secret = user?.secrets[i];
      if (matches && secret !== undefined) return identityOf(user, secret);
    }
    return user === undefined ? UNKNOWN_USER : { reason: 'wrong-signature', user: user.name };
  }

  /** The user whom another node has authenticated. */
  vouchedFor(name: string): Sender {
    return this.#directory.ready ? identityOf(this.#directory.find(name), null) : NOT_READY;
  }

  /** What has become of an identity. The same object if its user has not changed. */
  renew(identity: Identity): Sender {
    const user = this.#directory.find(identity.user.name);
    return user === identity.user ? identity : identityOf(user, identity.secret);
  }

  /** Whether policies apply to this request. */
  authorizes(code: number): boolean {
    return this.#authorizes && !this.#unauthorized.has(code);
  }

  /**
   * Null if the request may be executed. A request that needs a node is denied: nodes are recognised by their connection.
   *
   * @param demands see `demandsOf`
   */
  judge(code: number, needs: Needs, sender: Sender, demands: readonly Demand[], host: string): Denial | null {
    if (needs === 'anyone') return null;
    const grantable = needs !== 'super' && needs !== 'node';
    if ('reason' in sender)
      return grantable && this.#unauthenticated.has(code) && !this.authorizes(code) ? null : sender;
    const { user } = sender;
    if (grantable) return this.authorizes(code) ? firstDenial(user, demands, host) : null;
    if (needs === 'super' && user.type === 'Super') return null;
    const resource = resourceText({ type: 'Cluster', name: this.#scope.clusters()[0] ?? '' });
    return { reason: 'permission', user: user.name, action: needs === 'super' ? 'Super' : 'Node', resource };
  }

  #keysOf(user: User): readonly SigningKey[] {
    let keys = this.#keys.get(user);
    if (keys === undefined) {
      keys = user.secrets.map((secret) => new SigningKey(secret));
      this.#keys.set(user, keys);
    }
    return keys;
  }
}

function identityOf(user: User | undefined, secret: string | null): Sender {
  if (user === undefined) return UNKNOWN_USER;
  if (secret !== null && !user.secrets.includes(secret))
    return { reason: 'wrong-signature', user: user.name };
  return user.status === 'enable' ? { user, secret } : { reason: 'disabled', user: user.name };
}

function firstDenial(user: User, demands: readonly Demand[], host: string): Denial | null {
  for (const { actions, resource } of demands) {
    if (decide(user, actions, resource, host).allowed) continue;
    const text = resourceText(resource).slice(0, RESOURCE_CHARS_MAX);
    return { reason: 'permission', user: user.name, action: actionNames(actions).join('/'), resource: text };
  }
  return null;
}

/** RocketMQ's lists may also contain the names of gRPC calls. */
function codesIn(list: string = ''): ReadonlySet<number> {
  return new Set(list.split(',').flatMap((item) => (/^\s*\d+\s*$/.test(item) ? [Number(item)] : [])));
}
