// A `KeyAnswer` travels in the header of its response. With long filters it may not fit there, and is then the body.
import { Buffer } from 'node:buffer';
import {
  HEADER_BYTES_MAX,
  KEY_ANSWER,
  type ExtFields,
  type KeyAnswer,
  type RemotingCommand,
} from '@ledgermq/protocol';

/** Leaves room for the other fields. */
const IN_HEADER_BYTES_MAX = HEADER_BYTES_MAX - 4_096;

export function encodeKeyAnswer(
  brokerName: string,
  answer: KeyAnswer,
): { readonly extFields: ExtFields; readonly body?: Buffer } {
  const fields = KEY_ANSWER.encode(answer);
  const json = JSON.stringify(fields);
  return Buffer.byteLength(json) <= IN_HEADER_BYTES_MAX
    ? { extFields: { brokerName, ...fields } }
    : { extFields: { brokerName }, body: Buffer.from(json) };
}

export function decodeKeyAnswer({ extFields, body }: Pick<RemotingCommand, 'extFields' | 'body'>): KeyAnswer {
  return KEY_ANSWER.decode(body.length === 0 ? extFields : (JSON.parse(body.toString()) as ExtFields));
}
