import { pairKey } from '../../../machine/table.ts';
import type { LeaseOwner } from '../../../machine/tables/leases/lease-owners.ts';
import type { Duty, DutyRun, Steps } from '../../../replica/duties/duty.ts';
import type { Caller, CallerConnection } from '../../common/caller.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { LeaseParts } from '../lease-parts.ts';

const ROUND_MS = 200;
/** Time in which a client may show up on another connection, as a gateway's clients do after a change of master. */
const GRACE_MS = 550;
/**
 * The time for which the connections of a client without leases are remembered. It is longer than a receive
 * may wait for its entry.
 */
const FORGET_MS = 15_000;
/** Connections remembered for one owner. */
const ROUTES_MAX = 8;
const OWNERS_PER_COMMAND = 1_000;

/** A connection of a client to the master, or to a replica that forwards over `connection`. */
type Route = Pick<Caller, 'connection' | 'forwardedFor'>;

/** What this master has seen of an owner. Times are monotonic. */
interface Presence {
  routes: Route[];
  /** The time at which the owner was last known to be connected, or at which this master first heard of it. */
  seenAt: number;
  /** The time at which the owner's last request arrived. */
  heardAt: number;
  /** Whether the owner was a member of its group at the last check. */
  member: boolean;
  /** The time at which the owner's last known connection was found closed. Null if it is connected, or nothing is known. */
  closedAt: number | null;
}

/**
 * Releases the messages of clients that are gone, so that others need not wait for the end of their leases.
 *
 * Releasing the messages of a living client would make two consumers process them. So a quick release needs
 * evidence: this master has seen a connection of the client close, and no other is left. The loss of a
 * master, or of a replica that forwards, says nothing about the clients behind it. Without evidence, a client
 * is gone only after `channelExpiredTimeout`.
 */
export class OwnerWatch implements Duty {
  readonly name = 'lease-owners';
  readonly #context: ServiceContext;
  readonly #parts: Pick<LeaseParts, 'clients' | 'limits'>;
  readonly #released: (group: string) => void;
  /** The known owners, by `LeaseOwner.key`. */
  readonly #owners = new Map<string, Presence>();
  #run: DutyRun | null = null;

  constructor(
    context: ServiceContext,
    parts: Pick<LeaseParts, 'clients' | 'limits'>,
    released: (group: string) => void,
  ) {
    this.#context = context;
    this.#parts = parts;
    this.#released = released;
  }

  *work(run: DutyRun): Steps {
    const { replica, clock } = this.#context;
    this.#run = run;
    for (;;) {
      const gone: LeaseOwner[] = [];
      const holding = new Set<string>();
      for (const owner of replica.tables.leases.owners()) {
        holding.add(owner.key);
        if (this.#isGone(owner)) gone.push(owner);
        if (run.spend()) yield 0;
      }
      for (const [group, owners] of Map.groupBy(gone, (owner) => owner.group)) {
        // A client may have returned while the duty paused.
        const names = owners.filter((owner) => this.#isGone(owner)).map(({ name }) => name);
        this.release(group, names.slice(0, OWNERS_PER_COMMAND));
      }
      for (const [key, { seenAt }] of this.#owners)
        if (!holding.has(key) && clock.monotonic() - seenAt > FORGET_MS) this.#owners.delete(key);
      yield this.#owners.size === 0 ? Infinity : ROUND_MS;
    }
  }

  end(): void {
    this.#run = null;
    this.#owners.clear();
  }

  /** Notes that a request of an owner has arrived over this route. */
  heard(group: string, owner: string, { connection, forwardedFor }: Route): void {
    if (this.#run === null) return;
    if (this.#owners.size === 0) this.#run.wakeIn(ROUND_MS);
    const presence = this.#presenceOf(pairKey(group, owner));
    const { routes } = presence;
    presence.seenAt = presence.heardAt = this.#context.clock.monotonic();
    presence.closedAt = null;
    if (routes.some((route) => route.connection === connection && route.forwardedFor === forwardedFor))
      return;
    presence.routes = [...routes.slice(1 - ROUTES_MAX), { connection, forwardedFor }];
  }

  /** Notes that these clients of another replica have disconnected. */
  forwardedClosed(link: CallerConnection, addresses: ReadonlySet<string>): void {
    const isClosed = ({ connection, forwardedFor }: Route): boolean =>
      connection === link && forwardedFor !== null && addresses.has(forwardedFor);
    for (const presence of this.#owners.values()) {
      if (!presence.routes.some(isClosed)) continue;
      presence.routes = presence.routes.filter((route) => !isClosed(route));
      presence.closedAt = this.#context.clock.monotonic();
    }
  }

  /**
   * Makes the messages of these owners visible. One command may release only a part, so further commands
   * follow for the owners that have not come back.
   */
  release(group: string, owners: readonly string[]): void {
    const { replica, clock } = this.#context;
    if (owners.length === 0) return;
    const proposedAt = clock.monotonic();
    const isLeft = (name: string): boolean =>
      replica.tables.leases.isOwner(group, name) &&
      (this.#owners.get(pairKey(group, name))?.heardAt ?? -Infinity) < proposedAt;
    replica.proposer.propose(
      { type: 'releaseOwners', group, owners, time: replica.timers.stamp() },
      (outcome) => {
        this.#released(group);
        if (outcome.type === 'applied' && outcome.changed) this.release(group, owners.filter(isLeft));
      },
    );
  }

  #presenceOf(key: string): Presence {
    let presence = this.#owners.get(key);
    if (presence === undefined) {
      presence = {
        routes: [],
        seenAt: this.#context.clock.monotonic(),
        heardAt: -Infinity,
        member: false,
        closedAt: null,
      };
      this.#owners.set(key, presence);
    }
    return presence;
  }

  #isGone({ key, group, name }: LeaseOwner): boolean {
    const { clients, limits } = this.#parts;
    const now = this.#context.clock.monotonic();
    const presence = this.#presenceOf(key);
    const member = clients.consumerGroup(group)?.clients.has(name) === true;
    const closed = presence.routes.filter(({ connection }) => connection.closed);
    if ((presence.member && !member) || closed.some(({ forwardedFor }) => forwardedFor === null))
      presence.closedAt = now;
    if (closed.length > 0) presence.routes = presence.routes.filter((route) => !closed.includes(route));
    presence.member = member;
    if (member || presence.routes.length > 0) {
      presence.seenAt = now;
      presence.closedAt = null;
    }
    return presence.closedAt === null
      ? now - presence.seenAt >= limits.channelExpiredTimeoutMs
      : now - presence.closedAt >= GRACE_MS;
  }
}
