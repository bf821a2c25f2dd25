import { grpcSenderOf } from '@ledgermq/protocol';
import type { ClientAccess, ClientConnection } from '../common/caller.ts';

/** The part of a `ClientEntry` that matters here. */
interface Producer {
  readonly clientId: string;
  readonly connection: ClientConnection;
  readonly language: string;
  readonly protocol?: string | undefined;
  readonly sharesId?: boolean;
  readonly access?: ClientAccess | undefined;
  readonly seenAt: number;
}

/** Outlasts several heartbeats, and the end of one of the producers. */
const REMEMBERED_MS = 90_000;
/** Above this the oldest is forgotten. */
const IDS_MAX = 10_000;

/**
 * The ids that several gRPC producers may have. Threads of the Node SDK that start in one millisecond get equal client ids and equal
 * message ids. A gateway notices that from their Telemetry streams, but their sends, or one of the streams, may go to another gateway.
 */
export class SharedProducerIds {
  readonly #seenAt = new Map<string, number>();

  /** Only a gateway that has a Telemetry stream reports a producer, so two connections mean two streams. */
  heartbeat(entry: Producer, previous: Producer | undefined): void {
    if (entry.protocol === undefined || entry.language !== 'NODE_JS') return;
    const isElsewhere =
      previous !== undefined && previous.connection !== entry.connection && !previous.connection.closed;
    if (entry.sharesId !== true && !isElsewhere) return;
    const key = keyOf(grpcSenderOf(entry.clientId), entry.access?.user ?? null);
    this.#seenAt.delete(key);
    this.#seenAt.set(key, entry.seenAt);
    const [oldest = ''] = this.#seenAt.keys();
    if (this.#seenAt.size > IDS_MAX) this.#seenAt.delete(oldest);
  }

  /** @param sender see `grpcSenderOf`; a gateway may add `~` and a name for the client's stream */
  has(sender: string, user: ClientAccess['user'], now: number): boolean {
    if (this.#seenAt.size === 0) return false;
    const [client = ''] = sender.split('~', 1);
    return now - (this.#seenAt.get(keyOf(client, user)) ?? -Infinity) < REMEMBERED_MS;
  }
}

/** Anyone can name an id, so what a user reports applies only to its own sends. No name of a user contains a space. */
function keyOf(sender: string, user: ClientAccess['user']): string {
  return `${user?.name ?? ''} ${sender}`;
}
