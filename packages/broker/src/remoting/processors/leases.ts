import { Buffer } from 'node:buffer';
import {
  decodeReceiveHeader,
  decodeSettleHeader,
  decodeSettlements,
  decodeStepHeader,
  decodeSteps,
  encodeReceiveResult,
  encodeSettleResults,
  encodeStepResults,
  IF_RECEIVING,
  IN_RETRY_TOPIC,
  readOptionalBoolean,
  readText,
  RECEIVED_LEASE_BYTES,
  STANDBY_NOTED,
  THROTTLED_MS,
  WITH_GRACE,
  writeReceivedLease,
  type Lease,
  type Settlement,
} from '@ledgermq/protocol';
import { perform } from '../../service/common/operation.ts';
import { refused } from '../../service/common/refusal.ts';
import type { LeaseAction, Settled, LeaseHandle } from '../../service/leases/lease-requests.ts';
import type { Stepped } from '../../service/leases/settle/steps.ts';
import { resetTimesOf } from '../../service/offsets/reset-times.ts';
import { answer, answering, responseCodeOf } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { piecesOf, receive } from './receive-messages.ts';

type Name =
  | 'LEDGERMQ_RECEIVE_MESSAGES'
  | 'LEDGERMQ_SETTLE_LEASES'
  | 'LEDGERMQ_ACKNOWLEDGE_AND_SEND'
  | 'LEDGERMQ_DROP_FILTER';

/** The longest time for which an owner may hold a message without extending its lease. */
const OWNED_MS = 3 * 3_600_000;
const ACKNOWLEDGE: LeaseAction = { type: 'acknowledge' };
const NO_END = refused('parameter-illegal', 'a lease needs an invisible time or an owner');

/** Leases for LedgerMQ's own client and for the gRPC endpoint. */
export function leaseProcessors({ service, group: replica }: ProcessorParts): Processors<Name> {
  const withPause = (
    fields: Record<string, string>,
    group: string,
    topic: string,
  ): Record<string, string> => {
    const leftMs = service.leases.throttles.leftMs(group, topic);
    if (leftMs > 0) fields[THROTTLED_MS] = String(leftMs);
    return fields;
  };
  return {
    LEDGERMQ_RECEIVE_MESSAGES({ extFields }, context) {
      const header = decodeReceiveHeader(extFields);
      if (header.invisibleMs === null && header.owner === null) return NO_END;
      if (header.count === 0 && header.standby !== undefined && header.clientId !== undefined) {
        service.leases.setStandby(header.consumerGroup, header.clientId, header.standby);
        return answer(context, { extFields: { count: '0', [STANDBY_NOTED]: 'true' } });
      }
      const request = {
        group: header.consumerGroup,
        topic: header.topic,
        queueId: header.queueId,
        order: header.order,
        start: header.start,
        withRetryTopic: header.withRetryTopic !== false,
        holdMs: header.waitMs,
        expression: { type: header.expressionType, text: header.expression },
        countMax: header.count,
        bytesMax: header.maxBytes,
        invisibleMs: header.invisibleMs ?? OWNED_MS,
        owner: header.owner,
        attemptId: header.attemptId,
        clientId: header.clientId,
        repetition: header.repetition,
        confirms: header.confirms,
        runMax: header.runMax,
        standby: header.standby,
        attemptsMax: attemptsOf(header.maxReconsumeTimes),
      };
      return receive(service, request, extFields, context, (received) => {
        const { messages } = received;
        const leases = Buffer.allocUnsafe(messages.length * RECEIVED_LEASE_BYTES);
        let at = 0;
        for (const { lease, retry, attempt } of messages)
          at = writeReceivedLease(leases, at, retry ? lease + IN_RETRY_TOPIC : lease, attempt);
        const rateWaitMs = service.leases.rateWaitMs(request.group, request.topic);
        const resetTimes = resetTimesOf(replica, request, messages);
        const result =
          (rateWaitMs ?? resetTimes) === undefined ? received : { ...received, rateWaitMs, resetTimes };
        const fields = withPause(encodeReceiveResult(messages.length, result), request.group, request.topic);
        context.respondPieces({ extFields: fields }, [leases, ...piecesOf(messages)]);
      });
    },
    LEDGERMQ_SETTLE_LEASES({ extFields, body }, context) {
      const { consumerGroup, topic, maxReconsumeTimes, throttleMs } = decodeSettleHeader(extFields);
      const attemptsMax = attemptsOf(maxReconsumeTimes);
      const withGrace = extFields[WITH_GRACE] !== undefined;
      const decoded = decodeSettlements(body);
      const settlements = decoded.map((one) => {
        const { retry, queueId, offset, lease } = handleOf(one);
        const action =
          throttleMs !== undefined && isThrottled(one)
            ? throttled(one)
            : actionOf(one, attemptsMax, withGrace);
        return { topic, retry, queueId, offset, lease, action };
      });
      const throttle = throttleMs === undefined ? undefined : { topic, ms: throttleMs };
      const settle = answering<Settled>(context, ({ results }) => ({
        extFields: withPause({}, consumerGroup, topic),
        body: encodeSettleResults(results),
      }));
      const member = extFields[IF_RECEIVING];
      if (member === undefined || service.leases.hasWaited(consumerGroup, topic, member, decoded[0]?.ms ?? 0))
        perform(service.leases.settle(consumerGroup, settlements, context, throttle), settle);
      else settle({ type: 'settled', results: settlements.map(() => 'stale') });
    },

    LEDGERMQ_ACKNOWLEDGE_AND_SEND({ extFields, body }, context) {
      const header = decodeStepHeader(extFields);
      const steps = decodeSteps(body, header).map((step) => ({ ...handleOf(step), outputs: step.outputs }));
      const settle = answering<Stepped>(context, ({ results }) => ({
        body: encodeStepResults(
          results.map((one) =>
            typeof one === 'string' ? one : { code: responseCodeOf(one.reason), remark: one.remark },
          ),
        ),
      }));
      const request = { group: header.consumerGroup, topic: header.topic, steps };
      perform(service.leases.acknowledgeAndSend(request, context), settle);
    },

    LEDGERMQ_DROP_FILTER({ extFields }, context) {
      const text = (name: string): string => readText(extFields, name);
      const drop = readOptionalBoolean(extFields, 'wholeTopic')
        ? service.leases.dropTopic(text('group'), text('topic'))
        : service.leases.dropFilter(text('group'), text('topic'), text('expression'));
      perform(drop, answering(context));
    },
  };
}

