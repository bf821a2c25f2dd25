import {
  decodeAclInfo,
  decodeAclInfos,
  decodeUserInfo,
  decodeUserInfos,
  encodeAclInfo,
  encodeUserInfo,
  RequestCode,
  userSubject,
  type AclInfo,
  type PolicyInfo,
  type UserInfo,
} from '@ledgermq/protocol';
import type { Brokers, Cluster, RequestOptions } from './cluster.ts';
import { NoResponseError, NotFoundError } from './errors.ts';

/** Users and their policies. Any broker group can change them, and passes the change on to the others. */
export class Users {
  readonly #cluster: Cluster;
  readonly #brokers: Brokers | undefined;

  /** @param brokers those that are asked; default: all */
  constructor(cluster: Cluster, brokers?: Brokers) {
    this.#brokers = brokers;
    this.#cluster = cluster;
  }

  /** Sorted by name. */
  async list(): Promise<UserInfo[]> {
    const users = decodeUserInfos(await this.#ask(RequestCode.AUTH_LIST_USER, {}));
    return users.sort((a, b) => (a.username ?? '').localeCompare(b.username ?? ''));
  }

  async find(username: string): Promise<UserInfo | null> {
    const body = await this.#ask(RequestCode.AUTH_GET_USER, { username });
    return body.length === 0 ? null : decodeUserInfo(body);
  }

  /** @throws NotFoundError */
  async require(username: string): Promise<UserInfo> {
    const user = await this.find(username);
    if (user === null) throw new NotFoundError('user', username);
    return user;
  }

  async create(username: string, user: UserInfo): Promise<void> {
    await this.#ask(RequestCode.AUTH_CREATE_USER, { username }, encodeUserInfo({ ...user, username }));
  }

  /** What is absent stays as it is. */
  async update(username: string, changes: UserInfo): Promise<void> {
    await this.#ask(RequestCode.AUTH_UPDATE_USER, { username }, encodeUserInfo({ ...changes, username }));
  }

  /** Deletes its policies too. */
  async delete(username: string): Promise<void> {
    await this.#ask(RequestCode.AUTH_DELETE_USER, { username });
  }

  /** Null if the user has no policies. */
  async aclOf(username: string): Promise<AclInfo | null> {
    const body = await this.#ask(RequestCode.AUTH_GET_ACL, { subject: userSubject(username) });
    return body.length === 0 ? null : decodeAclInfo(body);
  }

  async acls(): Promise<AclInfo[]> {
    return decodeAclInfos(await this.#ask(RequestCode.AUTH_LIST_ACL, {}));
  }

  /** Each entry replaces the one for the same resource. */
  async putEntries(username: string, policy: PolicyInfo): Promise<void> {
    const subject = userSubject(username);
    await this.#ask(RequestCode.AUTH_CREATE_ACL, { subject }, encodeAclInfo({ subject, policies: [policy] }));
  }

  /** Removes one entry, or with null all of them. */
  async removeEntries(
    username: string,
    entry: { readonly policyType: string; readonly resource: string } | null,
  ): Promise<void> {
    const which = entry === null ? {} : { policyType: entry.policyType, resource: entry.resource };
    await this.#ask(RequestCode.AUTH_DELETE_ACL, { subject: userSubject(username), ...which });
  }

  /** Asks the first broker group that responds, so that a secret can be revoked while others are down. */
  async #ask(code: number, header: Readonly<Record<string, string>>, body?: Buffer): Promise<Buffer> {
    const options: RequestOptions = body === undefined ? {} : { body };
    let failure: unknown;
    for (const brokerName of this.#brokers ?? (await this.#cluster.brokers())) {
      try {
        return (await this.#cluster.call(brokerName, code, header, options)).body;
      } catch (error) {
        if (!(error instanceof NoResponseError)) throw error;
        failure = error;
      }
    }
    throw failure;
  }
}
