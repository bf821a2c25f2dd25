import { encodeHostAddress, readRecord, recordSize, writeRecord } from '@ledgermq/protocol';
import { storedMessage, type StoredMessage } from '../../src/admin/messages/stored-message.ts';

type Fields = Partial<Parameters<typeof writeRecord>[2]>;

/** The message that is read from a record with these fields. */
export function messageWith(fields: Fields): StoredMessage {
  return storedMessage(readRecord(recordWith(fields), 0), 'broker-a');
}

export function recordWith(fields: Fields): Buffer {
  const host = encodeHostAddress('127.0.0.1', 1);
  const spec = {
    topic: 'orders',
    queueId: 0,
    flag: 0,
    queueOffset: 0,
    physicalOffset: 0,
    sysFlag: 0,
    bornTimestamp: 0,
    bornHost: host,
    storeTimestamp: 0,
    storeHost: host,
    reconsumeTimes: 0,
    preparedTransactionOffset: 0,
    body: Buffer.alloc(0),
    properties: '',
    ...fields,
  };
  const record = Buffer.alloc(recordSize(spec));
  writeRecord(record, 0, spec);
  return record;
}
