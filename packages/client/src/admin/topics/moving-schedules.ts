import { leavesFor } from '@ledgermq/protocol';
import { AccessDeniedException } from '../../network/access-denied.ts';
import type { Schedules } from './schedules.ts';
import type { TopicOnBroker } from './topics.ts';

/**
 * Moves the schedules of a topic into its one broker group at once. Returns false unless the user is a Super user. The brokers then do it
 * within seconds.
 */
export async function moveSchedules(
  schedules: Schedules,
  places: readonly TopicOnBroker[],
): Promise<boolean> {
  try {
    for (const { brokerName, config } of places) {
      const home = leavesFor(config.attributes);
      if (home === null) continue;
      for (const schedule of await schedules.list(config.topicName, [brokerName]))
        await schedules.move(schedule, [home]);
    }
    return true;
  } catch (error) {
    if (error instanceof AccessDeniedException) return false;
    throw error;
  }
}
