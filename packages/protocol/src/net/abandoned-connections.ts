import { ABANDONED_PER_PING_MAX } from './ping-frames.ts';
import type { NetPorts } from './ports.ts';

/** Beyond these limits, a server keeps a connection until its idle timeout. */
const SERVERS_MAX = 256;
const TOKENS_PER_SERVER_MAX = 16_384;

const ofThread = new WeakMap<NetPorts['turn'], AbandonedConnections>();

/**
 * The tokens of connections that were reset here. The reset may not have arrived, and the server would go on sending messages and requests
 * into them. So the next ping to that server, on any connection, names them.
 */
export class AbandonedConnections {
  readonly #byServer = new Map<string, string[]>();

  static of({ turn }: NetPorts): AbandonedConnections {
    const abandoned = ofThread.get(turn) ?? new AbandonedConnections();
    ofThread.set(turn, abandoned);
    return abandoned;
  }

  add(server: string, tokens: readonly string[]): void {
    if (tokens.length === 0) return;
    const known = this.#byServer.get(server) ?? [];
    if (known.length < TOKENS_PER_SERVER_MAX) known.push(...tokens);
    this.#byServer.set(server, known);
    const [oldest = server] = this.#byServer.keys();
    if (this.#byServer.size > SERVERS_MAX) this.#byServer.delete(oldest);
  }

  /** Removes as many as fit into a ping. */
  take(server: string): string[] {
    const known = this.#byServer.get(server) ?? [];
    if (known.length <= ABANDONED_PER_PING_MAX) this.#byServer.delete(server);
    return known.splice(-ABANDONED_PER_PING_MAX);
  }
}
