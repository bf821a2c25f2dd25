import {
  createRequest,
  encodeBatch,
  encodeSendHeaderV2,
  RequestCode,
  type MessageQueue,
} from '@ledgermq/protocol';
import { asError, MQBrokerException } from '../errors.ts';
import { reasonInRemark, withReason } from '../network/failure-reason.ts';
import type { RequestLimits } from '../network/broker-requests.ts';
import { throughOutage } from '../network/retry-policy.ts';
import { queueKey } from '../network/message-queue.ts';
import { readSendAnswer } from '../producer/send-answer.ts';
import { PERSISTENT } from './lease-answers.ts';
import type { Output } from './output-ids.ts';
import type { SettlerPorts } from './settler.ts';
import { bytesOf } from './worker-context.ts';

/** The limits of a frame, which are those of a producer with default options. A single output may be larger. */
const FRAME_MESSAGES_MAX = 64;
const FRAME_BYTES_MAX = 131_072;
/** The time after which a step looks at the routes again, because its outputs may belong to another broker group by now. */
const RETRY_MS = 2_000;
const LIMITS: RequestLimits = { ...PERSISTENT, retry: throughOutage(RETRY_MS, RETRY_MS), repeatable: true };

/** Outputs of one step that fit into a frame. */
interface Part {
  readonly queue: MessageQueue;
  readonly outputs: readonly Output[];
  readonly settle: (error: Error | null) => void;
}

export interface Unsent {
  readonly queue: MessageQueue;
  readonly outputs: readonly Output[];
  readonly error: Error;
}

/**
 * Sends non-atomic outputs, which cannot be stored with the acknowledgement of their input. The outputs of
 * one event-loop iteration share frames, whichever steps they belong to.
 */
export class OutputFrames {
  readonly #ports: SettlerPorts;
  #waiting: Part[] = [];

  constructor(ports: SettlerPorts) {
    this.#ports = ports;
  }

  /**
   * Stores outputs in their order, and returns those that are not stored. Unlike a producer it stops at the
   * first failure, because later outputs would overtake the repetition. Never rejects.
   *
   * @param singly whether each output gets a frame of its own
   */
  async send(queue: MessageQueue, outputs: readonly Output[], singly: boolean): Promise<Unsent | null> {
    let stored = 0;
    for (const part of singly ? outputs.map((one) => [one]) : framesOf(outputs, (one) => [one])) {
      const error = await (singly ? this.#request(queue, part) : this.#enqueue(queue, part));
      if (error !== null) return { queue, outputs: outputs.slice(stored), error };
      stored += part.length;
    }
    return null;
  }

  readonly flush = (): void => {
    const byQueue = Map.groupBy(this.#waiting, ({ queue }) => queueKey(queue));
    this.#waiting = [];
    for (const parts of byQueue.values()) {
      for (const frame of framesOf(parts, ({ outputs }) => outputs)) {
        const all = frame.flatMap(({ outputs }) => outputs);
        void this.#request(parts[0]!.queue, all).then((error) =>
          frame.forEach(({ settle }) => settle(error)),
        );
      }
    }
  };

  #enqueue(queue: MessageQueue, outputs: readonly Output[]): Promise<Error | null> {
    if (this.#waiting.length === 0) this.#ports.clock.immediate(this.flush);
    return new Promise((settle) => void this.#waiting.push({ queue, outputs, settle }));
  }

  /** Sends one frame. Returns the error, or null if the frame is stored. Never rejects. */
  async #request({ brokerName, queueId }: MessageQueue, outputs: readonly Output[]): Promise<Error | null> {
    const { config, core, clock } = this.#ports;
    const { topic, sysFlag, flag, properties, body } = outputs[0] as Output;
    const batch = outputs.length > 1;
    try {
      const header = encodeSendHeaderV2({
        producerGroup: config.consumerGroup,
        topic,
        defaultTopic: topic,
        defaultTopicQueueNums: 0,
        queueId,
        sysFlag,
        bornTimestamp: clock.now(),
        flag: batch ? 0 : flag,
        properties: batch ? '' : properties,
        reconsumeTimes: 0,
        unitMode: false,
        maxReconsumeTimes: null,
        batch,
        brokerName: null,
      });
      const command = batch
        ? createRequest(RequestCode.SEND_BATCH_MESSAGE, header, encodeBatch(outputs))
        : createRequest(RequestCode.SEND_MESSAGE_V2, header, body);
      const answer = readSendAnswer(await core.requests.request(brokerName, command, LIMITS), outputs.length);
      return answer.type === 'stored' ? null : refusedOutput(answer, answer.type === 'unknown');
    } catch (error) {
      return asError(error);
    }
  }
}

export function refusedOutput(
  { code, remark }: { readonly code: number; readonly remark: string },
  mayBeStored: boolean = false,
): MQBrokerException {
  const outcome = mayBeStored ? 'unknown' : 'rejected';
  const error = new MQBrokerException(`an output was refused: ${remark}`, { outcome, responseCode: code });
  return withReason(error, reasonInRemark(remark));
}

/** Divides items into frames, in their order. The messages of a frame share their flags, and a delayed one travels alone. */
function framesOf<T>(items: readonly T[], outputsOf: (item: T) => readonly Output[]): T[][] {
  const frames: { readonly items: T[]; readonly first: Output; count: number; bytes: number }[] = [];
  for (const item of items) {
    const outputs = outputsOf(item);
    const [first, count, bytes] = [outputs[0] as Output, outputs.length, bytesOf(outputs)];
    const open = frames.at(-1);
    const canShare = open?.first.sysFlag === first.sysFlag && !open.first.delayed && !first.delayed;
    if (canShare && open.count + count <= FRAME_MESSAGES_MAX && open.bytes + bytes <= FRAME_BYTES_MAX) {
      open.items.push(item);
      open.count += count;
      open.bytes += bytes;
    } else {
      frames.push({ items: [item], first, count, bytes });
    }
  }
  return frames.map((frame) => frame.items);
}
