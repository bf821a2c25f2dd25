import { sleep } from '@ledgermq/platform';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { MQError, shutDownError } from '../errors.ts';
import { requireSuccess } from '../network/broker-requests.ts';
import { pauseMs, type Setback } from '../network/retry-policy.ts';
import { badMessage } from './outgoing-message.ts';
import { readRecallKey, recallByKey, type RecallKey, type RecallOutcome } from './recall-by-key.ts';
import type { Sender } from './sender.ts';

/** Asks the broker that stores a delayed message to remove it. */
export async function recallMessage(sender: Sender, recallHandle: string): Promise<void> {
  if (typeof recallHandle !== 'string')
    throw badMessage('there is no recall handle: messages with a delay level or in a transaction have none');
  const words = Buffer.from(recallHandle, 'base64url').toString().split(' ');
  const [version, topic = '', brokerName = ''] = words;
  if (version !== 'v1' || brokerName === '') throw badMessage('this is not a recall handle');
  // Learns the address of the broker.
  await sender.routeOf(topic);
  const { producerGroup, sendMsgTimeout } = sender.config;
  const fields = { producerGroup, topic, recallHandle, bname: brokerName };
  const limits = { timeoutMs: sendMsgTimeout };
  const command = createRequest(RequestCode.RECALL_MESSAGE, fields);
  requireSuccess(await sender.requests.request(brokerName, command, limits));
}

/** Like a send, it waits until `retryDeadline` for a broker group that is busy, down or without a master. */
export async function recallNamed(sender: Sender, given: RecallKey): Promise<RecallOutcome> {
  const key = readRecallKey(given);
  const { core, requests, config, clock } = sender;
  const deadline = clock.monotonic() + config.retryDeadline;
  await sender.start({ timeout: config.retryDeadline });
  const retry = (setback: Setback): number => (setback === 'in-doubt' ? deadline - clock.monotonic() : 0);
  const ports = { routes: core.routes, requests, limits: { timeoutMs: config.sendMsgTimeout, retry } };
  for (let pauses = 0; ; pauses += 1) {
    try {
      return await recallByKey(ports, key);
    } catch (error) {
      if (!(error instanceof MQError && error.retryable) || clock.monotonic() >= deadline) throw error;
    }
    await sleep(clock, pauseMs(pauses));
    if (core.stopped.aborted) throw shutDownError('unknown');
  }
}
