import { ClosedLoop } from './closed-loop.ts';

/** Longest wait for an earlier entry, and longest wait for the callers that it answered, in ms. */
const WAIT_MS_MAX = 10;
/** Fewer callers are no load. They are waited for only in a closed loop, because one of them is often a duty of the master. */
const LOAD_CALLERS_MIN = 4;
/** With this many records and commands the fixed cost of an entry matters less than keeping clients and followers busy. */
const EXPECTED_MAX = 256;
/** Callers are expected back within this multiple of their commit's duration. With less, stock clients behind a gateway split into small entries. */
const RETURN_FACTOR = 1.5;
/** The processors are short while the average commit takes this many times as long as a commit without load. */
const LOADED_FACTOR = 2;
/** The fastest of this many syncs has hardly waited for a processor. */
const SYNCS_COMPARED = 32;
/** Weight of the latest commit in the moving averages. */
const AVERAGE_SHARE = 1 / 8;

/** What the next entry waits for. */
export type EntryWait = 'nothing' | 'earlier-entry' | 'callers';

/**
 * Decides when the next entry is proposed. An entry costs each replica as much as about a hundred messages, so a master has one in
 * flight and collects the next meanwhile. Callers that were answered together often send again at once. The next entry briefly waits for
 * them where that is seen to pay: in a closed loop, and while the processors are short. Otherwise they would split into groups that
 * each wait for the entry of the other.
 *
 * Other senders only lose by a wait. Their next entry follows as soon as the master has synced the last
 * one, so it travels while the followers sync.
 *
 * Times are monotonic, in ms.
 */
export class EntryPacing {
  readonly #closedLoop = new ClosedLoop();
  /** Time of the newest proposal; null if it was applied. */
  #proposedAt: number | null = null;
  /** Records and commands that were pending after it. */
  #inFlight = 0;
  #expected = 0;
  #expectedUntil = 0;
  /** The duration of a commit without load; null before the first commit, until which no entry waits. */
  #unloadedMs: number | null = null;
  #averageMs = 0;
  #syncs = 0;
  #fastestSyncMs = Infinity;

  /** @param pending records and commands in entries that are not applied, including this one */
  proposed(pending: number, now: number): void {
    this.#proposedAt = now;
    this.#inFlight = pending;
    this.#expected = 0;
  }

  /** An entry was applied or has timed out, this long after its proposal. `callers` records and commands waited, in it or in later ones. */
  committed(ms: number, callers: number): void {
    this.#closedLoop.committed(callers);
    if (this.#unloadedMs === null) this.#averageMs = ms;
    this.#averageMs += (ms - this.#averageMs) * AVERAGE_SHARE;
    // Under load a slow commit says nothing about links and disks.
    if (this.#unloadedMs === null || ms < this.#unloadedMs) this.#unloadedMs = ms;
    else if (callers < LOAD_CALLERS_MIN) this.#unloadedMs += (ms - this.#unloadedMs) * AVERAGE_SHARE;
  }

  /** The newest entry is on the master's disk. That shows a disk that has become slower, even if no commit is without load. */
  synced(now: number): void {
    if (this.#proposedAt === null || this.#unloadedMs === null) return;
    this.#fastestSyncMs = Math.min(this.#fastestSyncMs, now - this.#proposedAt);
    if (++this.#syncs % SYNCS_COMPARED !== 0) return;
    this.#unloadedMs = Math.max(this.#unloadedMs, this.#fastestSyncMs);
    this.#fastestSyncMs = Infinity;
  }

  /** All proposed entries are applied, and the next has `collected` records and commands. */
  drained(collected: number, now: number): void {
    if (this.#proposedAt === null) return;
    const commitMs = now - this.#proposedAt;
    this.#proposedAt = null;
    const callers = this.#inFlight + collected;
    const underLoad = this.#isLoaded && callers >= LOAD_CALLERS_MIN ? callers : 0;
    this.#expected = Math.min(this.#closedLoop.isSeen ? this.#closedLoop.size : underLoad, EXPECTED_MAX);
    this.#expectedUntil = now + Math.min(commitMs * RETURN_FACTOR, WAIT_MS_MAX);
  }

  /** Whether an entry may follow one that is only synced here. */
  get overlaps(): boolean {
    return !this.#closedLoop.isSeen && !this.#isLoaded;
  }

  /** @param isSynced whether all proposed entries are on the master's disk */
  waitsFor(collected: number, pending: number, isSynced: boolean, now: number): EntryWait {
    if (this.#unloadedMs === null) return 'nothing';
    if (pending === 0)
      return collected < this.#expected && this.limitMs('callers', now) > 0 ? 'callers' : 'nothing';
    return isSynced && this.overlaps ? 'nothing' : 'earlier-entry';
  }

  /** How long a wait that begins now may last, in the whole milliseconds that timers have. */
  limitMs(wait: EntryWait, now: number): number {
    return wait === 'callers' ? Math.round(this.#expectedUntil - now) : WAIT_MS_MAX;
  }

  get #isLoaded(): boolean {
    return this.#averageMs > LOADED_FACTOR * (this.#unloadedMs ?? 0);
  }
}
