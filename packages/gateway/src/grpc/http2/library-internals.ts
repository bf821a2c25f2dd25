import type { Http2Stream, ServerOptions } from 'node:http2';
import type { Server, ServerInterceptingCallInterface } from '@grpc/grpc-js';
import type { Clock } from '@ledgermq/platform';

/**
 * Leaves the deadline of a call to its client. The Java SDK gives its Telemetry stream 60 years, which grpc-js cuts to 32 bits of
 * milliseconds, so that it ends the stream at once. It has no public way to stop that timer.
 */
export function cancelDeadline(call: ServerInterceptingCallInterface): void {
  const { deadlineTimer } = call as { readonly deadlineTimer?: NodeJS.Timeout | null };
  clearTimeout(deadlineTimer ?? undefined);
}

/**
 * Lets go of a call whose stream has closed. Node keeps the streams of a connection in a `Map`, which carries closed ones into the old
 * generation (see `PendingTable`), with all that their listeners refer to.
 */
export function detachWhenClosed(call: ServerInterceptingCallInterface): void {
  streamOf(call).on('close', detach);
}

/** Discards the request of a call, and tells its client after the response to send no more of it (RFC 9113, section 8.1). */
export function stopRequest(call: ServerInterceptingCallInterface, clock: Clock): Http2Stream {
  const stream = streamOf(call);
  stream.removeAllListeners('data').resume();
  // Node sends the trailers in the next iteration, and a reset would overtake them.
  stream.once('wantTrailers', () => clock.setTimer(0, () => clock.immediate(() => stream.close())));
  return stream;
}

function detach(this: Http2Stream): void {
  this.removeAllListeners('data').removeAllListeners('end').removeAllListeners('close');
}

function streamOf(call: ServerInterceptingCallInterface): Http2Stream {
  return (call as unknown as { readonly stream: Http2Stream }).stream;
}

/** What a client may send on a connection before it hears from the gateway. */
const WINDOW_BYTES = 1024 * 1024;

/**
 * With the 64 KiB of HTTP/2, some 50 sends arrive per round trip, and the brokers commit them in as small batches. grpc-js has an option
 * for this only in its client.
 */
export function widenWindow(call: ServerInterceptingCallInterface): void {
  const { session } = streamOf(call);
  if (session?.destroyed === false) session.setLocalWindowSize(WINDOW_BYTES);
}

/**
 * Lets a client cancel this many calls at once, and as many again each second. By default Node ends a connection after 1,000, and then
 * allows 33 a second. grpc-js has no option for this. Must be called before the server gets a connection.
 */
export function allowCancellations(server: Server, calls: number): void {
  const { commonServerOptions: options } = server as unknown as {
    readonly commonServerOptions: ServerOptions;
  };
  options.streamResetBurst = calls;
  options.streamResetRate = calls;
}
