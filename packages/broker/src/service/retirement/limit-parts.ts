// The stored parts of limits, which apply again when the move of a topic ends or is called off.
import { encodeLimits, LIMITS_PREFIX, limitsIn, type DividedLimits } from '@ledgermq/protocol';
import type { GroupPort, Proposal } from '../../replica/group-port.ts';
import { proposed, waitFor, type Operation } from '../common/operation.ts';
import { notDone, refused, type NotDone } from '../common/refusal.ts';
import { askAboutMove, type Answers, type OtherGroups } from '../keys/other-groups.ts';

/** By consumer group. */
export function limitsOfTopic({ groups }: GroupPort, topic: string): Map<string, DividedLimits> {
  const found = new Map<string, DividedLimits>();
  for (const group of groups.all()) {
    const limits = limitsIn(group, topic);
    if (limits !== null) found.set(group.groupName, limits);
  }
  return found;
}

/** The commands that give this broker group a part of each limit. Each is made from the state that the one before has left. */
export function* partChanges(
  replica: GroupPort,
  topic: string,
  part: number,
  parts: number,
): Generator<Proposal> {
  for (const name of limitsOfTopic(replica, topic).keys()) {
    const group = replica.groups.get(name);
    const limits = limitsIn(group, topic);
    if (group === undefined || limits === null || (limits.part === part && limits.parts === parts)) continue;
    const attributes = {
      ...group.attributes,
      [LIMITS_PREFIX + topic]: encodeLimits({ ...limits, part, parts }),
    };
    yield { type: 'putSubscriptionGroup', group: { ...group, attributes }, autoCreate: false };
  }
}

/** Before a move is called off. All broker groups of the topic come to the same result. Null if each has a share of every limit. */
export function* divideAmongHolders(
  replica: GroupPort,
  others: OtherGroups,
  topic: string,
): Operation<NotDone | null> {
  if (limitsOfTopic(replica, topic).size === 0) return null;
  const { answers, silent } = yield* waitFor<Answers>(
    (done) => void askAboutMove(replica, others, topic).then(done),
  );
  const having = [...answers].flatMap(([name, { consumers }]) => (consumers === null ? [] : name));
  const holders = [replica.brokerName, ...having, ...silent].sort();
  for (const [group, { concurrency = Infinity, rate }] of limitsOfTopic(replica, topic)) {
    const lowest = Math.min(concurrency, rate?.count ?? Infinity);
    if (lowest < holders.length)
      return refused(
        'parameter-illegal',
        `the move of ${topic} cannot be called off: ${group} has a limit of ${lowest}, which cannot be divided among ` +
          `${holders.length} broker groups; first raise or remove that limit`,
      );
  }
  for (const command of partChanges(
    replica,
    topic,
    holders.indexOf(replica.brokerName) + 1,
    holders.length,
  )) {
    const outcome = yield* proposed(replica, command);
    if (outcome.type !== 'applied') return notDone(outcome);
  }
  return null;
}
