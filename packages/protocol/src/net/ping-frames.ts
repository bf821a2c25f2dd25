import { createResponse, encodeCommand } from '../frame/command.ts';
import { FRAME_PREFIX_BYTES, type Frame } from '../frame/frame.ts';

/*
 * The side that opened a connection sends pings, and the server sends pongs. Both look like a response to no request, which RocketMQ
 * discards before it checks any permission.
 *
 * The body of a ping is the token of its connection, and then those of connections that the sender has abandoned. The body of a pong is a
 * u32: the number of pings up to which the server has started all requests.
 */
const CODE = 32_007;
const TOKEN_CHARS = 32;
export const ABANDONED_PER_PING_MAX = 128;

function encode(body: Buffer): Buffer {
  return encodeCommand({ ...createResponse({ opaque: -1, serializeType: 1 }, CODE, { body }), version: 0 });
}

const HEADER = encode(Buffer.alloc(0)).subarray(FRAME_PREFIX_BYTES);

export function isPingOrPong({ header }: Frame): boolean {
  return header.length === HEADER.length && header.equals(HEADER);
}

export function encodePing(tokens: readonly string[]): Buffer {
  return encode(Buffer.from(tokens.map((token) => token.padStart(TOKEN_CHARS).slice(-TOKEN_CHARS)).join('')));
}

export function decodePing({ body }: Frame): string[] {
  const length = Math.min(Math.floor(body.length / TOKEN_CHARS), 1 + ABANDONED_PER_PING_MAX);
  return Array.from({ length }, (_, i) => body.toString('latin1', i * TOKEN_CHARS, (i + 1) * TOKEN_CHARS));
}

export function encodePong(pings: number): Buffer {
  const body = Buffer.alloc(4);
  body.writeUInt32BE(pings >>> 0);
  return encode(body);
}

export function decodePong({ body }: Frame): number {
  return body.length < 4 ? 0 : body.readUInt32BE(0);
}
