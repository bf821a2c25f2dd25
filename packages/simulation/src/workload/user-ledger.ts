/** A revocation is in force on all connected servers within this time of its response. */
const SPREAD_MS = 1_000;

export interface KnownUser {
  readonly name: string;
  /** `doubtful`: the outcome of its last change is not known. */
  state: 'doubtful' | 'allowed' | 'revoked';
  /** From when on no server may serve it. */
  refusedFrom: number;
}

/** What the administrator of a run has been told about its users. A name is used once, so a revocation is final. */
export class UserLedger {
  readonly users: KnownUser[] = [];
  /** Number of users whose changes have not ended. */
  open = 0;
  /** The run asks its client to try every user at every server, and the client reports when it has. */
  sweep: 'later' | 'wanted' | 'done' = 'later';
  /** No revocation has to hold: all servers have restarted, and slaves without their master know only their checkpoints. */
  forgotten = false;
  readonly #now: () => number;
  #connected = true;

  constructor(now: () => number) {
    this.#now = now;
  }

  add(): KnownUser {
    const user: KnownUser = { name: `user${this.users.length}`, state: 'doubtful', refusedFrom: Infinity };
    this.users.push(user);
    return user;
  }

  revoked(user: KnownUser): void {
    user.state = 'revoked';
    if (this.#connected) user.refusedFrom = this.#now() + SPREAD_MS;
  }

  /** The users that every server must refuse now. */
  refused(): KnownUser[] {
    if (this.forgotten) return [];
    return this.users.filter(({ refusedFrom }) => refusedFrom <= this.#now());
  }

  /** A server can hear no other one. Revocations that are not in force yet wait for `reconnected`. */
  disconnected(): void {
    this.#connected = false;
    for (const user of this.users) if (user.refusedFrom > this.#now()) user.refusedFrom = Infinity;
  }

  reconnected(): void {
    this.#connected = true;
    for (const user of this.users)
      if (user.state === 'revoked' && user.refusedFrom === Infinity) this.revoked(user);
  }
}
