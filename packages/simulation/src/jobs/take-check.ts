import type { GroupReplica } from '@ledgermq/broker';
import type { JobFacts } from '@ledgermq/checker';
import type { Site } from '../operator/site.ts';
import { queueName } from '../workload/topology.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Archive } from './archive.ts';
import { COURIERS, LEVELS, PARCELS, RETRIES } from './names.ts';

type Take = Extract<Parameters<GroupReplica['proposer']['propose']>[0], { type: 'takeLeases' }>;

/** What is known of the couriers in one broker group. */
interface Deliveries {
  /** By lease id, when a master chose its messages. */
  readonly chosenAt: Map<number, number>;
  /** The deliveries that have been committed, by lease id and place of the message. */
  readonly committed: Set<string>;
  /** The periods of those that are still held. */
  readonly open: Map<string, { readonly from: number; to: number }>;
}

const { group } = COURIERS;

/**
 * Watches the takes of the couriers as masters propose them, and records their leases as they are committed.
 *
 * `priority-passed`: a take leaves an available message of a higher level than one of its own. Suspects have their own turns. Unlike
 * a history, the master's table shows which retries are due, and the takes that are never committed.
 */
export class TakeCheck {
  readonly leases: JobFacts['leased'][] = [];
  readonly #world: SimWorld;
  readonly #archive: Archive;
  readonly #groups = new Map<string, Deliveries>();
  /** The messages that earlier takes of the last round have got. */
  #round = { name: '', taken: new Set<string>() };

  constructor({ world, chronicle }: Site, archive: Archive) {
    this.#archive = archive;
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
        if (rows === undefined || slot < 0 || !isSuspect(rows, slot)) lowest = Math.min(lowest, queueId);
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
    const { brokerName } = replica;
    const { chosenAt, committed, open } = this.#deliveriesIn(replica);
    const ended = new Map(open);
    for (const queue of replica.tables.leases.queuesOf(group)) {
      const { topic, queueId } = queue;
      for (const { lease, offset } of queue.list(0, Infinity).filter((one) => one.held)) {
        const name = `${lease} ${topic}/${queueId}/${offset}`;
        if (ended.delete(name)) continue;
        const at = chosenAt.get(lease) ?? now;
        const held = { from: now, to: Infinity };
        this.leases.push({
          group,
          // Leases in the retry topic count towards the same limits.
          queue: queueName({ brokerName, topic: PARCELS, queueId }),
          id: this.#archive.idAt({ brokerName, topic, queueId }, offset) ?? name,
          // A lease that is held again is no new delivery.
          chosen: { from: at, to: committed.has(name) ? Infinity : at },
          held,
        });
        committed.add(name);
        open.set(name, held);
      }
    }
    for (const [name, held] of ended) {
      held.to = now;
      open.delete(name);
    }
  }

  #deliveriesIn({ brokerName }: GroupReplica): Deliveries {
    const known = this.#groups.get(brokerName);
    const deliveries = known ?? { chosenAt: new Map(), committed: new Set(), open: new Map() };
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
      !isSuspect(rows, slot) &&
      !rows.hasSucceeded(slot) &&
      rows.failures(slot) <= RETRIES
    );
  });
  return [...(due ?? []).map(({ offset }) => offset), ...newIn(replica, level)];
}

type LeasedQueue = NonNullable<ReturnType<GroupReplica['tables']['leases']['of']>>;

function isSuspect(rows: LeasedQueue['rows'], slot: number): boolean {
  return rows.mayBeSuspect(slot) && rows.attempts(slot) >= RETRIES + 2;
}
