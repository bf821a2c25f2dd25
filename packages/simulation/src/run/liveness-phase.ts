import { ServiceCheck } from '../checks/service-check.ts';
import { forgetConnections, strikeForGood, type LastingFault } from '../faults/lasting-faults.ts';
import { TAIL_FACTOR } from '../machines/link.ts';
import type { ProgramHost } from '../machines/program-host.ts';
import type { RunParameters } from '../seed/parameters.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { probeClient, SERVICES, type Service } from '../workload/probe-client.ts';
import { currentMembers } from '../world/current-members.ts';
import { LOOK_MS, type Run } from './run.ts';
import { SlowDiskRound } from './slow-disk-round.ts';

/** The longest pause of a service after faults strike a healthy cluster. */
const RESUME_MS = 10_000;
/** The same when the core itself has just been healed, and must first restart, reconnect and catch up. */
const RECOVER_MS = 20_000;
/** A master with such a disk is replaced within this time. */
const REPLACE_MS: Partial<Record<LastingFault, number>> = {
  'hung syncs': 5_000,
  'stalled disk': 5_000,
  'slow syncs': RESUME_MS,
};
/** A round ends when no master has changed and no service has paused for this time. */
const CALM_MS = 6_000;
/** A shorter pause is latency. */
const PAUSE_MS = 1_500;
/** Some rounds outlast the back-off of leadership transfers and the clients' refresh of routes. */
const LONG_CALM_MS = 65_000;
const LONG_CHANCE = 0.1;
/** Time for the consumers of the probes to leave their groups. */
const SHUTDOWN_MS = 2_000;
const MASTER_CHANCE = 0.8;

/** Faults that last, and the times that the cluster must keep meanwhile. */
interface Round {
  /** The servers outside the core. */
  readonly outside: readonly ProgramHost[];
  readonly boundMs: number;
  /** By node, the time after which it must not be master. */
  readonly replaceMs: ReadonlyMap<string, number>;
  readonly calmMs: number;
}

/**
 * A healthy majority serves, however long the faults of the others last; after TigerBeetle's liveness mode. The core is a
 * majority of each broker group, a name server, the gateway and the clients.
 *
 * - service-resumes: sends, pulls, leases, timers and transaction checks never pause for longer than the bound, and stop pausing.
 * - send-failed: no send fails because of faults that strike a healthy cluster.
 * - sick-master: a master whose disk hangs or is slow is replaced, and does not return.
 * - leadership-settles: after the bound a master changes at most once, for a preferred master or a fault that shows late.
 *
 * `SlowDiskRound` follows, in which the core is slow too.
 */
export class LivenessPhase {
  readonly #run: Run;
  readonly #services = new Map<string, ServiceCheck>();
  #sendsSucceedFrom = Infinity;
  #isOver = false;

  constructor(run: Run) {
    this.#run = run;
  }

