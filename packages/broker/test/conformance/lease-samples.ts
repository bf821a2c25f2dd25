import { Buffer } from 'node:buffer';
import {
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  type ReceiveHeader,
  type Settlement,
} from '@ledgermq/protocol';
import { json } from '../access/request-samples.ts';

// Requests of the group g in the topic T. Those of POP are written as RocketMQ's client for Java sends them.

type Fields = Readonly<Record<string, string>>;

export interface LeaseRequest {
  readonly code: number;
  readonly fields: Fields;
  readonly body?: Buffer;
}

const PLACE = { consumerGroup: 'g', topic: 'T' };
let attempts = 0;

export function receive(change: Partial<ReceiveHeader> = {}): LeaseRequest {
  attempts += 1;
  const fields = encodeReceiveHeader({
    ...{ ...PLACE, queueId: null, expressionType: 'TAG', expression: '*', count: 32, maxBytes: null },
    ...{ invisibleMs: 60_000, owner: null, waitMs: 0, order: 'none', attemptId: `attempt ${attempts}` },
    ...{ start: 'first', maxReconsumeTimes: null, ...change },
  });
  return { code: RequestCode.LEDGERMQ_RECEIVE_MESSAGES, fields };
}

export function settle(
  settlements: readonly Settlement[],
  maxReconsumeTimes: number | null = null,
): LeaseRequest {
  const fields = encodeSettleHeader({ ...PLACE, maxReconsumeTimes });
  return { code: RequestCode.LEDGERMQ_SETTLE_LEASES, fields, body: encodeSettlements(settlements) };
}

export function pop(change: Fields = {}, code: number = RequestCode.POP_MESSAGE): LeaseRequest {
  const times = { invisibleTime: '60000', pollTime: '0', bornTime: '0' };
  return { code, fields: { ...PLACE, queueId: '-1', maxMsgNums: '32', initMode: '0', ...times, ...change } };
}

/** @param response the fields of the response to the POP request */
export function ack(response: Fields, offset: number): LeaseRequest {
  const { popTime = '1', invisibleTime = '1', reviveQid = '1000' } = response;
  const extraInfo = `0 ${popTime} ${invisibleTime} ${reviveQid} 0 broker-a 0 ${offset}`;
  return {
    code: RequestCode.ACK_MESSAGE,
    fields: { ...PLACE, queueId: '0', offset: String(offset), extraInfo },
  };
}

export function changeInvisibleTime(response: Fields, offset: number, ms: number): LeaseRequest {
  const fields = { ...ack(response, offset).fields, invisibleTime: String(ms) };
  return { code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields };
}

/** @param bits bytes of Java's BitSet, for offsets from 0 */
export function batchAck({ reviveQid = '1000' }: Fields, bits: readonly number[]): LeaseRequest {
  const b = Buffer.from(bits).toString('base64');
  const acks = [{ b, c: 'g', it: 1, pt: 1, q: 0, r: '0', rq: Number(reviveQid), so: 0, t: 'T' }];
  return { code: RequestCode.BATCH_ACK_MESSAGE, fields: {}, body: json({ acks, brokerName: 'broker-a' }) };
}

export function requestMode(mode: string, topic = 'T'): LeaseRequest {
  const body = json({ consumerGroup: 'g', topic, mode, popShareQueueNum: 8 });
  return { code: RequestCode.SET_MESSAGE_REQUEST_MODE, fields: {}, body };
}
