import {
  decodeRecordPage,
  encodeRecordPage,
  UserStore,
  type CredentialKeys,
  type RecordFeed,
  type UserDirectory,
} from '@ledgermq/access';
import { asOneway, createRequest, encodeCommand, RequestCode } from '@ledgermq/protocol';

/** The connection of a node that has proved the cluster secret. */
export interface NodeConnection {
  write(frame: Buffer): void;
}

export interface UserRelayPorts {
  readonly keys: CredentialKeys | null;
  readonly random: { nextInt(bound: number): number };
  readonly clock: { monotonic(): number };
  readonly onUnreadable: (name: string) => void;
}

/** What a node says about its data directory; see `RESTORE_ID` and `FIRST_START`. */
export interface NodeOrigin {
  readonly restoreId: string | undefined;
  readonly isFirstStart: boolean;
}

interface Subscriber {
  readonly feed: RecordFeed;
  /** Since when it has records to fetch or to confirm; null if it has none. */
  behindSince: number | null;
}

/** A node that takes longer does not hold up the changes of the others. */
const WAITED_FOR_MS = 500;

/**
 * Merges the user records that nodes send, and passes them on to the others; see docs/decisions/0028-users-in-every-group.md. It keeps
 * them in memory only: after a restart the nodes send them again.
 */
export class UserRelay {
  readonly #store: UserStore;
  readonly #clock: UserRelayPorts['clock'];
  readonly #subscribers = new Map<NodeConnection, Subscriber>();
  /** That of the node that has asked last. */
  #restoreId: string | undefined;

  constructor({ clock, ...ports }: UserRelayPorts) {
    this.#store = new UserStore(ports);
    this.#clock = clock;
  }

  get directory(): UserDirectory {
    return this.#store;
  }

  /** Handles LEDGERMQ_EXCHANGE_USERS, and returns the body of the response. @throws AccessError */
  exchange(body: Buffer, node: NodeConnection, { restoreId, isFirstStart }: NodeOrigin): Buffer {
    const page = decodeRecordPage(body);
    // All nodes have left, and this one does not continue their data. Two restores of one backup have the same id.
    if (this.#subscribers.size === 0 && (isFirstStart || restoreId !== this.#restoreId)) this.#store.clear();
    this.#restoreId = restoreId;
    const now = this.#clock.monotonic();
    const subscriber = this.#subscribers.get(node) ?? this.#subscribe(node);
    // It gets a response, and needs no notice.
    subscriber.behindSince = now;
    for (const record of page.records) this.#store.merge(record);
    if (page.ready && !page.more) this.#store.becomeReady();
    const records = subscriber.feed.take();
    if (records.length === 0) subscriber.behindSince = null;
    const othersBehind = [...this.#subscribers.values()].some(
      (other) =>
        other !== subscriber && other.behindSince !== null && now - other.behindSince < WAITED_FOR_MS,
    );
    return encodeRecordPage({
      records,
      more: subscriber.feed.pending,
      ready: this.#store.ready,
      othersBehind,
    });
  }

  connectionClosed(node: NodeConnection): void {
    this.#subscribers.get(node)?.feed.close();
    this.#subscribers.delete(node);
  }

  #subscribe(node: NodeConnection): Subscriber {
    const notify = (): void => {
      // A node that is behind has had a notice or records, and asks again anyway.
      if (subscriber.behindSince !== null) return;
      subscriber.behindSince = this.#clock.monotonic();
      node.write(encodeCommand(asOneway(createRequest(RequestCode.LEDGERMQ_EXCHANGE_USERS, {}))));
    };
    const subscriber: Subscriber = { feed: this.#store.records.feed(notify), behindSince: null };
    this.#subscribers.set(node, subscriber);
    return subscriber;
  }
}
