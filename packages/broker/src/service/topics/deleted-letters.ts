import type { Buffer } from 'node:buffer';
import {
  DELETED_AT_ONCE_MAX,
  DLQ_TOPIC_PREFIX,
  readRecord,
  type DeleteLettersHeader,
} from '@ledgermq/protocol';
import type { Command } from '../../machine/command.ts';
import { BLOCK_OFFSETS } from '../../machine/tables/deleted-letters.ts';
import type { Queue } from '../../machine/tables/queues.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import { proposed, resultOf, type Operation } from '../common/operation.ts';
import { DONE, refused, refusedWhileRetiring, type Done, type NotDone } from '../common/refusal.ts';

const TABLE_FULL = refused(
  'table-full',
  'too many dead letters have been deleted between others; delete the oldest ones, or all of a group',
);
/** Queues whose expired rows one request removes. */
const PRUNED_MAX = 256;

/** Succeeds if the letters are gone afterwards, so also for those that never existed. The caller has confirmed that this is the master. */
export function* deleteLetters(
  replica: GroupPort,
  { topic, queueId, letters }: DeleteLettersHeader,
): Operation<Done | NotDone> {
  if (!topic.startsWith(DLQ_TOPIC_PREFIX))
    return refused(
      'parameter-illegal',
      `single messages can be deleted only from ${DLQ_TOPIC_PREFIX} topics`,
    );
  if (letters.length > DELETED_AT_ONCE_MAX)
    return refused('parameter-illegal', `a request deletes at most ${DELETED_AT_ONCE_MAX} dead letters`);
  const { queues, tables } = replica;
  // A copy of the letter may be on its way to another broker group.
  if (tables.retirement.closed) return refusedWhileRetiring(replica.brokerName, 'deletions of dead letters');
  const queue = tables.topics.topic(topic)?.queues.get(queueId);
  const bounds = queues.bounds(topic, queueId);
  if (queue === undefined || bounds === null) return DONE;
  const offsets = letters
    .filter(({ queueOffset }) => queueOffset >= bounds.minOffset && queueOffset < bounds.maxOffset)
    .filter(
      ({ queueOffset, physicalOffset }) =>
        queues.entries(topic, queueId, queueOffset, 1)[0]?.physicalOffset === physicalOffset,
    )
    .map(({ queueOffset }) => queueOffset);
  if (tables.deletedLetters.rowCount + offsets.length >= machineLimits.deletedLetterRowsMax) {
    const withBlocks = [...tables.deletedLetters.all()].flatMap(([number, { blocks }]) =>
      blocks.size === 0 ? [] : number,
    );
    hideExpired(replica, withBlocks, BLOCK_OFFSETS);
  }
  // Also without offsets: a letter that has expired here may still be in the log of the next master.
  const outcome = yield* proposed(replica, letterDeletion(queue, bounds.minOffset, offsets));
  return outcome.type === 'refused' && outcome.reason === 'table-full' ? TABLE_FULL : resultOf(outcome);
}

/** The command that hides messages of this queue, and of no later one with its number. */
export function letterDeletion(
  { number, identity }: Queue,
  start: number,
  offsets: readonly number[],
): Command {
  return { type: 'deleteLetters', queueNumber: number, queueIdentity: identity, start, offsets };
}

/**
 * Hides the expired letters of these queues. Replicas delete old log at different times, so only a command can let their rows be dropped.
 *
 * @param step a queue is left as it is unless its start passes a multiple of this
 */
export function hideExpired(replica: GroupPort, queueNumbers: Iterable<number>, step: number = 1): void {
  const { tables, proposer } = replica;
  let left = PRUNED_MAX;
  for (const queueNumber of queueNumbers) {
    const queue = tables.topics.queueByNumber(queueNumber);
    const start = queue === undefined ? 0 : firstNeeded(replica, queue);
    if (queue === undefined || start - (start % step) <= (tables.deletedLetters.of(queueNumber)?.start ?? 0))
      continue;
    proposer.propose(letterDeletion(queue, start, []));
    left -= 1;
    if (left === 0) return;
  }
}

/** The offset before which a queue has nothing that anybody can get. Leased messages outlast the start of their queue. */
export function firstNeeded({ tables, queues }: GroupPort, { topicName, queueId }: Queue): number {
  let first = queues.bounds(topicName, queueId)?.minOffset ?? 0;
  for (const group of tables.offsets.groupsOf(topicName))
    first = Math.min(first, tables.leases.of(group, topicName, queueId)?.floor ?? first);
  return first;
}

/** The number of deleted letters between the bounds of the queues of a topic. */
export function deletedLettersIn(
  { tables, queues }: Pick<GroupPort, 'tables' | 'queues'>,
  topic: string,
): number {
  if (!topic.startsWith(DLQ_TOPIC_PREFIX)) return 0;
  let count = 0;
  for (const { number, queueId } of tables.topics.topic(topic)?.queues.all() ?? [])
    count += tables.deletedLetters.of(number)?.countFrom(queues.bounds(topic, queueId)?.minOffset ?? 0) ?? 0;
  return count;
}

/** @param record with its queue offset filled in */
export function isDeletedLetter({ tables }: Pick<GroupPort, 'tables'>, record: Buffer): boolean {
  if (tables.deletedLetters.rowCount === 0) return false;
  const { topic, queueId, queueOffset } = readRecord(record, 0);
  const queue = tables.topics.topic(topic)?.queues.get(queueId);
  return queue !== undefined && tables.deletedLetters.of(queue.number)?.has(queueOffset) === true;
}
