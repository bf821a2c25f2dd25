import {
  addReconsumeTimes,
  decodeAckHeader,
  decodeBatchAck,
  decodePollHeader,
  decodePopHeader,
  decodeRequestModeChange,
  encodePopResponseHeader,
  encodePopTimes,
  encodeRequestModes,
  ExpressionType,
  poppedTopics,
  readLong,
  ResponseCode,
  type PollHeader,
  type PoppedMessages,
  type RemotingCommand,
  type RequestModeChange,
} from '@ledgermq/protocol';
import { perform } from '../../service/common/operation.ts';
import { refused } from '../../service/common/refusal.ts';
import type { LeaseAction, LeasedMessage, Settled, Watched } from '../../service/leases/lease-requests.ts';
import { poppedReconsumeTimes } from '../../service/leases/older-clients.ts';
import { answering } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { receive, waitOf, piecesOf } from './receive-messages.ts';

type Name =
  | 'POP_MESSAGE'
  | 'ACK_MESSAGE'
  | 'BATCH_ACK_MESSAGE'
  | 'CHANGE_MESSAGE_INVISIBLETIME'
  | 'NOTIFICATION'
  | 'POLLING_INFO'
  | 'SET_MESSAGE_REQUEST_MODE'
  | 'GET_ALL_MESSAGE_REQUEST_MODE';

const ACKNOWLEDGE: LeaseAction = { type: 'acknowledge' };
const STALE =
  'the lease of a message has ended; it was handed out again, or the offset of the group was reset';
/** The request modes that one response lists at most, because they are encoded in one event-loop iteration. */
const MODES_MAX = 10_000;

