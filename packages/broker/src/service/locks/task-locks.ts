import type { MessageQueue, TaskLockAnswer } from '@ledgermq/protocol';
import type { Operation } from '../common/operation.ts';
import type { Done, NotDone } from '../common/refusal.ts';
import type { QueueLockOperations } from './queue-lock-operations.ts';
import { TASK_LOCK_GROUP } from '../../machine/tables/queue-lock-table.ts';

/** Takes the place of a topic in the lock on the broker group. No topic can have this name. */
export const WHOLE_BROKER = '(broker)';

export interface TaskLocked {
  readonly type: 'task-locked';
  readonly answer: TaskLockAnswer;
}

/** Takes or renews the locks on all these topics, or on none. They are stored as queue locks, so they outlast a failover. */
export function* lockForTask(
  locks: QueueLockOperations,
  holder: string,
  topics: readonly string[],
): Operation<TaskLocked | NotDone> {
  const holders = topics.map((topic) => locks.holderOf(TASK_LOCK_GROUP, topic, 0));
  const other = holders.find((one) => one !== null && one !== holder) ?? null;
  if (other !== null) return { type: 'task-locked', answer: { state: 'busy', holder: other } };
  const result = yield* locks.lock(TASK_LOCK_GROUP, holder, queuesOf(topics));
  if (result.type !== 'locked') return result;
  if (result.queues.length < topics.length)
    return { type: 'task-locked', answer: { state: 'busy', holder: 'another task' } };
  return { type: 'task-locked', answer: { state: holders.includes(null) ? 'taken' : 'kept', holder } };
}

export function unlockForTask(
  locks: QueueLockOperations,
  holder: string,
  topics: readonly string[],
): Operation<Done | NotDone> {
  return locks.unlock(TASK_LOCK_GROUP, holder, queuesOf(topics));
}

function queuesOf(topics: readonly string[]): MessageQueue[] {
  return topics.map((topic) => ({ topic, brokerName: '', queueId: 0 }));
}
