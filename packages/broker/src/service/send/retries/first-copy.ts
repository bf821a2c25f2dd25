import { decodeProperties, MessageProperty, readRecord, SysFlag, SystemTopic } from '@ledgermq/protocol';
import type { RecordSpec } from '@ledgermq/protocol';
import { isDeduplicationDisabled } from '../../../machine/retries/deduplicated-topics.ts';
import { fateOf } from '../../../machine/tables/transaction-fate.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import { recallKeyOf } from '../../delay/recall-message.ts';

/** Whether the stored copy of a message can stand for a later send of it. */
export type FirstCopy =
  /** Consumers get it, or have got it. */
  | { readonly type: 'counts' }
  /** Consumers will not get it, or that is not known. */
  | { readonly type: 'void' }
  /** A half message without a decision. One that is under way may be meant for the earlier send only. */
  | { readonly type: 'undecided'; readonly address: number };

const COUNTS: FirstCopy = Object.freeze({ type: 'counts' });
const VOID: FirstCopy = Object.freeze({ type: 'void' });
const WAITING_TOPICS: ReadonlySet<string> = new Set([
  SystemTopic.HALF,
  SystemTopic.SCHEDULE,
  SystemTopic.TIMER,
]);

/** Judges the copy at `address`, which the state machine found for the record `spec`. */
export function judgeFirstCopy(replica: GroupPort, spec: RecordSpec, address: number): FirstCopy {
  // Consumers could read it from the start. If retention has removed it since, only a key that stands for one send leads here,
  // and that send may have been acknowledged: other retries cannot be compared with it, and are stored.
  if (!waits(spec)) return COUNTS;
  const destination = destinationOf(spec);
  // Waiting messages of all topics share their keys. Whoever may send to one topic must not displace those of another.
  const first = replica.records.readStoredRecord(address);
  if (first !== null && destinationOf(readRecord(first, 0)) !== destination) return VOID;
  if (isDeduplicationDisabled(replica.topics.get(destination)?.attributes ?? {})) return VOID;
  if (spec.topic.toString() !== SystemTopic.HALF) {
    // Only a response tells how to recall a message. If the key stands for one send, this is a late attempt of it.
    return !isVouchedFor(spec) && replica.timers.wasRecalled(recallKeyOf(address)) ? VOID : COUNTS;
  }
  const fate = fateOf(replica.transactions, address);
  if (fate.type === 'undecided') return { type: 'undecided', address: fate.transaction.address };
  return fate.type === 'committed' ? COUNTS : VOID;
}

/** Whether the record is stored in another topic first. */
export function waits({ topic }: RecordSpec): boolean {
  return WAITING_TOPICS.has(topic.toString());
}

function destinationOf({ properties }: Pick<RecordSpec, 'properties'>): string {
  return decodeProperties(properties).get(MessageProperty.REAL_TOPIC) ?? '';
}

/** Whether the client guarantees a unique UNIQ_KEY for each send. */
export function isVouchedFor({ sysFlag }: RecordSpec): boolean {
  return (sysFlag & SysFlag.UNIQ_KEY_PER_SEND) !== 0;
}
