import { inspect } from 'node:util';
import { messageOf } from '@ledgermq/platform/program';
import type { Reservation } from '@ledgermq/protocol';
import type { EndpointContext } from '../context.ts';
import { bufferOf, messaging } from '../fields.ts';
import { decodedBytesOf } from '../messages/request-size.ts';
import { CallError, Code, noMemoryFor, type Status } from '../status.ts';

export interface Decoder<Message> {
  decode(bytes: Uint8Array): Message;
}

export interface Encoder<Message> {
  encode(message: Message): { finish(): Uint8Array };
}

/** The objects of usual requests are part of what a connection counts for each call. */
const UNRESERVED_BYTES_MAX = 32_768;

/** @param memory grows to the size of the result @throws CallError */
export function decoded<Message>(type: Decoder<Message>, bytes: Buffer, memory: Reservation): Message {
  try {
    const size = decodedBytesOf(bytes, type === (messaging.SendMessageRequest as unknown));
    if (size > Math.max(UNRESERVED_BYTES_MAX, memory.bytes) && !memory.resize(size))
      throw noMemoryFor('this request');
    return type.decode(bytes);
  } catch (error) {
    if (error instanceof CallError) throw error;
    throw new CallError(Code.BAD_REQUEST, `the request cannot be decoded: ${messageOf(error)}`);
  }
}

export function encoded<Message>(type: Encoder<Message>, message: Message): Buffer {
  return bufferOf(type.encode(message).finish());
}

export function statusOfThrown({ logger }: EndpointContext, error: unknown): Status {
  if (error instanceof CallError) return error.status;
  logger.error('a gRPC call has failed', { error: inspect(error) });
  return { code: Code.INTERNAL_ERROR, message: 'the gateway has failed; see its log' };
}
