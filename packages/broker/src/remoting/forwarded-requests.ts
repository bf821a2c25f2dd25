import type { Clock } from '@ledgermq/platform';
import { FairShares } from '../service/common/fair-shares.ts';
import type { ClientConnection } from '../service/common/caller.ts';
import { quotaOwnerOf } from '../service/common/quota-owner.ts';
import type { MasterRequest } from './master-request.ts';
import { REQUEST_LOAD } from './overload/send-queue.ts';

/** A request that is being forwarded. */
export interface Forwarded {
  readonly request: MasterRequest;
  /** "host:port" of the master. */
  readonly address: string;
  /** Monotonic time at which it was forwarded, ms. */
  readonly since: number;
  readonly abort: AbortController;
  /** Whose share of the long polls it uses; null for other requests. */
  readonly owner: string | null;
}

/** Requests aborted in one event-loop iteration. */
const ABORTED_PER_TURN = 1_000;

/**
 * The requests for which the master has not responded yet. All clients share one connection to the master, so long polls may use
 * only a part of it, and each user or address only a share of that part.
 */
export class ForwardedRequests {
  readonly #clock: Pick<Clock, 'immediate' | 'monotonic'>;
  readonly #longPolls: FairShares;
  readonly #byClient = new Map<ClientConnection, Set<Forwarded>>();
  #bytes = 0;
  #onewayLoad = 0;

  constructor(clock: Pick<Clock, 'immediate' | 'monotonic'>, longPollsMax: number) {
    this.#clock = clock;
    this.#longPolls = new FairShares(longPollsMax);
  }

  /** Size of the requests other than long polls. */
  get bytes(): number {
    return this.#bytes;
  }

  /** What the one-way requests take in the queue of the master, which cannot refuse them. */
  get onewayLoad(): number {
    return this.#onewayLoad;
  }

  /** Returns null if the client's user or address has too many long polls. */
  add(request: MasterRequest, address: string): Forwarded | null {
    const { connection } = request.context;
    const owner = request.mayWait ? quotaOwnerOf(request.context) : null;
    if (owner !== null && !this.#longPolls.take(owner)) return null;
    const forwarded = {
      request,
      address,
      since: this.#clock.monotonic(),
      abort: new AbortController(),
      owner,
    };
    const others = this.#byClient.get(connection);
    if (others === undefined) this.#byClient.set(connection, new Set([forwarded]));
    else others.add(forwarded);
    if (!request.mayWait) this.#bytes += request.bytes;
    if (request.context.oneway) this.#onewayLoad += request.bytes + REQUEST_LOAD;
    return forwarded;
  }

  remove(forwarded: Forwarded): void {
    const { context, bytes } = forwarded.request;
    const others = this.#byClient.get(context.connection);
    if (others?.delete(forwarded) !== true) return;
    if (others.size === 0) this.#byClient.delete(context.connection);
    if (context.oneway) this.#onewayLoad -= bytes + REQUEST_LOAD;
    if (forwarded.owner !== null) this.#longPolls.give(forwarded.owner);
    else this.#bytes -= bytes;
  }

  hasProposals(): boolean {
    return this.#find(({ request }) => request.need === 'proposals').length > 0;
  }

  /**
   * Aborts repeatable requests to all replicas but this one. A suspended or disconnected master keeps its connections open but does
   * not respond.
   */
  abortElsewhere(master: string | null): void {
    this.#abort(this.#find(({ request, address }) => address !== master && request.repeatable));
  }

  /** Aborts the long polls of a client that has disconnected. Its other requests end soon. */
  clientClosed(connection: ClientConnection): void {
    const forwarded = this.#byClient.get(connection) ?? [];
    this.#abort([...forwarded].filter(({ request }) => request.mayWait));
  }

  #find(wanted: (forwarded: Forwarded) => boolean): Forwarded[] {
    const found: Forwarded[] = [];
    for (const ofClient of this.#byClient.values()) {
      for (const forwarded of ofClient) if (wanted(forwarded)) found.push(forwarded);
    }
    return found;
  }

  #abort(found: readonly Forwarded[]): void {
    for (const { abort } of found.slice(0, ABORTED_PER_TURN)) abort.abort();
    if (found.length <= ABORTED_PER_TURN) return;
    this.#clock.immediate(() => {
      this.#abort(found.slice(ABORTED_PER_TURN));
    });
  }
}
