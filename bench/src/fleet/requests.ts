import {
  encodeReceiveHeader,
  RECEIVED_AT_ONCE_MAX,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { randomUUID } from 'node:crypto';
import { JavaConnections, NO_EVENTS, type Fields } from './java-connections.ts';

const TIMEOUT_MS = 30_000;
const HOUR_MS = 3_600_000;
const SUBSCRIPTION_FLAG = 4;

/** Single requests, for cases that a client library would slow down. */
export class Requests implements Disposable {
  readonly #connections = new JavaConnections(NO_EVENTS);

  /** @throws Error unless the request succeeds */
  async ask(address: string, code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    const options = { timeoutMs: TIMEOUT_MS, ...(body !== undefined && { body }) };
    const response = await this.#connections.request(address, code, fields, options);
    if (response?.code === ResponseCode.SUCCESS) return response;
    throw new Error(`request ${code} has failed: ${response?.remark ?? 'no response'}`);
  }

  /** Creates the topic in one broker group. */
  async createTopic(address: string, topic: string, queues: number): Promise<void> {
    await this.ask(address, RequestCode.UPDATE_AND_CREATE_TOPIC, {
      topic,
      defaultTopic: 'TBW102',
      readQueueNums: String(queues),
      writeQueueNums: String(queues),
      perm: '6',
      topicFilterType: 'SINGLE_TAG',
      order: 'false',
    });
  }

  [Symbol.dispose](): void {
    this.#connections.close();
  }
}

export function sendFields(topic: string, queueId: number): Fields {
  return {
    a: 'fleet_sender',
    b: topic,
    c: 'TBW102',
    d: '4',
    e: String(queueId),
    f: '0',
    g: String(Date.now()),
    h: '0',
  };
}

export function pullFields(consumerGroup: string, topic: string, queueId: number, offset: number): Fields {
  return {
    consumerGroup,
    topic,
    queueId: String(queueId),
    queueOffset: String(offset),
    commitOffset: '0',
    maxMsgNums: '32',
    sysFlag: String(SUBSCRIPTION_FLAG),
    suspendTimeoutMillis: '0',
    subscription: '*',
    subVersion: '1',
    expressionType: 'TAG',
  };
}

/** Leases as many messages as one request can, for an hour. */
export function receiveFields(consumerGroup: string, topic: string): Fields {
  return encodeReceiveHeader({
    consumerGroup,
    topic,
    queueId: null,
    expressionType: 'TAG',
    expression: '*',
    count: RECEIVED_AT_ONCE_MAX,
    maxBytes: null,
    invisibleMs: HOUR_MS,
    owner: null,
    waitMs: 0,
    order: 'none',
    attemptId: randomUUID(),
    start: 'first',
    maxReconsumeTimes: null,
  });
}
