import type { Buffer } from 'node:buffer';
import type { User, UserDirectory } from '@ledgermq/access';
import {
  countBatch,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  readRecords,
  type BrokerRequest,
  type SendHeader,
} from '@ledgermq/protocol';
import type { ClientRegistry } from '../../service/clients/client-registry.ts';
import type { CallerConnection, QuotaWaiter } from '../../service/common/caller.ts';
import { quotaOwnerOf } from '../../service/common/quota-owner.ts';
import { answer, guarded } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { Cost } from './rate-limit.ts';
import { UserLimits, type UserLimitsPorts } from './user-limits.ts';

export interface UserQuotasPorts extends UserLimitsPorts {
  readonly directory: UserDirectory;
  readonly clients: Pick<ClientRegistry, 'removeOwned'>;
}

/** A send that has been read, and what stores it or forwards it. */
export interface ArrivedSend {
  readonly header: SendHeader;
  readonly body: Buffer;
  /** Size of its frame. */
  readonly bytes: number;
  readonly context: RequestContext;
  submit(): void;
}

/** A send that would wait longer is rejected, ms. Clients time out after 3 s. */
const SEND_WAIT_MS_MAX = 1_000;
/** Added to that limit for a send that already waits, because timers are late. */
const SEND_WAIT_MARGIN_MS = 200;

/** They finish what was begun. A refusal would leave a message, an offset or a lock behind. */
const FINISHING: ReadonlySet<BrokerRequest['name']> = new Set([
  'CONSUMER_SEND_MSG_BACK',
  'END_TRANSACTION',
  'LEDGERMQ_SETTLE_LEASES',
  'LEDGERMQ_ACKNOWLEDGE_AND_SEND',
  'ACK_MESSAGE',
  'BATCH_ACK_MESSAGE',
  'CHANGE_MESSAGE_INVISIBLETIME',
  'UPDATE_CONSUMER_OFFSET',
  'UNLOCK_BATCH_MQ',
  'UNREGISTER_CLIENT',
]);

/** In place of the user of a connection that has carried requests of several. No user has this name. */
const SEVERAL_USERS = ',';

/** Applies the quotas of users to the requests of one replica. It keeps state only for users that have a quota. */
export class UserQuotas {
  readonly #ports: UserQuotasPorts;
  readonly #limits = new Map<string, UserLimits>();
  /** The user of each client connection, or '' for none. Kept only while some user has a quota. */
  readonly #senders = new WeakMap<CallerConnection, string>();
  /** Connections with a one-way send that waits. */
  readonly #paused = new Set<CallerConnection>();
  readonly #unsubscribe: () => void;

  constructor(ports: UserQuotasPorts) {
    this.#ports = ports;
    for (const user of ports.directory.all()) this.#update(user.name, user);
    this.#unsubscribe = ports.directory.onChange(({ name, after }) => this.#update(name, after));
  }

  /** Whether nothing more is to be read from this connection for now. */
  pauses(connection: CallerConnection): boolean {
    return this.#paused.size > 0 && this.#paused.has(connection);
  }

