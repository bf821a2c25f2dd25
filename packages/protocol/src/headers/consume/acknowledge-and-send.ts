import { Buffer } from 'node:buffer';
import { ProtocolError } from '../../errors.ts';
import { parsedJson, shape } from '../../json/shape.ts';
import type { Lease } from '../../message/lease-handle.ts';
import { readText, type ExtFields } from '../../value/field.ts';
import { readInt64, writeInt64 } from '../../value/int64.ts';

/** Of one step, and of all steps of a request. */
export const STEP_OUTPUTS_MAX = 256;
export const OUTPUT_TOPICS_MAX = 32;

/**
 * LEDGERMQ_ACKNOWLEDGE_AND_SEND (32172): acknowledges leased messages of one topic. The outputs of each are stored exactly if this
 * request acknowledges it. It may be repeated.
 */
export interface StepHeader {
  readonly consumerGroup: string;
  readonly topic: string;
  /** Those of all outputs, for access control. */
  readonly outputTopics: readonly string[];
}

/** A leased message, and the messages that its handler has emitted. */
export interface Step extends Lease {
  readonly outputs: readonly StepOutput[];
}

/** The fields are those of a send. The broker chooses the queue. */
export interface StepOutput {
  readonly topic: string;
  readonly sysFlag: number;
  readonly flag: number;
  readonly bornTimestamp: number;
  readonly properties: string;
  readonly body: Buffer;
}

/**
 * `done` and `stale` are as for a settlement: after `done` the message is acknowledged, by this step or another. Otherwise an output was
 * refused, as a send would be, and nothing was changed.
 */
export type StepResult = 'done' | 'stale' | { readonly code: number; readonly remark: string };

export function encodeStepHeader({ consumerGroup, topic, outputTopics }: StepHeader): Record<string, string> {
  return { consumerGroup, topic, outputTopics: outputTopics.join(',') };
}

/** @throws ProtocolError */
export function decodeStepHeader(ext: ExtFields): StepHeader {
  const outputTopics = readText(ext, 'outputTopics').split(',', OUTPUT_TOPICS_MAX + 1);
  if (outputTopics.length > OUTPUT_TOPICS_MAX)
    throw invalid(`there are more than ${OUTPUT_TOPICS_MAX} topics`);
  return { consumerGroup: readText(ext, 'consumerGroup'), topic: readText(ext, 'topic'), outputTopics };
}

/*
 * The body of the request has for each step:
 *   0 int32 queueId   4 int64 queueOffset   12 int64 lease   20 uint16 outputs
 * and for each of its outputs:
 *   0 uint8 position in outputTopics   1 int32 sysFlag   5 int32 flag   9 int64 bornTimestamp   17 uint16 properties bytes
 *   19 uint32 body bytes   23 properties, body
 */
const STEP_BYTES = 22;
const OUTPUT_BYTES = 23;

export function encodeSteps(steps: readonly Step[], { outputTopics }: StepHeader): Buffer {
  let bytes = steps.length * STEP_BYTES;
  for (const { outputs } of steps)
    for (const { properties, body } of outputs)
      bytes += OUTPUT_BYTES + Buffer.byteLength(properties) + body.length;
  const target = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const { queueId, queueOffset, lease, outputs } of steps) {
    target.writeInt32BE(queueId, at);
    writeInt64(target, at + 4, queueOffset);
    writeInt64(target, at + 12, lease);
    at = target.writeUInt16BE(outputs.length, at + 20);
    for (const { topic, sysFlag, flag, bornTimestamp, properties, body } of outputs) {
      const propertiesBytes = target.write(properties, at + OUTPUT_BYTES);
      target.writeUInt8(outputTopics.indexOf(topic), at);
      target.writeInt32BE(sysFlag, at + 1);
      target.writeInt32BE(flag, at + 5);
      writeInt64(target, at + 9, bornTimestamp);
      target.writeUInt16BE(propertiesBytes, at + 17);
      at = target.writeUInt32BE(body.length, at + 19) + propertiesBytes;
      at += body.copy(target, at);
    }
  }
  return target;
}

/** The bodies are views of `source`. @throws ProtocolError BODY_INVALID */
export function decodeSteps(source: Buffer, { outputTopics }: StepHeader): Step[] {
  const steps: Step[] = [];
  let total = 0;
  let end = 0;
  const next = (bytes: number): number => {
    if ((end += bytes) > source.length) throw invalid('the last one is truncated');
    return end - bytes;
  };
  const readOutput = (): StepOutput => {
    const at = next(OUTPUT_BYTES);
    const topic = outputTopics[source.readUInt8(at)];
    const bornTimestamp = readInt64(source, at + 9);
    if (topic === undefined) throw invalid('an output has a topic that the header does not name');
    if (!Number.isSafeInteger(bornTimestamp)) throw invalid('a number is out of range');
    const properties = source.toString('utf8', next(source.readUInt16BE(at + 17)), end);
    const body = source.subarray(next(source.readUInt32BE(at + 19)), end);
    return {
      topic,
      sysFlag: source.readInt32BE(at + 1),
      flag: source.readInt32BE(at + 5),
      bornTimestamp,
      properties,
      body,
    };
  };
  while (end < source.length) {
    const at = next(STEP_BYTES);
    const [queueId, queueOffset, lease] = [
      source.readInt32BE(at),
      readInt64(source, at + 4),
      readInt64(source, at + 12),
    ];
    const count = source.readUInt16BE(at + 20);
    if (!(queueId >= 0 && queueOffset >= 0 && lease >= 0)) throw invalid('a number is out of range');
    if (count === 0 || (total += count) > STEP_OUTPUTS_MAX)
      throw invalid(`each needs an output, and all together may have ${STEP_OUTPUTS_MAX}`);
    steps.push({ queueId, queueOffset, lease, outputs: Array.from({ length: count }, readOutput) });
  }
  return steps;
}

/** The body of the response with code 0, in the order of the request. */
export function encodeStepResults(results: readonly StepResult[]): Buffer {
  return Buffer.from(JSON.stringify(results));
}

const isRefusal = shape.object({ code: shape.natural, remark: shape.text });
const isResults = shape.list((one) => one === 'done' || one === 'stale' || isRefusal(one));

/** @param count steps in the request @throws ProtocolError BODY_INVALID */
export function decodeStepResults(body: Buffer, count: number): StepResult[] {
  const results = parsedJson(body.toString()) as StepResult[];
  if (isResults(results) && results.length === count) return results;
  throw invalid(`the response does not have ${count} results`);
}

function invalid(why: string): ProtocolError {
  return new ProtocolError('BODY_INVALID', `the steps cannot be read: ${why}`);
}
