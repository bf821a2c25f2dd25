import type { Buffer } from 'node:buffer';
import type { Clock } from '@ledgermq/platform';
import {
  CLIENT_ID,
  createRequest,
  encodePushReplyHeader,
  MessageProperty,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import type { RemotingCommand, SendHeader } from '@ledgermq/protocol';
import type { OtherReplicas } from '../clients/other-replicas.ts';
import type { Requesters } from '../clients/requesters.ts';
import { DONE, refused, type Done, type Refusal } from '../common/refusal.ts';
import { rewriteProperties } from '../properties/rewritten-properties.ts';
import { valueOf } from '../properties/stored-properties.ts';
import { headerRefusal, propertiesRefusal } from './message-limits.ts';

export interface ReplyPorts {
  readonly requesters: Pick<Requesters, 'connectionOf'>;
  readonly replicas: OtherReplicas;
  readonly clock: Pick<Clock, 'now'>;
}

export interface ReplyMessage {
  readonly header: SendHeader;
  readonly body: Buffer;
  /** `ip:port` of the responder and of this broker. */
  readonly bornHost: string;
  readonly storeHost: string;
}

/** Shorter than the responders' timeout of 3 s. */
export const REQUESTER_TIMEOUT_MS = 2_500;

/**
 * Passes the reply to a request on to the client that waits for it, without storing it. Producers send their heartbeats to
 * masters, so the master usually knows them; otherwise another replica may.
 */
export function passReplyOn(
  ports: ReplyPorts,
  { header, body, bornHost, storeHost }: ReplyMessage,
): Refusal | Promise<Done | Refusal> {
  const refusal = headerRefusal(header) ?? propertiesRefusal(header.properties);
  if (refusal !== null) return refusal;
  const clientId = valueOf(header.properties, MessageProperty.MESSAGE_REPLY_TO_CLIENT) ?? '';
  const storeTimestamp = ports.clock.now();
  const properties = rewriteProperties(header.properties, [
    [MessageProperty.PUSH_REPLY_TIME, String(storeTimestamp)],
  ]);
  const reply = { ...header, properties: properties.toString() };
  const fields = encodePushReplyHeader({ reply, bornHost, storeHost, storeTimestamp });
  const fail = (text: string): Refusal => refused('failed', `the requester <${clientId}> ${text}`);
  const request = createRequest(RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT, fields, body);
  return pushToRequester(ports, clientId, request).then(
    (answer) => {
      if (answer === null) return fail('is not connected to this broker');
      const { code, remark } = answer;
      return code === ResponseCode.SUCCESS ? DONE : fail(`rejected the reply: ${remark ?? `code ${code}`}`);
    },
    (error: unknown) => fail(`did not take the reply: ${String(error)}`),
  );
}

/** Resolves to the requester's response; to null if it is not connected to any replica. */
export function pushToRequester(
  { requesters, replicas }: Omit<ReplyPorts, 'clock'>,
  clientId: string,
  request: RemotingCommand,
): Promise<RemotingCommand | null> {
  const requester = requesters.connectionOf(clientId);
  if (requester !== undefined) return requester.request(request, REQUESTER_TIMEOUT_MS);
  const named = { ...request, extFields: { ...request.extFields, [CLIENT_ID]: clientId } };
  const answers = replicas.addresses.map(async (address) => {
    const answer = await replicas.ask(address, named, REQUESTER_TIMEOUT_MS);
    if (answer.code === ResponseCode.CONSUMER_NOT_ONLINE) throw new Error(`not connected to ${address}`);
    return answer;
  });
  return Promise.any(answers).catch(() => null);
}
