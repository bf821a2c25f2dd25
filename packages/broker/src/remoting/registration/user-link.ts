import {
  decodeRecordPage,
  encodeRecordPage,
  type RecordFeed,
  type RecordPage,
  type UserStore,
} from '@ledgermq/access';
import type { Clock, Logger } from '@ledgermq/platform';
import {
  createRequest,
  FIRST_START,
  isOtherClusterRefusal,
  RequestCode,
  ResponseCode,
  RESTORE_ID,
} from '@ledgermq/protocol';
import type { Hearing } from '../../service/users/node-users.ts';
import type { NamesrvConnection } from './namesrv-link.ts';

export interface ProvenConnection {
  readonly connection: NamesrvConnection;
  /** Whether the name server has proved the cluster secret. */
  readonly proof: 'proven' | 'refused' | 'unsupported';
}

export interface UserLinkPorts {
  readonly store: UserStore;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves when the records of `store` are in force in all threads. */
  readonly delivered?: (() => Promise<void> | undefined) | undefined;
  /** The fields by which a name server tells a restored cluster from its original. */
  readonly origin: () => Record<string, string>;
  /** See `FIRST_START`. */
  readonly isFirstStart: boolean;
  /** `onRequest` is called when the name server has news. */
  connect(address: string, onClose: () => void, onRequest: () => void): Promise<ProvenConnection>;
}

const REQUEST_TIMEOUT_MS = 3_000;
const RECONNECT_MS = 250;
/** A name server that knows no users may just have started. The other nodes get this long to tell it. */
const GRACE_MS = 3 * RECONNECT_MS;
const OTHERS_CHECK_MS = 5;

/** Exchanges user records with one name server, over a connection of its own: at its start all, then whatever changes on either side. */
export class UserLink {
  readonly #address: string;
  readonly #ports: UserLinkPorts;
  readonly #onProgress: () => void;
  #hearing: Hearing = 'waiting';
  #connection: NamesrvConnection | null = null;
  #wanted = 0;
  #confirmed = Infinity;
  #woken = false;
  #resume: (() => void) | null = null;
  #stopped = false;
  #wasAccepted = false;
  #problem: string | null = null;

  /** @param onProgress `hearing` or `confirmed` may have changed */
  constructor(address: string, ports: UserLinkPorts, onProgress: () => void) {
    this.#address = address;
    this.#ports = ports;
    this.#onProgress = onProgress;
  }

  get hearing(): Hearing {
    return this.#hearing;
  }

  /** The last number of `want` at which the server and its other nodes had all records; Infinity while there is no exchange. */
  get confirmed(): number {
    return this.#confirmed;
  }

  want(number: number): void {
    this.#wanted = number;
    this.#wake();
  }

  /** Ends after `stop`. Never rejects. */
  async run(): Promise<void> {
    while (!this.#stopped) {
      try {
        await this.#connect();
      } catch (error) {
        // The registration reports a name server that cannot be reached.
        if (this.#connection !== null && !this.#stopped) this.#warn(String(error));
      }
      this.#connection?.close();
      this.#connection = null;
      this.#progress('nothing', Infinity);
      this.#woken = false;
      await this.#pause(RECONNECT_MS);
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#connection?.close();
    this.#wake();
  }

  /** Returns when the connection has closed. */
  async #connect(): Promise<void> {
    let closed = false;
    const isOpen = (): boolean => !closed && !this.#stopped;
    const onClose = (): void => {
      closed = true;
      this.#wake();
    };
    const { connection, proof } = await this.#ports.connect(this.#address, onClose, () => this.#wake());
    this.#connection = connection;
    const feed = this.#ports.store.records.feed(() => this.#wake());
    try {
      if (proof === 'proven') await this.#exchange(connection, feed, isOpen);
      // It can learn to exchange users only by a restart, which closes the connection.
      if (isOpen()) this.#progress(proof === 'refused' ? 'nothing' : 'no-users', Infinity);
      while (isOpen()) {
        if (feed.pending) this.#warn('it lacks the cluster secret, or is of RocketMQ');
        await this.#pause(Infinity);
      }
    } finally {
      feed.close();
    }
  }

  /** Returns when the connection has closed, or if the name server does not know the request. */
  async #exchange(connection: NamesrvConnection, feed: RecordFeed, isOpen: () => boolean): Promise<void> {
    const { store, clock } = this.#ports;
    const graceEnd = clock.monotonic() + GRACE_MS;
    this.#confirmed = -1;
    while (isOpen()) {
      const wanted = this.#wanted;
      this.#woken = false;
      const page = await this.#ask(connection, feed);
      if (page === null) return;
      this.#problem = null;
      for (const record of page.records) store.merge(record);
      if (page.records.length > 0) await this.#ports.delivered?.();
      const graceMs = graceEnd - clock.monotonic();
      const told = page.ready ? 'users' : graceMs > 0 ? this.#hearing : 'no-users';
      const complete = !page.more && !feed.pending && page.othersBehind !== true;
      this.#progress(page.more ? this.#hearing : told, complete ? wanted : this.#confirmed);
      // The next request also confirms these records.
      if (page.records.length > 0 || feed.pending) continue;
      if (this.#confirmed < wanted) await this.#pause(OTHERS_CHECK_MS);
      else await this.#pause(page.ready || graceMs <= 0 ? Infinity : graceMs);
    }
  }

  async #ask(connection: NamesrvConnection, feed: RecordFeed): Promise<RecordPage | null> {
    const { store } = this.#ports;
    const records = feed.take();
    // A node without users has nothing to vouch for.
    const body = encodeRecordPage({
      records,
      more: feed.pending,
      ready: store.ready && store.records.size > 0,
    });
    const isFirst = this.#ports.isFirstStart && !this.#wasAccepted;
    const origin = { ...this.#ports.origin(), ...(isFirst && { [FIRST_START]: 'true' }) };
    const request = createRequest(RequestCode.LEDGERMQ_EXCHANGE_USERS, origin, body);
    const response = await connection.request(request, REQUEST_TIMEOUT_MS);
    this.#wasAccepted ||= response.code === ResponseCode.SUCCESS;
    if (response.code === ResponseCode.SUCCESS) return decodeRecordPage(response.body);
    if (response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return null;
    if (!this.#wasAccepted && RESTORE_ID in origin && isOtherClusterRefusal(response.remark)) {
      // For good, like the registration: after a restart of the name server this node might be the first to arrive.
      this.#warn(response.remark ?? '');
      this.#progress('nothing', Infinity);
      this.stop();
    }
    throw new Error(`code ${response.code}: ${response.remark}`);
  }

  #progress(hearing: Hearing, confirmed: number): void {
    if (this.#hearing !== 'users') this.#hearing = hearing;
    this.#confirmed = confirmed;
    if (!this.#stopped) this.#onProgress();
  }

  #warn(reason: string): void {
    if (reason === this.#problem || this.#ports.store.records.size === 0) return;
    this.#problem = reason;
    this.#ports.logger.warn('changes of users do not reach other broker groups through this name server', {
      namesrv: this.#address,
      reason,
    });
  }

  #wake(): void {
    this.#woken = true;
    this.#resume?.();
  }

  /** Ends early if the link is woken, or was since the last pause or request. */
  async #pause(ms: number): Promise<void> {
    const { clock } = this.#ports;
    if (!this.#woken && !this.#stopped) {
      let timer = null;
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
        if (ms < Infinity) timer = clock.setTimer(Math.ceil(ms), resolve);
      });
      if (timer !== null) clock.clearTimer(timer);
    }
    this.#woken = false;
  }
}
