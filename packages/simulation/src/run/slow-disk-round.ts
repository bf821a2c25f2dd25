import type { ProgramHost } from '../machines/program-host.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { patientSender } from '../workload/patient-sender.ts';
import { LOOK_MS, type Run } from './run.ts';

const SYNC_MS_MIN = 1;
const SYNC_MS_MAX = 10_000;
/** A disk is drawn from this time upwards as often as from the whole range, because the rules about slow disks begin near it. */
const SLOW_MS_MIN = 500;
/** The probability that a disk is exactly as slow as the one before, as on shared storage. */
const SHARED_CHANCE = 0.3;
const DEATH_CHANCE = 0.6;
const MASTER_CHANCE = 0.5;
/** The longest pause if the syncs of a majority take no time. */
const PAUSE_MS = 10_000;
/** Each broker group on the nodes adds this many syncs of the quickest majority to a pause. */
const SYNCS_PER_PAUSE = 16;
/** Senders of each broker group. With more than one, entries wait for a sync while another runs. */
const SENDERS = 2;
/** Sends of each that must succeed after the last fault. */
const SENDS = 4;
/** Retries add an entry about every second. Replication limits below this cannot keep up with that; those of production allow 262,144. */
const ENTRIES_PER_SYNC_MIN = 16;
/** The shortest round. A master needs a few slow syncs to decide whether it leaves. */
const ROUND_MS_MIN = 8_000;

/**
 * The last round of the liveness phase: every disk gets a sync time between 1 ms and 10 s, and a node may die, at once or when the
 * disks are already slow. However the times lie to each other and to the timeouts, a majority's syncs end, so sends must go on.
 *
 * - slow-disks-serve: a send without a timeout succeeds within `PAUSE_MS` and `SYNCS_PER_PAUSE` syncs of the quickest majority.
 *   With tiny replication limits, an entry must be committed in that time instead.
 *
 * For example, with syncs of 2.5 s, 2.5 s and 1 ms, the quickest majority needs 2.5 s, and a send may take 50 s.
 */
export class SlowDiskRound {
  readonly #run: Run;
  readonly #random: SeededRandom;
  readonly #syncMs = new Map<ProgramHost, number>();
  /** By name, for each sender: when the open send began, and how many have succeeded since the last fault. */
  readonly #senders = new Map<string, { readonly group: string; since: number; stored: number }>();
  /** By broker group, the highest commit index seen. */
  readonly #committed = new Map<string, number>();
  #isOver = false;

  constructor(run: Run, random: SeededRandom) {
    this.#run = run;
    this.#random = random;
  }

  /** Begins and ends with a healthy world. Other clients stop, because their steady load would outrun disks that sync every 10 s. */
  async play(): Promise<void> {
    const { world } = this.#run;
    const random = this.#random;
    world.drain();
    for (const group of world.groups) for (let at = 0; at < SENDERS; at++) this.#startSender(group, at);
    await this.#watch(1, 0);
    this.#slowDown();
    if (random.chance(DEATH_CHANCE)) {
      if (random.chance(0.5)) await this.#watch(0, random.between(0, ROUND_MS_MIN));
      this.#killOne();
    }
    await this.#watch(SENDS, ROUND_MS_MIN);
    this.#isOver = true;
    world.note({ node: null, kind: 'fault', text: 'all faults end' });
    world.heal();
    // Healing does not shorten the syncs that have begun.
    await this.#run.pass(Math.max(...[...this.#syncMs.values()].filter(Number.isFinite)));
    await this.#run.until('the last sends have ended', () => this.#senders.size === 0);
  }

  #startSender(group: string, number: number): void {
    const { world } = this.#run;
    const sender = { group, since: world.now, stored: 0 };
    const name = `patient-${group}-${number}`;
    this.#senders.set(name, sender);
    const stored = (): boolean => {
      sender.since = world.now;
      sender.stored += 1;
      if (this.#isOver) this.#senders.delete(name);
      return !this.#isOver;
    };
    world.addApplication(name, (ports) => patientSender(ports, group, stored)).start();
  }

  #slowDown(): void {
    const { world } = this.#run;
    const random = this.#random;
    let ms = 0;
    for (const node of random.shuffle([...world.usedNodes])) {
      const from = random.pick([SYNC_MS_MIN, SLOW_MS_MIN, SLOW_MS_MIN]);
      if (ms === 0 || !random.chance(SHARED_CHANCE))
        ms = Math.round(from * (SYNC_MS_MAX / from) ** (random.between(0, 1_000) / 1_000));
      this.#syncMs.set(node, ms);
      node.setSyncDelay(ms);
      world.note({ node: node.id, kind: 'fault', text: `lasting: syncs of ${ms} ms` });
    }
  }

  #killOne(): void {
    const { world, checks } = this.#run;
    checks.atlas.lookAgain();
    const master = this.#run.master()?.memberId;
    const spare = world.usedNodes.filter((node) => checks.hasMajorityWithout([node]));
    const node =
      spare.find(({ id }) => id === master && this.#random.chance(MASTER_CHANCE)) ??
      this.#random.shuffle(spare)[0];
    if (node === undefined) return;
    this.#syncMs.set(node, Infinity);
    node.kill('kill');
    world.count(`slow disks: a ${node.id === master ? 'master' : 'follower'} dies`);
    world.note({ node: node.id, kind: 'fault', text: 'lasting: killed' });
    for (const sender of this.#senders.values()) Object.assign(sender, { since: world.now, stored: 0 });
  }

  /** The time within which the syncs of a majority of every broker group end. */
  get #majorityMs(): number {
    const disks = [...this.#syncMs];
    const suffices = (ms: number): boolean =>
      this.#run.checks.hasMajorityWithout(disks.flatMap(([node, syncMs]) => (syncMs > ms ? [node] : [])));
    return Math.min(...[0, ...this.#syncMs.values()].filter(suffices), SYNC_MS_MAX);
  }

  /** In a run whose followers take only a few entries with each sync, counts each commit as a success of all senders. */
  #countCommits(): void {
    const { world } = this.#run;
    const { inflightMessagesMax, appendEntriesMax } = world.parameters;
    if (inflightMessagesMax * appendEntriesMax >= ENTRIES_PER_SYNC_MIN) return;
    for (const group of world.groups) {
      const index = Math.max(...this.#run.replicas(group).map((replica) => replica.status().commitIndex));
      if (index <= (this.#committed.get(group) ?? 0)) continue;
      this.#committed.set(group, index);
      for (const sender of this.#senders.values())
        if (sender.group === group) Object.assign(sender, { since: world.now, stored: sender.stored + 1 });
    }
  }

  /** Lets at least `ms` pass, until each sender has stored this many sends. */
  async #watch(sends: number, ms: number): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const end = world.now + ms;
    const boundMs = PAUSE_MS + SYNCS_PER_PAUSE * world.groups.length * this.#majorityMs;
    let longestMs = 0;
    while (world.now < end || [...this.#senders.values()].some(({ stored }) => stored < sends)) {
      await run.pass(LOOK_MS);
      this.#countCommits();
      for (const [name, { since }] of this.#senders) {
        longestMs = Math.max(longestMs, world.now - since);
        if (longestMs <= boundMs) continue;
        const disks = [...this.#syncMs].map(([{ id }, syncMs]) => `${id} ${syncMs} ms`).join(', ');
        run.abort('slow-disks-serve', `a send of ${name} takes over ${boundMs} ms with syncs of ${disks}`);
      }
    }
    if (sends === SENDS)
      world.count(
        `slow disks: the longest send took up to ${Math.ceil((10 * longestMs) / boundMs)}0 % of its time`,
      );
  }
}
