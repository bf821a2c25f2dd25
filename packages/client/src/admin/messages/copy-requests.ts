import { Buffer, isUtf8 } from 'node:buffer';
import {
  DeadLetterResend,
  decodeSendResponseHeader,
  encodeBatch,
  encodeSendHeaderV2,
  recordSize,
  RequestCode,
  ResponseCode,
  STORE_COPIES,
  STORED_COPIES,
  SystemTopic,
  writeRecord,
  type RecordSpec,
  type RemotingCommand,
  type StoredCopies,
} from '@ledgermq/protocol';
import { throughOutage, transferMsOf } from '../../network/retry-policy.ts';
import { uniqueName } from '../../options/config.ts';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { refusalBy } from '../errors.ts';
import type { StoredMessage } from './stored-message.ts';

/** A copy that is ready to be sent to the broker group of its message. */
export interface CopyRecord {
  readonly message: StoredMessage;
  readonly record: RecordSpec & { readonly topic: string; readonly properties: Buffer };
}

const TIMEOUT_MS = 10_000;
/** Each lasts `ELECTION_MS`. One request can use up a small send quota for minutes. */
const QUOTA_ROUNDS_MAX = 30;

function isOverQuota({ code, remark }: RemotingCommand): boolean {
  return code === ResponseCode.SYSTEM_BUSY && remark?.startsWith('[QUOTA]') === true;
}

/** Whether a response comes from RocketMQ, or from a broker group below cluster version 8. These keep no marks of resent letters. */
export function lacksMarks({ code }: RemotingCommand): boolean {
  return code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED || code === ResponseCode.VERSION_NOT_SUPPORTED;
}

/**
 * Stores copies for one topic of one broker group in one log entry. Null if that group can only store them singly.
 *
 * @param letters see `CopyOptions.letters`; they must be of one queue
 */
export async function storeTogether(
  cluster: Cluster,
  copies: readonly [CopyRecord, ...CopyRecord[]],
  letters: 'once' | 'again' | undefined,
): Promise<StoredCopies | null> {
  const [{ message: first, record }] = copies;
  const attempt = uniqueName(cluster.ports.process);
  const places = copies.map(({ message }) => ({
    queueOffset: message.queueOffset,
    physicalOffset: message.record.physicalOffset,
  }));
  const fields =
    letters === undefined
      ? STORE_COPIES.encode({ attempt })
      : {
          letterTopic: first.topic,
          ...STORE_COPIES.encode({
            attempt,
            letters: { queueId: first.queueId, places, again: letters === 'again' },
          }),
        };
  const body = Buffer.allocUnsafe(copies.reduce((sum, copy) => sum + recordSize(copy.record), 0));
  copies.reduce((at, copy) => at + writeRecord(body, at, copy.record), 0);
  const ask = (): Promise<RemotingCommand> =>
    cluster.askBroker(
      first.brokerName,
      RequestCode.LEDGERMQ_STORE_COPIES,
      { topic: record.topic, ...fields },
      {
        body,
        timeoutMs: TIMEOUT_MS + transferMsOf(body.length),
        retry: throughOutage(ELECTION_MS, ELECTION_MS),
      },
    );
  let answer = await ask();
  for (let round = 1; round < QUOTA_ROUNDS_MAX && isOverQuota(answer); round += 1) answer = await ask();
  if (lacksMarks(answer)) return null;
  if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(first.brokerName, answer);
  return STORED_COPIES.decode(answer.extFields);
}

/** Stores one copy with an ordinary send, which is not repeated if its response is lost. Returns its id. */
export async function storeSingly(cluster: Cluster, { message, record }: CopyRecord): Promise<string> {
  const { brokerName } = message;
  const { topic, queueId, sysFlag, bornTimestamp, flag, properties } = record;
  // A header is text, so other bytes are sent in a batch of one message.
  const batch = !isUtf8(properties);
  const header = encodeSendHeaderV2({
    producerGroup: DeadLetterResend.PRODUCER_GROUP,
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    defaultTopicQueueNums: 1,
    queueId,
    sysFlag,
    bornTimestamp,
    flag,
    properties: batch ? '' : properties.toString(),
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch,
    brokerName,
  });
  const body = batch ? encodeBatch([{ flag, body: record.body, properties }]) : Buffer.from(record.body);
  const options = { body, retryMs: ELECTION_MS };
  const answer = await cluster.askBroker(brokerName, RequestCode.SEND_MESSAGE_V2, header, options);
  // The message is stored even if slaves are slow or missing.
  const stored: readonly number[] = [
    ResponseCode.SUCCESS,
    ResponseCode.SLAVE_NOT_AVAILABLE,
    ResponseCode.FLUSH_SLAVE_TIMEOUT,
  ];
  if (stored.includes(answer.code)) return decodeSendResponseHeader(answer.extFields).msgId;
  throw refusalBy(brokerName, answer);
}