  /** Applies the quota of connections, and sets `context.quota`. If it returns false, the request has been answered. */
  admits(request: BrokerRequest, context: RequestContext): boolean {
    if (this.#limits.size === 0) return true;
    const { connection, forwardedFor, user, admission } = context;
    const limits = user === null ? undefined : this.#limits.get(user.name);
    if (forwardedFor === null && admission !== null) this.#noteSender(connection, user?.name ?? '');
    if (limits === undefined) return true;
    context.quota = limits;
    if (forwardedFor !== null || limits.enter(connection)) return true;
    // The refusal of a one-way request would go unnoticed, and a Super user must be able to raise its own quota.
    if (context.oneway || FINISHING.has(request.name) || request.needs === 'super') return true;
    // A member that cannot pull must not keep its queues.
    this.#ports.clients.removeOwned(connection, quotaOwnerOf(context));
    answer(context, limits.refuse('connections', 'refused'));
    return false;
  }

  /** Submits the send at once or when its user's quota allows it, or rejects it. */
  send(send: ArrivedSend): void {
    const { header, body, context } = send;
    const limits = this.#limits.get(context.user?.name ?? '');
    if (limits === undefined || isSentBack(header)) {
      send.submit();
      return;
    }
    const cost = {
      messages: header.batch ? countBatch(body) : 1,
      bytes: body.length + header.properties.length,
    };
    this.#charge(send, cost, limits);
  }

  /** As `send`, for the records of LEDGERMQ_STORE_COPIES. */
  sendCopies(topic: string, send: Omit<ArrivedSend, 'header'>): void {
    const limits = this.#limits.get(send.context.user?.name ?? '');
    if (limits === undefined || isRetryTopic(topic)) {
      send.submit();
      return;
    }
    const copies = readRecords(send.body);
    const bytes = copies.reduce((sum, { body, properties }) => sum + body.length + properties.length, 0);
    this.#charge(send, { messages: copies.length, bytes }, limits);
  }

  connectionClosed(connection: CallerConnection): void {
    const sender = this.#senders.get(connection);
    if (sender === SEVERAL_USERS) for (const limits of this.#limits.values()) limits.leave(connection);
    else if (sender !== undefined) this.#limits.get(sender)?.leave(connection);
  }

  stop(): void {
    this.#unsubscribe();
    for (const limits of this.#limits.values()) limits.stop();
  }

  #charge(send: Omit<ArrivedSend, 'header'>, cost: Cost, limits: UserLimits): void {
    if (limits.sends.isOpen) {
      limits.sends.charge(cost.messages, cost.bytes);
      send.submit();
    } else {
      this.#hold(send, cost, limits);
    }
  }

  /** A one-way send cannot be rejected, so its client is slowed down instead, unless that would affect another user. */
  #hold(send: Omit<ArrivedSend, 'header'>, cost: Cost, limits: UserLimits): void {
    const { context, bytes } = send;
    const { connection, oneway } = context;
    const pauses = oneway && this.#senders.get(connection) === context.user?.name;
    const { ms, rate } = limits.sends.delay;
    const quota = `${rate}InPerSecond` as const;
    const refuse = (): void => answer(context, limits.refuse(quota, oneway ? 'dropped' : 'refused'));
    const waitEnds = this.#ports.clock.monotonic() + SEND_WAIT_MS_MAX + SEND_WAIT_MARGIN_MS;
    const waiter: QuotaWaiter = {
      caller: context,
      bytes,
      deadline: pauses ? Infinity : waitEnds,
      resume: () => {
        if (pauses) this.#paused.delete(connection);
        guarded(context, () => send.submit());
      },
      expire: () => {
        if (pauses) this.#paused.delete(connection);
        refuse();
      },
    };
    const mayWait = pauses || (ms <= SEND_WAIT_MS_MAX && limits.sends.hasRoom);
    if (!mayWait || !limits.sends.wait(waiter, cost)) {
      refuse();
      return;
    }
    if (pauses) this.#paused.add(connection);
    limits.report(quota, 'delayed');
  }

  #noteSender(connection: CallerConnection, name: string): void {
    const known = this.#senders.get(connection);
    if (known === name || known === SEVERAL_USERS) return;
    this.#senders.set(connection, known === undefined ? name : SEVERAL_USERS);
  }

  #update(name: string, user: User | undefined): void {
    const quota = user?.quota ?? {};
    const isLimited = Object.keys(quota).length > 0;
    if (isLimited && !this.#limits.has(name)) this.#limits.set(name, new UserLimits(name, this.#ports));
    this.#limits.get(name)?.setQuota(quota);
    if (!isLimited) this.#limits.delete(name);
  }
}

/** Consumers also use a send to retry a message or to give it up. */
function isSentBack({ topic }: SendHeader): boolean {
  return isRetryTopic(topic) || topic.startsWith(DLQ_TOPIC_PREFIX);
}
