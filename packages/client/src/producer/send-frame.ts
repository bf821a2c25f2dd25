import {
  CommandFlag,
  earlierAttemptsFlag,
  encodeBatch,
  flatText,
  FRAME_PREFIX_BYTES,
  PROTOCOL_VERSION,
  RequestCode,
  SIGNATURE_CHARS,
  SigningKey,
  SystemTopic,
  writeFramePrefix,
  writeText,
  type Credentials,
} from '@ledgermq/protocol';
import { allocateFrame } from './frame-blocks.ts';
import { propertiesJson, type OutgoingMessage } from './outgoing-message.ts';
import { DEFAULT_TOPIC_QUEUE_NUMS } from '../network/route-cache.ts';

/** Fields that depend on the attempt. */
export interface SendAddress {
  readonly producerGroup: string;
  /** Absent or null without credentials. */
  readonly signer?: SendSigner | null;
  readonly queueId: number;
  readonly opaque: number;
  /** No response is expected. */
  readonly oneway: boolean;
  /** The master stores the messages only if it would recognise another copy of them. Default: false. */
  readonly repeated?: boolean;
  /** The master refuses these if they arrive much later. Default: 0. */
  readonly earlierAttempts?: number;
}

const ONEWAY_FLAG = 2;

/** Signs the frames below without building their fields as an object. */
export class SendSigner {
  /** The last members of the ext fields, with room for the signature. */
  readonly fields: string;
  readonly #key: SigningKey;
  /** The values whose names sort before `a`. */
  readonly #firstValues: string;

  constructor({ accessKey, secretKey, securityToken }: Credentials) {
    const fields = {
      AccessKey: accessKey,
      SecurityToken: securityToken,
      Signature: '='.repeat(SIGNATURE_CHARS),
    };
    this.fields = flatText(`,${JSON.stringify(fields).slice(1, -1)}`);
    this.#key = new SigningKey(secretKey);
    this.#firstValues = flatText(accessKey + (securityToken ?? ''));
  }

  /**
   * @param values those of the fields from `a` on
   * @param tail the part of the header that follows `fields`
   */
  sign(frame: Buffer, values: string, tail: string, body: Buffer): void {
    const at = frame.length - body.length - tail.length - '"'.length - SIGNATURE_CHARS;
    const signature = this.#key.sign(this.#firstValues + values, body);
    for (let i = 0; i < SIGNATURE_CHARS; i += 1) frame[at + i] = signature.charCodeAt(i);
  }
}

/** Encodes the frame for messages that are sent together. */
export function encodeSends(
  to: SendAddress,
  sends: readonly { readonly message: OutgoingMessage }[],
): Buffer {
  const first = sends[0];
  if (sends.length === 1 && first !== undefined) return encodeSingle(to, first.message);
  return encodeMany(
    to,
    sends.map(({ message }) => message),
  );
}

/**
 * Encodes a SEND_MESSAGE_V2 frame with one message. The header consists of few and long parts, because most of the time is needed to
 * join them.
 */
export function encodeSingle(to: SendAddress, message: OutgoingMessage): Buffer {
  const { queueId, signer } = to;
  const { sysFlag, flag, body } = message;
  const start = startOf(RequestCode.SEND_MESSAGE_V2, to.producerGroup, message.topic);
  const born = `${message.bornTimestamp}`;
  const tail = tailOf(to);
  const header =
    `${start.text}${queueId}","f":"${sysFlag}","g":"${born}","h":"${flag}","i":` +
    `${propertiesJson(message)},"j":"0","k":"false","m":"false"${signer?.fields ?? ''}${tail}`;
  const frame = frameOf(header, body);
  signer?.sign(
    frame,
    `${start.values}${queueId}${sysFlag}${born}${flag}${message.properties}0falsefalse`,
    tail,
    body,
  );
  return frame;
}

/** Encodes a SEND_BATCH_MESSAGE frame with several messages to one queue. */
function encodeMany(to: SendAddress, messages: readonly OutgoingMessage[]): Buffer {
  const first = messages[0];
  if (first === undefined) throw new RangeError('a send needs at least one message');
  const { queueId, signer } = to;
  const { sysFlag, bornTimestamp } = first;
  const start = startOf(RequestCode.SEND_BATCH_MESSAGE, to.producerGroup, first.topic);
  const body = encodeBatch(messages);
  const tail = tailOf(to);
  const header =
    `${start.text}${queueId}","f":"${sysFlag}","g":"${bornTimestamp}","h":"0","j":"0","k":"false","m":"true"` +
    `${signer?.fields ?? ''}${tail}`;
  const frame = frameOf(header, body);
  signer?.sign(frame, `${start.values}${queueId}${sysFlag}${bornTimestamp}00falsetrue`, tail, body);
  return frame;
}

const TAIL_START = '},"flag":0,"language":"JAVA","opaque":';
const ONEWAY_TAIL_START = flatText(`},"flag":${ONEWAY_FLAG},"language":"JAVA","opaque":`);
const TAIL_END = flatText(`,"serializeTypeCurrentRPC":"JSON","version":${PROTOCOL_VERSION}}`);

/** The header after the last ext field. */
function tailOf({ oneway, repeated = false, earlierAttempts = 0, opaque }: SendAddress): string {
  const flag = (repeated ? CommandFlag.repeated : 0) | earlierAttemptsFlag(earlierAttempts);
  const start = flag === 0 ? TAIL_START : `},"flag":${flag},"language":"JAVA","opaque":`;
  return `${oneway ? ONEWAY_TAIL_START : start}${opaque}${TAIL_END}`;
}

interface HeaderStart {
  readonly code: number;
  readonly producerGroup: string;
  readonly topic: string;
  /** The header up to the queue id. */
  readonly text: string;
  /** The values of its ext fields, joined. */
  readonly values: string;
}

/** Most messages of a process go to a few topics. */
let lastStart: HeaderStart = { code: 0, producerGroup: '', topic: '', text: '', values: '' };

function startOf(code: number, producerGroup: string, topic: string): HeaderStart {
  if (code !== lastStart.code || topic !== lastStart.topic || producerGroup !== lastStart.producerGroup) {
    const text = flatText(
      `{"code":${code},"extFields":{"a":"${producerGroup}","b":"${topic}","c":"${SystemTopic.AUTO_CREATE_KEY}",` +
        `"d":"${DEFAULT_TOPIC_QUEUE_NUMS}","e":"`,
    );
    const values = [producerGroup, topic, SystemTopic.AUTO_CREATE_KEY, DEFAULT_TOPIC_QUEUE_NUMS].join('');
    lastStart = { code, producerGroup, topic, text, values };
  }
  return lastStart;
}

function frameOf(header: string, body: Buffer): Buffer {
  const headerBytes = Buffer.byteLength(header);
  const frame = allocateFrame(FRAME_PREFIX_BYTES + headerBytes + body.length);
  writeFramePrefix(frame, 0, 0, headerBytes, body.length);
  writeText(frame, FRAME_PREFIX_BYTES, header, headerBytes);
  frame.set(body, FRAME_PREFIX_BYTES + headerBytes);
  return frame;
}
