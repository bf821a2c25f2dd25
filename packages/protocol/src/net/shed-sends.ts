import { createResponse, encodeCommand, isOneway, isResponse } from '../frame/command.ts';
import type { Frame } from '../frame/frame.ts';
import { RequestCode } from '../frame/request-code.ts';
import { ResponseCode } from '../frame/response-code.ts';
import { peekRequest } from '../headers/hot-header.ts';

const SENDS: ReadonlySet<number> = new Set([
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
]);

/** Dropping a smaller send unread would save hardly more than its response takes. */
export const LARGE_SEND_BYTES: number = 16 * 1024;

/**
 * Whether a server has no room for a send with this header.
 *
 * @param unreadBytes see `TurnFlush.unreadBytes`
 */
export type OverloadCheck = (head: Frame, unreadBytes: number) => boolean;

const REMARK = '[OVERLOAD]system busy, there is no room for this message now';

export function isSendCode(code: number): boolean {
  return SENDS.has(code);
}

export function isSend(frame: Frame): boolean {
  const head = peekRequest(frame);
  return head !== null && SENDS.has(head.code) && !isResponse(head);
}

export function isOnewaySend(frame: Frame): boolean {
  const head = peekRequest(frame);
  return head !== null && SENDS.has(head.code) && isOneway(head) && !isResponse(head);
}

/**
 * The response for a send that a server drops unread. Null for other frames, and for one-way sends, whose
 * clients learn of a loss only if the connection closes.
 *
 * @param advice a further sentence of the remark
 */
export function busyResponseTo(frame: Frame, advice?: string): Buffer | null {
  const head = peekRequest(frame);
  if (head === null || !SENDS.has(head.code) || isOneway(head) || isResponse(head)) return null;
  const request = { opaque: head.opaque, serializeType: frame.serializeType };
  const remark = advice === undefined ? REMARK : `${REMARK}. ${advice}`;
  return encodeCommand(createResponse(request, ResponseCode.SYSTEM_BUSY, { remark }));
}
