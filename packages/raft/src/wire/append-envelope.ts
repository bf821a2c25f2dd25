// The fast path for the envelopes that every entry needs: one append, or one acceptance. The bytes are those of the generated codec,
// which looks at each of the 32 fields of a message, and converts the three names every time.
import { ledgermq } from '#generated/raft.js';
import type { Message } from './message.ts';

const { PeerEnvelope, PeerMessageType } = ledgermq.raft;

type Proto = ledgermq.raft.PeerMessage.$Properties;

export interface EnvelopeAddress {
  readonly group: string;
  readonly from: string;
  readonly to: string;
}

export interface Envelope extends EnvelopeAddress {
  readonly messages: readonly Proto[];
  readonly note: Uint8Array;
}

/** The keys of fields in raft.proto: their number and their wire type. */
const Key = {
  group: (1 << 3) | 2,
  from: (2 << 3) | 2,
  to: (3 << 3) | 2,
  messages: (4 << 3) | 2,
  type: 1 << 3,
  term: 2 << 3,
  prevIndex: 6 << 3,
  prevTerm: 7 << 3,
  commit: 8 << 3,
  entryBytes: 9 << 3,
  index: 10 << 3,
} as const;

/** A varint continues after a byte with this bit. Text without it is ASCII. */
const HIGH_BIT = 0x80;
/** Seven bytes of a varint hold 49 bits, which a number represents exactly. */
const VARINT_SCALE_MAX = 2 ** 42;
/** Keys and lengths of three names and a message, and six fields with safe integers. */
const FIXED_BYTES_MAX = 8 + 6 * 9;
/** The broker groups that two nodes usually share. The envelopes of further ones may take the general path. */
const ADDRESSES_MAX = 16;
const NO_NOTE = new Uint8Array(0);

/** `prefixBytes` for the caller to fill, and the envelope; null if the message needs the generated encoder. */
export function encodeAppendEnvelope(
  { group, from, to }: EnvelopeAddress,
  message: Message,
  entryBytes: number,
  prefixBytes: number,
): Buffer | null {
  const isAppend = message.type === 'append-request' && message.prevHash === undefined;
  const isAcceptance = message.type === 'append-accepted' && message.repairing !== true;
  if (!isAppend && !isAcceptance) return null;
  if (message.note !== undefined || message.promotedTerm !== undefined) return null;
  if (!isShortAscii(group) || !isShortAscii(from) || !isShortAscii(to)) return null;
  const target = Buffer.allocUnsafe(prefixBytes + group.length + from.length + to.length + FIXED_BYTES_MAX);
  let at = putName(target, prefixBytes, Key.group, group);
  at = putName(target, at, Key.from, from);
  at = putName(target, at, Key.to, to);
  target[at] = Key.messages;
  const start = at + 2;
  const type = isAppend ? PeerMessageType.APPEND_REQUEST : PeerMessageType.APPEND_ACCEPTED;
  at = putNumber(target, start, Key.type, type);
  at = putNumber(target, at, Key.term, message.term);
  if (message.type === 'append-request') {
    at = putNumber(target, at, Key.prevIndex, message.prevIndex);
    at = putNumber(target, at, Key.prevTerm, message.prevTerm);
    at = putNumber(target, at, Key.commit, message.commit);
    at = putNumber(target, at, Key.entryBytes, entryBytes);
  } else {
    at = putNumber(target, at, Key.index, message.index);
  }
  target[start - 1] = at - start;
  return target.subarray(0, at);
}

function isShortAscii(name: string): boolean {
  let bits = name.length;
  for (let i = 0; i < name.length; i++) bits |= name.charCodeAt(i);
  return name.length > 0 && bits < HIGH_BIT;
}

function putName(target: Buffer, at: number, key: number, name: string): number {
  target[at] = key;
  target[at + 1] = name.length;
  for (let i = 0; i < name.length; i++) target[at + 2 + i] = name.charCodeAt(i);
  return at + 2 + name.length;
}

/** Protobuf leaves out a zero. */
function putNumber(target: Buffer, from: number, key: number, value: number): number {
  if (value === 0) return from;
  let at = from;
  let rest = value;
  target[at++] = key;
  for (; rest >= HIGH_BIT; rest = Math.floor(rest / HIGH_BIT)) target[at++] = (rest & 0x7f) | HIGH_BIT;
  target[at++] = rest;
  return at;
}

/** Decodes the envelopes of one connection. It recognises the names of earlier ones. */
export class EnvelopeDecoder {
  #addresses: EnvelopeAddress[] = [];

  /** Throws what the generated decoder throws. */
  decode(frame: Buffer, start: number, end: number): Envelope {
    for (const { group, from, to } of this.#addresses) {
      let at = afterName(frame, start, Key.group, group);
      if (at > 0) at = afterName(frame, at, Key.from, from);
      if (at > 0) at = afterName(frame, at, Key.to, to);
      if (at === 0) continue;
      const message = onlyMessage(frame, at, end);
      if (message === null) return PeerEnvelope.decode(frame.subarray(start, end));
      return { group, from, to, messages: [message], note: NO_NOTE };
    }
    const envelope = PeerEnvelope.decode(frame.subarray(start, end));
    const { group, from, to } = envelope;
    if ([group, from, to].every(isShortAscii))
      this.#addresses = [{ group, from, to }, ...this.#addresses.slice(0, ADDRESSES_MAX - 1)];
    return envelope;
  }
}

/** The end of the field at `at` if it has this name, otherwise 0. */
function afterName(frame: Buffer, at: number, key: number, name: string): number {
  if (frame[at] !== key || frame[at + 1] !== name.length) return 0;
  // The names of broker groups usually differ at their end.
  for (let i = name.length - 1; i >= 0; i--) if (frame[at + 2 + i] !== name.charCodeAt(i)) return 0;
  return at + 2 + name.length;
}

/** Null unless the rest of the envelope is one message that has only fields of `Key`. */
function onlyMessage(frame: Buffer, start: number, end: number): Proto | null {
  const bytes = end - start - 2;
  if (frame[start] !== Key.messages || frame[start + 1] !== bytes || bytes >= HIGH_BIT) return null;
  const proto = { type: 0, term: 0, prevIndex: 0, prevTerm: 0, commit: 0, entryBytes: 0, index: 0 };
  for (let at = start + 2; at < end;) {
    const key = frame[at++];
    let value = 0;
    for (let scale = 1, byte = HIGH_BIT; byte >= HIGH_BIT; scale *= HIGH_BIT) {
      if (at === end || scale > VARINT_SCALE_MAX) return null;
      byte = frame[at++]!;
      value += (byte & 0x7f) * scale;
    }
    if (key === Key.type) proto.type = value | 0;
    else if (key === Key.term) proto.term = value;
    else if (key === Key.prevIndex) proto.prevIndex = value;
    else if (key === Key.prevTerm) proto.prevTerm = value;
    else if (key === Key.commit) proto.commit = value;
    else if (key === Key.entryBytes) proto.entryBytes = value >>> 0;
    else if (key === Key.index) proto.index = value;
    else return null;
  }
  return proto;
}