  /** Starts the applications that measure the service, unless they run. */
  startProbes(): void {
    const { world } = this.#run;
    for (const group of world.groups) {
      if (this.#services.has(group)) continue;
      const check = new ServiceCheck(timedServices(world.parameters));
      this.#services.set(group, check);
      const host = world.addApplication(`probe-${group}`, (ports) =>
        probeClient(ports, {
          group,
          now: () => world.now,
          isOver: () => this.#isOver,
          served: (service, sentAt) => check.served(service, sentAt),
          failed: (sentAt, { message }) => {
            if (sentAt >= this.#sendsSucceedFrom) world.report('send-failed', `${group}: ${message}`);
          },
        }),
      );
      host.start();
    }
  }

  /** Begins with the faults that the script has left, and ends with a healed world. */
  async play(): Promise<void> {
    const { world } = this.#run;
    this.startProbes();
    await this.#watch(this.#healCore(world.random('liveness: core')));
    await this.#healAll();
    this.#sendsSucceedFrom = world.now;
    await this.#watch(this.#strike(world.random('liveness: faults')));
    this.#sendsSucceedFrom = Infinity;
    await this.#healAll();
    this.#isOver = true;
    await this.#run.pass(SHUTDOWN_MS);
    await new SlowDiskRound(this.#run, world.random('liveness: slow disks')).play();
  }

  /** The first round: the servers outside the core keep their faults, and some get another. */
  #healCore(random: SeededRandom): Round {
    const { world } = this.#run;
    const outside = this.#chooseOutside(random);
    world.heal(outside);
    // Links whose round trips reach the election timeout are not healthy: no master could stay on them.
    const { latencyMs, electionTimeoutTicks, tickMs } = world.parameters;
    if (2 * TAIL_FACTOR * latencyMs >= electionTimeoutTicks * tickMs)
      for (const from of world.nodes) for (const to of world.nodes) world.network.endSpikes(from.id, to.id);
    for (const host of outside) if (random.chance(0.5)) this.#strikeOne(host, random);
    return { outside, boundMs: RECOVER_MS, replaceMs: new Map(), calmMs: CALM_MS };
  }

  /** The second round: faults strike a healthy cluster. */
  #strike(random: SeededRandom): Round {
    const { world } = this.#run;
    const kind = random.weighted({ servers: 6, connections: 2, both: 2 });
    const outside = kind === 'connections' ? [] : this.#chooseOutside(random);
    const replaceMs = new Map<string, number>();
    if (kind !== 'servers') {
      const machines = [...this.#masters(), ...world.layout.applications, random.pick(world.hosts).id];
      forgetConnections(world, random.pick(machines), random);
    }
    for (const host of outside) {
      const ms = REPLACE_MS[this.#strikeOne(host, random)];
      // With ASYNC_FLUSH no send waits for a sync.
      if (ms !== undefined && world.parameters.flushDiskType === 'SYNC_FLUSH')
        replaceMs.set(host.id, kind === 'both' ? ms + RESUME_MS : ms);
    }
    return {
      outside,
      boundMs: RESUME_MS,
      replaceMs,
      calmMs: random.chance(LONG_CHANCE) ? LONG_CALM_MS : CALM_MS,
    };
  }

  #strikeOne(host: ProgramHost, random: SeededRandom): LastingFault {
    const { world } = this.#run;
    const role = this.#masters().includes(host.id) ? 'master' : 'follower';
    const fault = strikeForGood(world, host, random);
    world.count(`lasting: ${fault} @ ${world.nodes.includes(host) ? role : 'name server'}`);
    return fault;
  }

  /** As many servers as the cluster can do without, usually with a master among them. */
  #chooseOutside(random: SeededRandom): ProgramHost[] {
    const { world, checks } = this.#run;
    const first = random.chance(MASTER_CHANCE) ? this.#masters().map((id) => world.node(id)) : [];
    const outside = random.shuffle([...world.nameServers]).slice(1);
    checks.atlas.lookAgain();
    for (const node of new Set([...random.shuffle(first), ...random.shuffle([...world.usedNodes])]))
      if (checks.hasMajorityWithout([...outside, node])) outside.push(node);
    world.note({ node: null, kind: 'fault', text: `outside the core: ${namesOf(outside)}` });
    return outside;
  }

  async #watch({ outside, boundMs, replaceMs, calmMs }: Round): Promise<void> {
    const run = this.#run;
    const { world, checks } = run;
    const from = world.now;
    const terms = new Map<string, Set<number>>();
    const fail = (checker: string, text: string): never =>
      run.abort(
        checker,
        `${text}, ${Math.round(world.now - from)} ms into a round without ${namesOf(outside)}`,
      );
    const current = new Map<string, number | undefined>();
    let longestMs = 0;
    for (let end = from + calmMs; world.now < end;) {
      await run.pass(LOOK_MS);
      if (outside.some((host) => world.nodes.includes(host)) && !checks.hasMajorityWithout(outside)) {
        // A change of members that was under way has taken effect.
        world.count('liveness: the core is no majority any more');
        return;
      }
      for (const [group, services] of this.#services) {
        const master = this.#masterOf(group);
        if (master !== undefined && world.now - from >= (replaceMs.get(master.id) ?? Infinity))
          fail('sick-master', `${master.id} is master of ${group}`);
        const { service, ms } = services.pause(from, world.now);
        if (ms > boundMs) fail('service-resumes', `${service} of ${group} pause for over ${boundMs} ms`);
        longestMs = Math.max(longestMs, ms);
        const changed = current.get(group) !== master?.term;
        current.set(group, master?.term);
        if (changed || ms > PAUSE_MS || replaceMs.has(master?.id ?? ''))
          end = Math.max(end, world.now + CALM_MS);
        if (end > from + 2 * boundMs + calmMs + CALM_MS)
          fail('service-resumes', `${service} of ${group} keep pausing`);
        const seen = terms.get(group) ?? new Set();
        if (master === undefined || world.now - from < boundMs || seen.has(master.term)) continue;
        terms.set(group, seen.add(master.term));
        if (seen.size > 2)
          fail('leadership-settles', `${group} has masters in the terms ${[...seen].join(', ')}`);
      }
    }
    world.count(
      `liveness: of ${boundMs / 1_000} s, the longest pause took up to ${Math.ceil(longestMs / 1_000)}`,
    );
  }

  /** Ends all faults, and waits until every member has caught up and every service works. */
  async #healAll(): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const from = world.now;
    world.note({ node: null, kind: 'fault', text: 'all faults end' });
    world.heal();
    const serves = (): boolean => [...this.#services.values()].every((one) => one.servesSince(from));
    await run.until('the healed cluster serves', serves, {
      checker: 'service-resumes',
      withinMs: RECOVER_MS,
    });
    for (const group of world.groups) {
      // The log keeps growing, so a member has caught up when it has what was committed at the previous look.
      let committed = Infinity;
      await run.until(`the members of ${group} have caught up`, () => {
        const applied = currentMembers(world, group).map(
          ({ replica }) => replica?.status().appliedIndex ?? 0,
        );
        const hasCaughtUp = Math.min(...applied) >= committed;
        committed = run.master(group)?.status().commitIndex ?? Infinity;
        return hasCaughtUp;
      });
    }
  }

  #masters(): string[] {
    return this.#run.world.groups.flatMap((group) => this.#masterOf(group)?.id ?? []);
  }

  /** A frozen process may still consider itself the leader of an earlier term. */
  #masterOf(group: string): { readonly id: string; readonly term: number } | undefined {
    const all = this.#run.replicas(group).map((replica) => replica.status());
    return all.filter(({ role }) => role === 'leader').sort((one, other) => other.term - one.term)[0];
  }
}

/** New consumers start at old messages. They cannot catch up while more is written than the limit of cold reads lets them read. */
function timedServices(parameters: RunParameters): readonly Service[] {
  const { liveness, burstRate, burstShare, bodyBytesMax, coldReadBytesPerSecond } = parameters;
  const outrunsReads = burstRate * burstShare * bodyBytesMax > coldReadBytesPerSecond;
  return liveness === 'new clients' && outrunsReads ? ['sends'] : SERVICES;
}

function namesOf(hosts: readonly ProgramHost[]): string {
  return hosts.map(({ id }) => id).join(', ') || 'nobody';
}
