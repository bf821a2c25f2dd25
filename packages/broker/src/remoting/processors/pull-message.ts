import {
  encodePullResponseHeader,
  encodeRanges,
  ExpressionType,
  PULL_BY_KEY,
  pullResponseTemplate,
  PullSysFlag,
  ResponseCode,
  type PullHeader,
  type PullOffsets,
} from '@ledgermq/protocol';
import type { PullOperation } from '../../service/pull/pull-operation.ts';
import type { NothingReason, PullRequest, PullResult } from '../../service/pull/pull-request.ts';
import type { SlaveReads } from '../../service/pull/slave-reads.ts';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { TrafficStats } from '../../metrics/traffic-stats.ts';
import type { QueueBounds } from '../../replica/group-port.ts';
import { answer } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';

const NOTHING_CODES: Readonly<Record<NothingReason, number>> = {
  'no-new': ResponseCode.PULL_NOT_FOUND,
  'end-unknown': ResponseCode.PULL_RETRY_IMMEDIATELY,
  'none-matched': ResponseCode.PULL_RETRY_IMMEDIATELY,
  'over-quota': ResponseCode.PULL_RETRY_IMMEDIATELY,
  'offset-moved': ResponseCode.PULL_OFFSET_MOVED,
};

/** PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361), with long polling. */
export class PullMessageProcessor {
  readonly #pulls: PullOperation;
  readonly #slaveReads: SlaveReads;
  readonly #traffic: TrafficStats;
  readonly #counters: MessageCounters;

  constructor(
    pulls: PullOperation,
    slaveReads: SlaveReads,
    traffic: TrafficStats,
    counters: MessageCounters,
  ) {
    this.#pulls = pulls;
    this.#slaveReads = slaveReads;
    this.#traffic = traffic;
    this.#counters = counters;
  }

  /** Whether this replica answers the pull although it is not the master. */
  isServedBySlave(header: PullHeader, context: RequestContext): boolean {
    return context.forwardedFor === null && this.#slaveReads.serves(requestOf(header, context, 0));
  }

  /** @param bytes size of the received frame */
  pull(header: PullHeader, context: RequestContext, bytes: number): void {
    const request = requestOf(header, context, bytes);
    this.#pulls.pull(request, context, (result) => {
      if (result.type === 'found') {
        const { count, bytes } = result.messages;
        this.#traffic.addPulled(header.topic, header.consumerGroup, count, bytes);
        this.#counters.pulled.add(header.topic, header.consumerGroup, count, bytes);
      } else if (result.type === 'no-new') {
        this.#traffic.addMissed();
      }
      answerPull(result, this.#slaveReads.next(request, result), context);
    });
  }
}

function requestOf(header: PullHeader, context: RequestContext, bytes: number): PullRequest {
  const { sysFlag, commitOffset, maxMsgBytes } = header;
  const commits = (sysFlag & PullSysFlag.commitOffset) !== 0 && commitOffset >= 0;
  const mayWait = (sysFlag & PullSysFlag.suspend) !== 0 && !context.oneway;
  return {
    group: header.consumerGroup,
    topic: header.topic,
    queueId: header.queueId,
    offset: header.queueOffset,
    countMax: header.maxMsgNums,
    bytesMax: maxMsgBytes === null || maxMsgBytes < 1 ? null : maxMsgBytes,
    expression:
      (sysFlag & PullSysFlag.subscription) === 0
        ? null
        : { type: header.expressionType ?? ExpressionType.tag, text: header.subscription ?? '*' },
    subVersion: header.subVersion,
    expressionType: header.expressionType,
    commitOffset: commits ? commitOffset : null,
    holdMs: mayWait ? Math.max(0, header.suspendTimeoutMillis) : null,
    bytes,
    byKey: (sysFlag & PULL_BY_KEY) !== 0,
  };
}

/** @param nextBroker id of the broker from which the client should pull next */
function answerPull(result: PullResult, nextBroker: number, context: RequestContext): void {
  switch (result.type) {
    case 'found':
      answerFound(result, nextBroker, context);
      return;
    case 'no-new':
    case 'end-unknown':
    case 'none-matched':
    case 'over-quota':
    case 'offset-moved': {
      const extFields = fieldsOf(offsetsOf(nextBroker, result.nextOffset, result.bounds));
      context.respond(NOTHING_CODES[result.type], { extFields, remark: result.status });
      return;
    }
    default:
      answer(context, result);
  }
}

function answerFound(
  { messages, bounds, held }: Extract<PullResult, { type: 'found' }>,
  nextBroker: number,
  context: RequestContext,
): void {
  const { identity, connection } = context;
  const offsets = offsetsOf(nextBroker, messages.nextBeginOffset, bounds);
  if (held !== undefined || identity.serializeType !== 0 || context.isResponseHeld) {
    const extFields = fieldsOf(offsets);
    if (held !== undefined) Object.assign(extFields, encodeRanges('heldOffsets', held));
    context.respondBody({ extFields, remark: 'FOUND' }, messages.bytes, (frame, at) => {
      messages.copyTo(frame, at);
    });
    return;
  }
  context.respondFrame(() => {
    const allocate = (bytes: number): Buffer => connection.allocate?.(bytes) ?? Buffer.allocUnsafe(bytes);
    const frame = pullResponseTemplate(identity.opaque, offsets, messages.bytes, allocate);
    messages.copyTo(frame, frame.length - messages.bytes);
    return frame;
  });
}

/** Every response contains all four offsets, because clients fail if one is missing. */
function offsetsOf(
  suggestWhichBrokerId: number,
  nextBeginOffset: number,
  bounds: QueueBounds | null,
): PullOffsets {
  return {
    suggestWhichBrokerId,
    nextBeginOffset,
    minOffset: bounds?.minOffset ?? 0,
    maxOffset: bounds?.maxOffset ?? 0,
  };
}

function fieldsOf(offsets: PullOffsets): Record<string, string> {
  return encodePullResponseHeader({ topicSysFlag: 0, groupSysFlag: 0, ...offsets });
}
