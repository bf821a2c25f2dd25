import { createRequest, RequestCode } from '@ledgermq/protocol';
import { requireSuccess } from '../network/broker-requests.ts';
import { badMessage } from './outgoing-message.ts';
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