/** RocketMQ's POP consumption, on leases; see docs/decisions/0046-leases-on-the-wire.md. */
export function popProcessors({ service, group, clock }: ProcessorParts): Processors<Name> {
  const { leases, clients, groupChanges } = service;

  function settle(
    { consumerGroup, topic, leases: named }: PoppedMessages,
    action: LeaseAction,
    context: RequestContext,
    extFields: Record<string, string> = {},
  ): void {
    const settlements = named.map(({ queueId, queueOffset: offset, lease }) => {
      return { topic, retry: false, queueId, offset, lease, action };
    });
    const settled = answering<Settled>(context, ({ results }) =>
      results.includes('stale') ? { code: ResponseCode.NO_MESSAGE, remark: STALE, extFields } : { extFields },
    );
    perform(leases.settle(consumerGroup, settlements, context), settled);
  }

  /** The messages that are left to hand out in the queues of these. */
  function restOf({ consumerGroup, topic }: PollHeader, messages: readonly LeasedMessage[]): number {
    let rest = 0;
    for (const queueId of new Set(messages.map((message) => message.queueId))) {
      const end = group.queues.bounds(topic, queueId)?.maxOffset ?? 0;
      rest += end - (group.tables.leases.of(consumerGroup, topic, queueId)?.next ?? end);
    }
    return rest;
  }

  function reconsumeTimesOf(
    { consumerGroup, topic }: PollHeader,
    { queueId, offset, attempt }: LeasedMessage,
  ): number {
    const rows = attempt > 1 ? group.tables.leases.of(consumerGroup, topic, queueId)?.rows : undefined;
    const slot = rows?.find(offset) ?? -1;
    if (rows === undefined || slot < 0) return attempt - 1;
    return poppedReconsumeTimes(rows, slot, attempt, group.groups.get(consumerGroup)?.retryMaxTimes ?? 0);
  }

  return {
    POP_MESSAGE({ extFields }, context) {
      const header = decodePopHeader(extFields);
      const { consumerGroup, invisibleTime, exp } = header;
      const request = {
        ...placeOf(header),
        start: header.fromFirst ? ('first' as const) : ('auto' as const),
        holdMs: header.pollTime,
        expression: exp === null ? null : { type: header.expType ?? ExpressionType.tag, text: exp },
        countMax: header.maxMsgNums,
        bytesMax: null,
        invisibleMs: invisibleTime,
        // Apache's proxy sends no heartbeats for its clients, so its leases end only by time.
        owner: context.clientId ?? clients.memberOn(consumerGroup, context.connection.id),
        attemptId: header.attemptId,
        attemptsMax: null,
      };
      receive(service, request, extFields, context, ({ messages }) => {
        const times = { popTime: Math.floor(clock.now()), invisibleTime };
        const received = messages.map(({ queueId, offset, lease }) => ({
          queueId,
          queueOffset: offset,
          lease,
        }));
        const fields = encodePopResponseHeader(times, received, restOf(header, messages));
        if (messages.length === 0) {
          const code = header.pollTime > 0 ? ResponseCode.POLLING_TIMEOUT : ResponseCode.PULL_NOT_FOUND;
          context.respond(code, { extFields: fields, remark: 'NO_MESSAGE_IN_QUEUE' });
          return;
        }
        for (const message of messages)
          addReconsumeTimes(message.record, 0, reconsumeTimesOf(header, message));
        context.respondPieces({ extFields: fields, remark: 'FOUND' }, piecesOf(messages));
      });
    },
    ACK_MESSAGE: ({ extFields }, context) => settle(decodeAckHeader(extFields), ACKNOWLEDGE, context),
    BATCH_ACK_MESSAGE: ({ body }, context) => settle(decodeBatchAck(body), ACKNOWLEDGE, context),
    /**
     * Clients use it both to keep a message and to give it back. A released lease serves for both: it can still be acknowledged, and
     * only the next receive may find that its attempts are used up.
     */
    CHANGE_MESSAGE_INVISIBLETIME({ extFields }, context) {
      const named = decodeAckHeader(extFields);
      const delayMs = readLong(extFields, 'invisibleTime');
      const counted = extFields['suspend'] !== 'true';
      const action = {
        type: 'release',
        delayMs,
        counted,
        mayRenew: counted,
        attemptsMax: Infinity,
        error: null,
      } as const;
      const times = { popTime: Math.floor(clock.now()), invisibleTime: delayMs };
      settle(named, action, context, encodePopTimes(times, named.leases[0]?.lease ?? 0));
    },
    NOTIFICATION({ extFields }, context) {
      const header = decodePollHeader(extFields);
      const wait = waitOf(header.pollTime, extFields, context);
      const watched = answering<Watched>(context, ({ available }) => ({
        extFields: { hasMsg: String(available), pollingFull: 'false' },
      }));
      // It names no start, and must not make the POP that follows skip messages.
      leases.watch(
        { ...placeOf(header), ...wait, attemptId: header.attemptId, start: 'first' },
        context,
        watched,
      );
    },
    POLLING_INFO({ extFields }) {
      const { consumerGroup, topic } = decodePollHeader(extFields);
      return { extFields: { pollingNum: String(leases.waiting(consumerGroup, topic)) } };
    },
    SET_MESSAGE_REQUEST_MODE({ body }, context) {
      perform(groupChanges.setRequestMode(decodeRequestModeChange(body), context), answering(context));
    },
    GET_ALL_MESSAGE_REQUEST_MODE() {
      const modes: RequestModeChange[] = [];
      for (const config of group.groups.all()) {
        for (const topic of poppedTopics(config))
          modes.push({ consumerGroup: config.groupName, topic, mode: 'POP' });
        if (modes.length > MODES_MAX)
          return refused('failed', 'the modes do not fit into one response: read the groups (201)');
      }
      return { body: encodeRequestModes(modes) };
    },
  };
}

/** Java's push consumers pull their retry topic, and a handle has no room for it. */
function placeOf({ consumerGroup: group, topic, queueId, order }: PollHeader) {
  return { group, topic, queueId, order: order ? 'queue' : 'none', withRetryTopic: false } as const;
}

/** Gives a POP request without an attempt id one that is the same whenever a gateway or a replica repeats it. */
export function withAttemptId(command: RemotingCommand, { connection }: RequestContext): RemotingCommand {
  const { extFields, opaque } = command;
  if ((extFields['attemptId'] ?? '') !== '') return command;
  const attemptId = `${connection.remoteAddress} ${opaque} ${(extFields['bornTime'] ?? '').slice(0, 20)}`;
  return { ...command, extFields: { ...extFields, attemptId } };
}
