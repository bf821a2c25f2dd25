import type { GroupReplica } from '@ledgermq/broker';
import type { Period } from '@ledgermq/checker/internal';
import type { Site } from '../operator/site.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { COURIERS, LEVELS, LIMITS, PARCELS, RETRIES } from './names.ts';
import { timeOutside } from './outages.ts';

type Take = Extract<Parameters<GroupReplica['proposer']['propose']>[0], { type: 'takeLeases' }>;

/** What is known of the couriers in one broker group. */
interface Deliveries {
  /** By lease id, when a master chose its messages. */
  readonly chosenAt: Map<number, number>;
  /** The same for each delivery that has been committed, by lease id and place of the message. */
  readonly committed: Map<string, number>;
  /** Since when new messages have waited without any delivery; null if none wait. */
  waitingSince: number | null;
}

/** The longest handler, the release of the leases of a closed connection, and the start of a worker. */
const STALL_MS = 3_000;
const { group } = COURIERS;

/**
 * Watches the takes of the couriers as masters propose them, and their leases as they are committed.
 *
 * - `priority-passed`: a take leaves an available message of a higher level than one of its own. Suspects have their own turns.
 * - `limit-concurrency`, `limit-rate`: a broker group has more leases, or more deliveries in a period, than the limits allow.
 * - `limit-stalled`: messages wait and none is delivered, as if crashed workers kept their places.
 */
export class TakeCheck {
  readonly #world: SimWorld;
  readonly #groups = new Map<string, Deliveries>();
  readonly #stalls: Period[] = [];
  /** The messages that earlier takes of the last round have got. */
  #round = { name: '', taken: new Set<string>() };

  constructor({ world, chronicle }: Site) {
    this.#world = world;
    chronicle.onProgress((replica) => this.#applied(replica));
    world.onReplica(({ replica }) => {
      if (replica === null) return;
      const { proposer } = replica;
      const propose = proposer.propose.bind(proposer);
      proposer.propose = (command, settle) => {
        if (command.type === 'takeLeases' && command.group === group) this.#proposed(replica, command);
        propose(command, settle);
      };
    });
  }

  /** @param outages when no master worked, or leases had to run out */
  finish(outages: readonly Period[]): void {
    const { count, period } = LIMITS.rate;
    for (const [brokerName, { committed }] of this.#groups) {
      const times = [...committed.values()].sort((one, other) => one - other);
      for (const [at, to] of times.slice(count).entries()) {
        const from = times[at] as number;
        if (to - from < period)
          this.#world.report('limit-rate', `${brokerName}: ${count + 1} deliveries from ${from} to ${to}`);
        else if (to - from < 1.1 * period) this.#world.count('rate reached');
      }
    }
    for (const stall of this.#stalls) {
      if (timeOutside(outages, stall) > STALL_MS)
        this.#world.report('limit-stalled', `nothing was delivered from ${stall.from} to ${stall.to}`);
    }
  }

  #proposed(replica: GroupReplica, take: Take): void {
    const { chosenAt } = this.#deliveriesIn(replica);
    // A repeated take gets the same messages again.
    if (chosenAt.has(take.lease)) return;
    chosenAt.set(take.lease, this.#world.now);
    const name = `${replica.brokerName} ${replica.memberId} ${this.#world.now}`;
    if (this.#round.name !== name) this.#round = { name, taken: new Set() };
    const { taken } = this.#round;
    let lowest = LEVELS;
    for (const { topic, queueId, offsets } of take.queues) {
      const rows = replica.tables.leases.of(group, topic, queueId)?.rows;
      for (const offset of topic === PARCELS ? offsets : []) {
        const slot = rows?.find(offset) ?? -1;
        taken.add(`${queueId}/${offset}`);
        if (slot < 0 || rows?.isSuspect(slot, RETRIES + 2) === false) lowest = Math.min(lowest, queueId);
      }
    }
    if (lowest < LEVELS && lowest > 0 && availableIn(replica, 0, take.time).length > 0)
      this.#world.count('higher level went first');
    for (let level = lowest + 1; level < LEVELS; level += 1) {
      const passed = availableIn(replica, level, take.time).find(
        (offset) => !taken.has(`${level}/${offset}`),
      );
      if (passed !== undefined)
        this.#world.report('priority-passed', `a take has level ${lowest}, and leaves ${level}/${passed}`);
    }
  }

  #applied(replica: GroupReplica): void {
    const { now } = this.#world;
    const deliveries = this.#deliveriesIn(replica);
    const { chosenAt, committed, waitingSince } = deliveries;
    const before = committed.size;
    let held = 0;
    for (const queue of replica.tables.leases.queuesOf(group)) {
      for (const { lease, offset } of queue.list(0, Infinity).filter((one) => one.held)) {
        held += 1;
        committed.set(`${lease} ${queue.topic}/${queue.queueId}/${offset}`, chosenAt.get(lease) ?? now);
      }
    }
    if (held > LIMITS.concurrency)
      this.#world.report('limit-concurrency', `${replica.brokerName}: ${group} holds ${held} leases`);
    if (committed.size > before) {
      if (held === LIMITS.concurrency) this.#world.count('concurrency reached');
      if (waitingSince !== null) this.#stalls.push({ from: waitingSince, to: now });
      deliveries.waitingSince = null;
    }
    for (let level = 0; level < LEVELS; level += 1)
      if (newIn(replica, level).length > 0) deliveries.waitingSince ??= now;
  }

  #deliveriesIn({ brokerName }: GroupReplica): Deliveries {
    const known = this.#groups.get(brokerName);
    const deliveries = known ?? { chosenAt: new Map(), committed: new Map(), waitingSince: null };
    this.#groups.set(brokerName, deliveries);
    return deliveries;
  }
}

/** The offsets of a level that have never been handed out. */
function newIn({ tables, offsets, queues }: GroupReplica, level: number): number[] {
  const next = tables.leases.of(group, PARCELS, level)?.next ?? offsets.get(group, PARCELS, level) ?? 0;
  const end = queues.bounds(PARCELS, level)?.maxOffset ?? 0;
  return Array.from({ length: end - next }, (_, at) => next + at);
}

/** Those, and the ones whose retry is due. */
function availableIn(replica: GroupReplica, level: number, time: number): number[] {
  const queue = replica.tables.leases.of(group, PARCELS, level);
  const due = queue?.list(0, Infinity).filter(({ offset, held, visibleAt }) => {
    const { rows } = queue;
    const slot = rows.find(offset);
    return (
      !held &&
      visibleAt < time &&
      !rows.isSuspect(slot, RETRIES + 2) &&
      !rows.hasSucceeded(slot) &&
      rows.failures(slot) <= RETRIES
    );
  });
  return [...(due ?? []).map(({ offset }) => offset), ...newIn(replica, level)];
}