function handleOf({ queueId, queueOffset, lease }: Lease): LeaseHandle {
  const retry = lease >= IN_RETRY_TOPIC;
  return { retry, queueId, offset: queueOffset, lease: retry ? lease - IN_RETRY_TOPIC : lease };
}

function attemptsOf(maxReconsumeTimes: number | null): number | null {
  return maxReconsumeTimes === null || maxReconsumeTimes < 0 ? null : maxReconsumeTimes + 1;
}

/** Whether a settlement in a request that pauses the group is that of a throttled message. */
function isThrottled({ action, ms = 0, error }: Settlement): boolean {
  return action === 'release' && ms > 0 && error === undefined;
}

function throttled({ ms = 0 }: Settlement): LeaseAction {
  return {
    type: 'release',
    delayMs: ms,
    counted: false,
    throttled: true,
    attemptsMax: Infinity,
    error: null,
  };
}

function actionOf(
  { action, ms, error }: Settlement,
  attemptsMax: number | null,
  withGrace: boolean,
): LeaseAction {
  switch (action) {
    case 'acknowledge':
      return ACKNOWLEDGE;
    case 'extend':
      return { type: 'extend', invisibleMs: ms ?? 0 };
    case 'start':
      return { type: 'extend', invisibleMs: ms ?? 0, starts: true };
    case 'silence':
      return { type: 'extend', invisibleMs: ms ?? 0, starts: true, unlessExtended: true };
    case 'retry':
      return { type: 'release', delayMs: ms ?? null, counted: true, attemptsMax, error: error ?? null };
    case 'release':
      if (withGrace && error !== undefined)
        return { type: 'release', delayMs: ms ?? 0, counted: false, hasGrace: true, attemptsMax, error };
      return { type: 'release', delayMs: ms ?? 0, counted: false, attemptsMax: Infinity, error: null };
    case 'dead-letter':
      return { type: 'dead-letter', failure: { reason: 'rejected', error: error ?? null } };
  }
}
