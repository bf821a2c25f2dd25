import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { unexpectedAnswer, type RequestLimits } from '../network/broker-requests.ts';
import { throughOutage } from '../network/retry-policy.ts';
import { MQClientException, type MQError } from '../errors.ts';

/**
 * The time for which a settlement is repeated. The broker accepts it even after the end of a lease, unless
 * another member has the message.
 */
export const PERSISTENCE_MS = 30_000;
export const PERSISTENT: RequestLimits = {
  timeoutMs: 5_000,
  retry: throughOutage(PERSISTENCE_MS, PERSISTENCE_MS),
};

/** The error for a response that is no success. */
export function refusalOf(brokerName: string, response: RemotingCommand): MQError {
  const { code } = response;
  if (code !== ResponseCode.REQUEST_CODE_NOT_SUPPORTED && code !== ResponseCode.VERSION_NOT_SUPPORTED)
    return unexpectedAnswer(response);
  const text =
    `${brokerName} has no leases, which Worker and SimpleConsumer need: it runs RocketMQ, or its upgrade awaits \`ledgermq upgrade finalize\`; ` +
    'use Consumer, which works with every LedgerMQ and RocketMQ broker';
  return new MQClientException('ERR_MQ_NOT_SUPPORTED', text, { outcome: 'rejected', responseCode: code });
}
