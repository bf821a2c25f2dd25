import { MOVING_TO, type AssignmentQuery } from '@ledgermq/protocol';
import type { GroupPort } from '../../replica/group-port.ts';
import type { ClientEntry, ClientRegistry, ConsumerGroupView } from '../clients/client-registry.ts';
import type { ClientConnection } from '../common/caller.ts';

/** What the requests for assignments have shown of a group. */
interface Assignments {
  /** The number of queues that the members divide, by topic; 0 in the mode POP. */
  readonly queues: Map<string, number>;
  /** The connections of the members whose queues the brokers assign. */
  readonly members: WeakSet<ClientConnection>;
}

/** Topics whose number of queues is remembered for one group. */
const TOPICS_MAX = 1_024;

/**
 * Selects the members whose queues may change when others join or leave.
 *
 * The strategies AVG and AVG_BY_CIRCLE sort the client ids. If there are at least as many members as queues, the member at position i gets
 * queue i, or nothing. So of 200 members with 8 queues, a newcomer at position 5 affects those at positions 6 to 8, and one at
 * position 50 nobody. A member whose strategy is unknown is always affected.
 */
export class AffectedMembers {
  readonly #clients: Pick<ClientRegistry, 'consumerGroup'>;
  readonly #replica: Pick<GroupPort, 'groups' | 'topics'>;
  readonly #assignments = new WeakMap<ConsumerGroupView, Assignments>();

  constructor(clients: Pick<ClientRegistry, 'consumerGroup'>, replica: Pick<GroupPort, 'groups' | 'topics'>) {
    this.#clients = clients;
    this.#replica = replica;
  }

  /** A member has asked for its share of this many queues, by one of the two strategies. */
  assigned({ consumerGroup, clientId, topic }: AssignmentQuery, queues: number): void {
    const group = this.#clients.consumerGroup(consumerGroup);
    const member = group?.clients.get(clientId);
    if (group === undefined || member?.topics?.has(topic) !== true) return;
    const known = this.#assignments.get(group) ?? { queues: new Map(), members: new WeakSet() };
    this.#assignments.set(group, known);
    known.members.add(member.connection);
    if (known.queues.has(topic) || known.queues.size < TOPICS_MAX) known.queues.set(topic, queues);
  }

  /** Whether the settings of the group allow notices. */
  mayNotify({ groupName }: ConsumerGroupView): boolean {
    return this.#replica.groups.get(groupName)?.notifyConsumerIdsChangedEnable ?? true;
  }

  /**
   * The members that share queues and are affected. The result holds whichever of the changes a member has seen already.
   *
   * @param changed all ids that have joined or left since the last notices; null if they are unknown
   */
  of(group: ConsumerGroupView, changed: ReadonlySet<string> | null): ClientEntry[] {
    const sharing = [...group.clients.values()].filter(({ allocation }) => allocation === 'shared');
    if (changed === null || this.#hasMovingTopic(group)) return sharing;
    const staying = [...group.clients.keys()].filter((id) => !changed.has(id)).sort();
    const [firstChanged = ''] = [...changed].sort();
    return sharing.filter((member) => {
      const queues = this.#queuesOf(group, member);
      if (queues > staying.length || changed.has(member.clientId)) return true;
      const lastOwner = staying[queues - 1] ?? '';
      return member.clientId > firstChanged && member.clientId <= lastOwner;
    });
  }

  /** The most queues of a topic that the member divides by the order of the ids; Infinity if that is unknown. */
  #queuesOf(group: ConsumerGroupView, { sharedQueues, connection, topics }: ClientEntry): number {
    if (sharedQueues !== undefined) return sharedQueues;
    const known = this.#assignments.get(group);
    if (known?.members.has(connection) !== true || topics === null) return Infinity;
    let most = 0;
    for (const topic of topics) most = Math.max(most, known.queues.get(topic) ?? Infinity);
    return most;
  }

  /** The old queues of such a topic go to the last members; see `MOVING_TOPICS`. */
  #hasMovingTopic({ subscriptions }: ConsumerGroupView): boolean {
    const { topics } = this.#replica;
    return [...subscriptions.keys()].some((topic) => (topics.get(topic)?.attributes[MOVING_TO] ?? '') !== '');
  }
}
