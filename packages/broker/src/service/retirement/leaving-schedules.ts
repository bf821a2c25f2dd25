import {
  leavesFor,
  ResponseCode,
  SCHEDULE_MOVING,
  SCHEDULE_NOT_TAKEN,
  SCHEDULE_PAGE,
  type RemotingCommand,
  type ScheduleMove,
} from '@ledgermq/protocol';
import type { DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { OtherGroups } from '../keys/other-groups.ts';

/**
 * Hands a schedule to another broker group, by the steps of `ScheduleMove`. Its own steps are requests too, so that they wait for the same
 * copies. Returns false if it has to be repeated.
 */
export function* handOver(
  replica: GroupPort,
  others: OtherGroups,
  run: DutyRun,
  named: { readonly topic: string; readonly name: string },
  to: string,
): Steps<boolean> {
  const step = (brokerName: string, move: ScheduleMove): Steps<RemotingCommand | null> =>
    run.wait((done) => void others.moveSchedule(brokerName, named, move).then(done));
  const holding = yield* step(replica.brokerName, { action: 'hold', to });
  if (holding?.code !== ResponseCode.SUCCESS) return false;
  const [schedule] = SCHEDULE_PAGE.decode(holding.body).schedules;
  if (schedule === undefined) return true;
  const response = yield* step(schedule.movingTo ?? to, { action: 'accept', schedule });
  if (response?.code === ResponseCode.SUCCESS)
    return (yield* step(replica.brokerName, { action: 'release' }))?.code === ResponseCode.SUCCESS;
  const remark = response?.remark ?? '';
  // If the topic has come back meanwhile, each of the two may hold the schedule for the other.
  const isBack = leavesFor(replica.topics.get(named.topic)?.attributes ?? {}) === null;
  if (SCHEDULE_NOT_TAKEN.test(remark) || (isBack && remark.includes(SCHEDULE_MOVING)))
    yield* step(replica.brokerName, { action: 'keep' });
  return false;
}
