import type { ServerHttp2Stream } from 'node:http2';
import { status as GrpcStatus } from '@grpc/grpc-js';
import { CALL_BYTES } from './metered-call.ts';
import { PREFIX_BYTES } from './request-meter.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc+proto' };
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const TRAILERS = { 'grpc-status': String(GrpcStatus.OK) };

/** What the direct calls of one connection share. */
export interface DirectCallPorts {
  readonly requestBytesMax: number;
  /** Called with each change of the memory of a call. `RequestMeter` counts its request while that is incomplete. */
  readonly hold: (bytes: number) => void;
}

/**
 * Serves a call with one request and one response on its HTTP/2 stream, without the objects, timer and metadata of grpc-js; see
 * docs/decisions/0052. The deadline is left to the client. A compressed request does not arrive here: it closes the connection.
 *
 * @param answer never rejects
 */
export function serveDirectly(
  stream: ServerHttp2Stream,
  { requestBytesMax, hold }: DirectCallPorts,
  answer: (request: Buffer) => Promise<Uint8Array>,
): void {
  let chunks: Buffer[] = [];
  let received = 0;
  /** With the prefix; infinite until that has arrived. */
  let expected = Infinity;
  let heldBytes = CALL_BYTES;
  const keep = (bytes: number): void => {
    heldBytes += bytes;
    hold(bytes);
  };
  const refuse = (code: GrpcStatus, text: string): void => {
    chunks = [];
    stream.off('data', onData).off('end', onEnd);
    const status = { 'grpc-status': String(code), 'grpc-message': encodeURI(text) };
    if (isOpen(stream)) stream.respond({ ...HEADERS, ...status }, { endStream: true });
  };
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk);
    received += chunk.length;
    if (received < PREFIX_BYTES) return;
    if (expected === Infinity) expected = PREFIX_BYTES + joined(chunks).readUInt32BE(1);
    if (expected > PREFIX_BYTES + requestBytesMax)
      refuse(GrpcStatus.RESOURCE_EXHAUSTED, `a request may have ${requestBytesMax} bytes`);
    else if (received > expected) refuse(GrpcStatus.UNIMPLEMENTED, 'this call takes only one request');
    else if (received === expected) {
      chunks = [joined(chunks)];
      keep(received);
    }
  };
  const onEnd = (): void => {
    if (received !== expected) refuse(GrpcStatus.UNIMPLEMENTED, 'the call has no complete request');
    else if (isOpen(stream)) void answer(joined(chunks).subarray(PREFIX_BYTES)).then(respond);
  };
  const respond = (response: Uint8Array): void => {
    if (isOpen(stream)) keep(response.length);
    // The memory budget may have closed the connection just now.
    if (!isOpen(stream)) return;
    stream.respond(HEADERS, WITH_TRAILERS);
    stream.end(withPrefix(response));
  };
  stream.on('data', onData).on('end', onEnd).on('wantTrailers', sendTrailers).on('error', ignore);
  stream.on('close', () => {
    hold(-heldBytes);
    // Node's table of streams carries closed ones into the old generation (see `PendingTable`). They must not take the request along.
    stream.removeAllListeners('data').removeAllListeners('end').removeAllListeners('close');
  });
  hold(CALL_BYTES);
}

function isOpen(stream: ServerHttp2Stream): boolean {
  return !stream.destroyed && !stream.closed;
}

function joined(chunks: readonly Buffer[]): Buffer {
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
}

function withPrefix(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, PREFIX_BYTES);
  return bytes;
}

function sendTrailers(this: ServerHttp2Stream): void {
  this.sendTrailers(TRAILERS);
}

/** The stream closes after each error. */
function ignore(): void {}
