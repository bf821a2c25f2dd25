/** Longer than the time between two heartbeats of a member, and than a replica waits for its clients. */
const KEPT_MS = 180_000;
const GROUPS_MAX = 100_000;

/** When this replica last announced a change of each group. A member that had no working connection then needs the notice later. */
export class RecentAnnouncements {
  /** Monotonic times by group, the oldest first. */
  readonly #times = new Map<string, number>();

  note(group: string, now: number): void {
    this.#times.delete(group);
    this.#times.set(group, now);
    for (const [name, time] of this.#times) {
      if (now - time <= KEPT_MS && this.#times.size <= GROUPS_MAX) break;
      this.#times.delete(name);
    }
  }

  /** Whether there was one at this monotonic time or later. */
  hasSince(group: string, time: number): boolean {
    return (this.#times.get(group) ?? -Infinity) >= time;
  }
}
