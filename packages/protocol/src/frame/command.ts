import { Buffer } from 'node:buffer';
import type { CommandHeader } from './command-header.ts';
import { binaryHeaderSize, decodeBinaryHeader, writeBinaryHeader } from './command-binary.ts';
import { decodeJsonHeader, encodeJsonHeader } from './command-json.ts';
import { FRAME_PREFIX_BYTES, writeFramePrefix } from './frame.ts';
import type { Frame, SerializeType } from './frame.ts';
import { writeText } from './text.ts';

/** One request or response. A decoded body is a view on the frame. */
export interface RemotingCommand extends CommandHeader {
  readonly body: Buffer;
  readonly serializeType: SerializeType;
}

/** The release whose behaviour this implementation follows: 5.3.3. */
export const PROTOCOL_VERSION = 479;

/**
 * `repeated` is LedgerMQ's own: a node or gateway sends the request again because it lost the response, so it may have been
 * executed already. A long poll for leases also has it if it was held back.
 */
export const CommandFlag = { response: 1, oneway: 2, repeated: 256 } as const;

const NO_BODY: Buffer = Buffer.alloc(0);

/** Creates a request in JSON form. `opaque` is usually assigned by the connection that sends the request. */
export function createRequest(
  code: number,
  extFields: Readonly<Record<string, string>>,
  body: Buffer = NO_BODY,
  opaque = 0,
): RemotingCommand {
  return {
    code,
    language: 'JAVA',
    version: PROTOCOL_VERSION,
    opaque,
    flag: 0,
    remark: null,
    extFields,
    body,
    serializeType: 0,
  };
}

/** The same request with the one-way bit, which tells the peer not to respond. */
export function asOneway(request: RemotingCommand): RemotingCommand {
  return { ...request, flag: request.flag | CommandFlag.oneway };
}

/** The same request without the one-way bit, for callers that need to know the outcome. */
export function asAnswered(request: RemotingCommand): RemotingCommand {
  return { ...request, flag: request.flag & ~CommandFlag.oneway };
}

export interface ResponseParts {
  readonly extFields?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  readonly remark?: string | null;
}

/** A response uses the serialization of its request, because some clients support only their own. */
export function createResponse(
  request: { readonly opaque: number; readonly serializeType: SerializeType },
  code: number,
  parts: ResponseParts = {},
): RemotingCommand {
  return {
    code,
    language: 'JAVA',
    version: PROTOCOL_VERSION,
    opaque: request.opaque,
    flag: CommandFlag.response,
    remark: parts.remark ?? null,
    extFields: parts.extFields ?? {},
    body: parts.body ?? NO_BODY,
    serializeType: request.serializeType,
  };
}

export function isResponse(command: { readonly flag: number }): boolean {
  return (command.flag & CommandFlag.response) !== 0;
}

export function isRepeated(command: { readonly flag: number }): boolean {
  return (command.flag & CommandFlag.repeated) !== 0;
}

export function isOneway(command: { readonly flag: number }): boolean {
  return (command.flag & CommandFlag.oneway) !== 0;
}

/**
 * Decodes a frame. The strings are copies; the body is a view on the frame.
 *
 * Throws HEADER_UNREADABLE; the connection must then be closed.
 */
export function decodeCommand(frame: Frame): RemotingCommand {
  const header =
    frame.serializeType === 0 ? decodeJsonHeader(frame.header) : decodeBinaryHeader(frame.header);
  return {
    code: header.code,
    language: header.language,
    version: header.version,
    opaque: header.opaque,
    flag: header.flag,
    remark: header.remark,
    extFields: header.extFields,
    body: frame.body,
    serializeType: frame.serializeType,
  };
}

/**
 * Encodes a command as one frame in a buffer of its exact size.
 *
 * Throws COMMAND_UNENCODABLE if a number is out of range or the header is too long.
 */
export function encodeCommand(command: RemotingCommand): Buffer {
  const { body } = command;
  return encodeCommandAround(command, body.length, (frame, at) => frame.set(body, at));
}

/** The frame of a command up to its body, which the caller sends after it. The command's own body is ignored. */
export function encodeCommandHead(command: RemotingCommand, bodyBytes: number): Buffer {
  const head = encodeCommandAround(command, 0, () => undefined);
  writeFramePrefix(head, 0, command.serializeType, head.length - FRAME_PREFIX_BYTES, bodyBytes);
  return head;
}

/**
 * Encodes the frame of a command, except for `bodyBytes` bytes of body, which the caller writes at offset `at`. Avoids
 * copying a large body. The command's own body is ignored.
 */
export function encodeCommandAround(
  command: RemotingCommand,
  bodyBytes: number,
  writeBody: (frame: Buffer, at: number) => void,
): Buffer {
  if (command.serializeType === 1) {
    const headerBytes = binaryHeaderSize(command);
    const frame = Buffer.allocUnsafe(FRAME_PREFIX_BYTES + headerBytes + bodyBytes);
    writeFramePrefix(frame, 0, 1, headerBytes, bodyBytes);
    writeBinaryHeader(frame, FRAME_PREFIX_BYTES, command);
    writeBody(frame, FRAME_PREFIX_BYTES + headerBytes);
    return frame;
  }
  const header = encodeJsonHeader(command);
  const headerBytes = Buffer.byteLength(header);
  const frame = Buffer.allocUnsafe(FRAME_PREFIX_BYTES + headerBytes + bodyBytes);
  writeFramePrefix(frame, 0, 0, headerBytes, bodyBytes);
  writeText(frame, FRAME_PREFIX_BYTES, header, headerBytes);
  writeBody(frame, FRAME_PREFIX_BYTES + headerBytes);
  return frame;
}
