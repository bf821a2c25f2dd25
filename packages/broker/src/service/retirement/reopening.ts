import {
  leavesFor,
  MOVING_TO,
  RESERVE_TIME,
  reserveTimeMs,
  reserveTimeValue,
  type KeyAnswer,
} from '@ledgermq/protocol';
import type { GroupPort } from '../../replica/group-port.ts';
import { waitFor, type Operation } from '../common/operation.ts';
import type { NotDone } from '../common/refusal.ts';
import type { OtherGroups } from '../keys/other-groups.ts';
import { changeAttributes } from '../topics/topic-attributes.ts';
import type { FurtherAttributes, TopicChange } from '../topics/topic-operations.ts';
import { divideAmongHolders } from './limit-parts.ts';

const NONE: FurtherAttributes = { type: 'attributes', attributes: {} };

/** What must go with a change that calls a move off or opens old queues again, whichever tool or release asks for it. */
export function* prepareReopening(
  replica: GroupPort,
  others: OtherGroups,
  { topic, attributes }: TopicChange,
): Operation<FurtherAttributes | NotDone> {
  const before = replica.topics.get(topic)?.attributes;
  if (!before?.[MOVING_TO]) return NONE;
  const after = changeAttributes(before, attributes);
  if (after.type === 'fault') return NONE;
  const obstacle = after.attributes[MOVING_TO] ? null : yield* divideAmongHolders(replica, others, topic);
  if (obstacle !== null) return obstacle;
  const [home, keptMs] = [leavesFor(before), reserveTimeMs(before)];
  const opens = home !== null && leavesFor(after.attributes) === null;
  if (!opens || keptMs === null || keptMs !== reserveTimeMs(after.attributes)) return NONE;
  // A retention that was shortened to be rid of the old queues must not apply to new messages. In doubt, they are kept longer.
  const question = { topic, epoch: 0, group: null, isMoving: true };
  const answer = yield* waitFor<KeyAnswer | null>((done) => void others.ask(home, question).then(done));
  const usualMs = answer === null ? null : answer.retentionMs;
  if (usualMs === undefined || (usualMs ?? Infinity) <= keptMs) return NONE;
  return { type: 'attributes', attributes: { [RESERVE_TIME]: reserveTimeValue(usualMs) } };
}
