import protobuf from 'protobufjs/minimal.js';
import { CallError, Code } from '../status.ts';

/** Bytes of a request besides the bodies of messages. Two bytes may become an object, so this limits the work of decoding. */
export const FIELD_BYTES_MAX: number = 256 * 1024;

/** The tags of `SendMessageRequest.messages` and of `Message.body`: the field number, and the wire type for bytes. */
const MESSAGE_TAG = (1 << 3) | 2;
const BODY_TAG = (4 << 3) | 2;

/** @throws CallError if a request is too large to be decoded, and any error if it is malformed */
export function checkRequestSize(request: Buffer, isSend: boolean): void {
  if (request.length <= FIELD_BYTES_MAX || (isSend && isMostlyBodies(request))) return;
  const text = `a request may have ${FIELD_BYTES_MAX} bytes besides the bodies of messages`;
  throw new CallError(Code.PAYLOAD_TOO_LARGE, text);
}

function isMostlyBodies(request: Buffer): boolean {
  const reader = protobuf.Reader.create(request);
  let bodyBytes = 0;
  let messageEnd = 0;
  while (reader.pos < reader.len && reader.pos - bodyBytes <= FIELD_BYTES_MAX) {
    const isInMessage = reader.pos < messageEnd;
    const tag = reader.uint32();
    // All fields of both types have this wire type.
    if ((tag & 7) !== 2) return false;
    const length = reader.uint32();
    if (!isInMessage && tag === MESSAGE_TAG) {
      messageEnd = reader.pos + length;
      continue;
    }
    if (isInMessage && tag === BODY_TAG) bodyBytes += length;
    reader.skip(length);
    if (isInMessage && reader.pos > messageEnd) return false;
  }
  return reader.pos - bodyBytes <= FIELD_BYTES_MAX;
}
