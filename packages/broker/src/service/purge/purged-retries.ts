import { retryTopicOf } from '@ledgermq/protocol';
import type { Queue } from '../../machine/tables/queues.ts';
import type { DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import { LeasedMessages } from '../../replica/retention/leased-messages.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { WaitingMessages } from '../delay/waiting-messages.ts';
import type { LostLeases } from '../leases/settle/lost-leases.ts';
import { firstNeeded, letterDeletion } from '../topics/deleted-letters.ts';
import { isPurgedRecord } from './purged-timers.ts';

export interface RetryParts {
  readonly messages: Pick<WaitingMessages, 'load'>;
  readonly lostLeases: Pick<LostLeases, 'clear'>;
}

interface Retry {
  readonly offset: number;
  readonly address: number;
}

const ENTRIES_AT_ONCE = 256;

/**
 * Removes the retries of a purged topic that are not delayed messages: rows of leases, and messages that have reached the retry topic of
 * a consumer group. A message that a consumer holds keeps its row until the lease ends. Returns false if an entry was refused.
 */
export function* clearRetries(
  context: ServiceContext,
  parts: RetryParts,
  run: DutyRun,
  topic: string,
): Steps<boolean> {
  const { offsets, tables } = context.replica;
  const before = tables.topics.purgedBefore(topic);
  for (const group of [...offsets.groupsOf(topic)]) {
    const retryTopic = retryTopicOf(group);
    for (const queue of [...(tables.topics.topic(retryTopic)?.queues.all() ?? [])])
      if (
        !(yield* deleteRetries(context, parts, run, retriesIn(context.replica, group, queue, before), queue))
      )
        return false;
    const leased = [topic, retryTopic].flatMap((name) => [...tables.leases.queuesIn(group, name)]);
    for (const queue of leased) if (!(yield* parts.lostLeases.clear(run, queue))) return false;
    if (run.spend()) yield 0;
  }
  return true;
}

/** Consumed ones are deleted too, so that the start of the queue moves past all if the group reads only this topic. */
function* deleteRetries(
  { replica, logger }: ServiceContext,
  { messages }: RetryParts,
  run: DutyRun,
  batches: Iterable<readonly Retry[]>,
  queue: Queue,
): Steps<boolean> {
  for (const retries of batches) {
    const offsets: number[] = [];
    for (const { offset, address } of retries) {
      if (yield* isPurgedRecord(replica, messages, run, address)) offsets.push(offset);
      if (run.spend()) yield 0;
    }
    if (offsets.length === 0) continue;
    const command = letterDeletion(queue, firstNeeded(replica, queue), offsets);
    const outcome = yield* run.wait<CommandOutcome>((done) => replica.proposer.propose(command, done));
    if (outcome.type === 'refused' && outcome.reason === 'table-full') {
      const fields = { topic: queue.topicName };
      logger.warn('a purge leaves some retries, because too many single messages are deleted', fields);
      return true;
    }
    if (outcome.type !== 'applied') return false;
  }
  return true;
}

/** The messages in a queue of a retry topic that were stored before this address, and the leased ones that have outlasted its start. */
function* retriesIn(
  replica: GroupPort,
  group: string,
  queue: Queue,
  before: number,
): Generator<readonly Retry[]> {
  const { queues, tables } = replica;
  const { topicName: topic, queueId } = queue;
  const start = (): number => queues.bounds(topic, queueId)?.minOffset ?? 0;
  for (let from = 0, isFull = true; isFull; from += ENTRIES_AT_ONCE) {
    from = Math.max(from, start());
    const entries = queues
      .entries(topic, queueId, from, ENTRIES_AT_ONCE)
      .filter(({ address }) => address < before);
    isFull = entries.length === ENTRIES_AT_ONCE;
    yield entries.map(({ address }, at) => ({ offset: from + at, address }));
  }
  for (let from: number | null = 0; from !== null && from < start();) {
    const leased = tables.leases.of(group, topic, queueId);
    if (leased === undefined) return;
    const { kept, next }: ReturnType<LeasedMessages['list']> = new LeasedMessages(replica, leased).list(
      from,
      ENTRIES_AT_ONCE,
    );
    yield kept;
    from = next;
  }
}
