import { randomBytes } from 'node:crypto';

/** Brokers allow 255 for the whole id. */
const SDK_ID_CHARS_MAX = 246;

/** The id under which brokers know a client. */
export interface ClientId {
  readonly text: string;
  /** The connection no longer has this client. Returns whether another one has the id. May be called again. */
  release(): boolean;
}

/**
 * Gives each connection of a client an id of its own. Responses may be lost with a connection, and their messages would stay with a
 * client that has reconnected under the same id.
 */
export class ClientIds {
  /** By the id of the SDK, while a connection has them. */
  readonly #shared = new Map<string, { readonly text: string; readonly holders: Set<ClientId> }>();

  /** @param isShared whether the SDK uses several connections at once, which then have one id */
  take(sdkId: string, isShared: boolean): ClientId {
    const text = `${sdkId.slice(0, SDK_ID_CHARS_MAX)}@${randomBytes(4).toString('hex')}`;
    if (!isShared) return { text, release: () => false };
    const shared = this.#shared.get(sdkId) ?? { text, holders: new Set() };
    const id: ClientId = {
      text: shared.text,
      release: () => {
        if (shared.holders.delete(id) && shared.holders.size === 0) this.#shared.delete(sdkId);
        return shared.holders.size > 0;
      },
    };
    shared.holders.add(id);
    this.#shared.set(sdkId, shared);
    return id;
  }
}
