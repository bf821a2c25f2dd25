import { HOLDING_TOPICS } from '@ledgermq/access';
import {
  decodeProperties,
  MessageProperty,
  parseOffsetMsgId,
  readOffset,
  readOptionalText,
  readRecord,
  readText,
  type ExtFields,
  type Need,
} from '@ledgermq/protocol';
import { fateOf } from '../../machine/tables/transaction-fate.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { Caller } from '../../service/common/caller.ts';
import type { Operation } from '../../service/common/operation.ts';
import { refused, type Refusal } from '../../service/common/refusal.ts';
import type { ColdRecords } from '../../service/pull/cold-records.ts';

/** `unused`: the request concerns no message. */
export type StoredTopic = { readonly type: 'topic'; readonly topic: string } | { readonly type: 'unused' };

const UNUSED: StoredTopic = { type: 'unused' };

/**
 * The topic of the message that a request names; for one that waits, the topic to which it was sent. If there is no message, the
 * request is rejected, because one could be stored at that address before it is executed.
 */
export function* storedTopic(
  { transactions }: Pick<GroupPort, 'transactions'>,
  records: ColdRecords,
  need: Need,
  extFields: ExtFields,
  caller: Caller,
): Operation<StoredTopic | Refusal> {
  const field = need.field ?? '';
  if (need.absent === 'unused' && readOptionalText(extFields, field) === null) return UNUSED;
  let address =
    field === 'msgId' ? parseOffsetMsgId(readText(extFields, field)).offset : readOffset(extFields, field);
  if (need.on === 'transaction') {
    const fate = fateOf(transactions, address);
    // Nothing can change a transaction that has ended.
    if (fate.type !== 'undecided') return UNUSED;
    address = fate.transaction.storedAt;
  }
  const found = yield* records.find(address, caller);
  if (found.type === 'refused') return found;
  if (found.type === 'none')
    return refused('message-missing', `can not find message by the offset, ${address}`);
  const { topic, properties } = readRecord(found.record, 0);
  const real = HOLDING_TOPICS.has(topic)
    ? decodeProperties(properties).get(MessageProperty.REAL_TOPIC)
    : undefined;
  return { type: 'topic', topic: real ?? topic };
}
