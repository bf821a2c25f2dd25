import {
  Action,
  type Demand,
  type Denial,
  type Guard,
  type Scope,
  type Sender,
  topicDemands,
  type User,
} from '@ledgermq/access';
import { brokerRequest, type BrokerRequest } from '@ledgermq/protocol';
import type { ClientAccess } from '../../service/common/caller.ts';
import { ANONYMOUS_USER, USER_PREFIX } from './forwarded-fields.ts';

const SEND = brokerRequest('SEND_MESSAGE_V2');

/** The rules of one replica. */
export interface AccessRules {
  readonly guard: Guard;
  readonly scope: Scope;
}

/** Who has sent a request and what it needs. What outlasts the request can be judged again when users change. */
export class Admission implements ClientAccess {
  readonly request: BrokerRequest;
  /** The IP address of the client. */
  readonly host: string;
  readonly #rules: AccessRules;
  readonly #demands: readonly Demand[];
  #sender: Sender;
  #denial: Denial | null;

  constructor(
    rules: AccessRules,
    request: BrokerRequest,
    sender: Sender,
    demands: readonly Demand[],
    host: string,
  ) {
    this.request = request;
    this.host = host;
    this.#rules = rules;
    this.#demands = demands;
    this.#sender = sender;
    this.#denial = this.judge(demands);
  }

  get user(): User | null {
    return 'reason' in this.#sender ? null : this.#sender.user;
  }

  /** The value of `FORWARDED_USER`. */
  get forwardedUser(): string {
    const sender = this.#sender;
    if (!('reason' in sender)) return USER_PREFIX + sender.user.name;
    return sender.reason === 'not-ready' ? 'unchecked' : ANONYMOUS_USER;
  }

  /** As of the arrival of the request, or the last `review`. Null if it is allowed. */
  get denial(): Denial | null {
    return this.#denial;
  }

  /** Whether it is for this kind of request, and for the same secret of the same version of a user. */
  isOf(request: BrokerRequest, sender: Sender): boolean {
    const own = this.#sender;
    if (request !== this.request || 'reason' in own || 'reason' in sender) return false;
    return own.user === sender.user && own.secret === sender.secret;
  }

  /** Judges the request again if its user has changed. */
  review(): Denial | null {
    const sender = 'reason' in this.#sender ? this.#sender : this.#rules.guard.renew(this.#sender);
    if (sender === this.#sender) return this.#denial;
    this.#sender = sender;
    this.#denial = this.judge(this.#demands);
    return this.#denial;
  }

  /** For what the request turns out to need. */
  judge(demands: readonly Demand[]): Denial | null {
    const { code, needs } = this.request;
    return this.#rules.guard.judge(code, needs, this.#sender, demands, this.host);
  }

  /** Whether the policies of its user decide what the request may see. */
  get isRestricted(): boolean {
    return this.user?.type !== 'Super' && this.#rules.guard.authorizes(this.request.code);
  }

  /** For a request that searches all topics. */
  mayRead(topic: string): boolean {
    return this.judge(topicDemands(Action.Sub | Action.Get, topic, this.#rules.scope)) === null;
  }

  mayPublish(topic: string): boolean {
    const { guard, scope } = this.#rules;
    const { code, needs } = SEND;
    this.review();
    return guard.judge(code, needs, this.#sender, topicDemands(Action.Pub, topic, scope), this.host) === null;
  }
}
