/** Longest wait for an earlier entry, and longest wait for the callers that it answered, in ms. */
const WAIT_MS_MAX = 10;
/** Fewer callers are not waited for: little would be saved, and one of them is often a duty of the master. */
const EXPECTED_MIN = 4;
/** With this many records and commands the fixed cost of an entry matters less than keeping clients and followers busy. */
const EXPECTED_MAX = 256;
/** Callers are expected back within this multiple of their commit's duration. With less, stock clients behind a gateway split into small entries. */
const RETURN_FACTOR = 1.5;
/** The members are distant after this many lightly loaded commits that took longer than `WAIT_MS_MAX`, until a faster one. */
const SLOW_COMMITS_MIN = 8;
/** Between distant members entries overlap while fewer records and commands are pending. */
const OVERLAP_PENDING_MAX = 64;

/** What the next entry waits for. */
export type EntryWait = 'nothing' | 'earlier-entry' | 'callers';

/**
 * Decides when the next entry is proposed. An entry costs each replica as much as about a hundred messages, so a master has one in
 * flight and collects the next meanwhile. Callers that were answered together usually send again at once, and the next entry
 * briefly waits for them: otherwise they would split into groups that each wait for the entry of the other. A lone caller does not
 * wait for itself. Times are monotonic, in ms.
 */
export class EntryPacing {
  /** Time of the newest proposal; null if it was applied. */
  #proposedAt: number | null = null;
  /** Records and commands that were pending after it. */
  #inFlight = 0;
  #expected = 0;
  #expectedUntil = 0;
  /** Since the last fast commit. Until the first one the members count as distant. */
  #slowCommits = SLOW_COMMITS_MIN;

  /** @param pending records and commands in entries that are not applied, including this one */
  proposed(pending: number, now: number): void {
    this.#proposedAt = now;
    this.#inFlight = pending;
    this.#expected = 0;
  }

  /** All proposed entries are applied, and the next has `collected` records and commands. */
  drained(collected: number, now: number): void {
    if (this.#proposedAt === null) return;
    const commitMs = now - this.#proposedAt;
    this.#proposedAt = null;
    const callers = this.#inFlight + collected;
    // Under load a slow commit says nothing about links and disks.
    if (commitMs <= WAIT_MS_MAX) this.#slowCommits = 0;
    else if (callers < EXPECTED_MIN) this.#slowCommits += 1;
    this.#expected = callers < EXPECTED_MIN || this.#distant ? 0 : Math.min(callers, EXPECTED_MAX);
    this.#expectedUntil = now + Math.min(commitMs * RETURN_FACTOR, WAIT_MS_MAX);
  }

  waitsFor(collected: number, pending: number, now: number): EntryWait {
    if (pending > 0) return this.#distant && pending < OVERLAP_PENDING_MAX ? 'nothing' : 'earlier-entry';
    return collected < this.#expected && this.limitMs('callers', now) > 0 ? 'callers' : 'nothing';
  }

  /** How long a wait that begins now may last, in the whole milliseconds that timers have. */
  limitMs(wait: EntryWait, now: number): number {
    return wait === 'callers' ? Math.round(this.#expectedUntil - now) : WAIT_MS_MAX;
  }

  get #distant(): boolean {
    return this.#slowCommits >= SLOW_COMMITS_MIN;
  }
}
