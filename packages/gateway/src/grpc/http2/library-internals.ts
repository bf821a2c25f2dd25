import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Server, ServerInterceptingCallInterface } from '@grpc/grpc-js';

/**
 * Leaves the deadline of a call to its client. The Java SDK gives its Telemetry stream 60 years, which grpc-js cuts to 32 bits of
 * milliseconds, so that it ends the stream at once. It has no public way to stop that timer.
 */
export function cancelDeadline(call: ServerInterceptingCallInterface): void {
  const { deadlineTimer } = call as { readonly deadlineTimer?: NodeJS.Timeout | null };
  clearTimeout(deadlineTimer ?? undefined);
}

/** The HTTP/2 server of the only connection injector. */
export function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { readonly http2Servers: ReadonlyMap<Http2Server, unknown> };
  const [http2] = http2Servers.keys();
  if (http2 === undefined) throw new Error('the gRPC server has no connection injector');
  return http2;
}

/** @param take sees each stream first; grpc-js gets those for which it returns false */
export function divertStreams(
  http2: Http2Server,
  take: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean,
): void {
  const listeners = http2.listeners('stream') as ((...args: Parameters<typeof take>) => void)[];
  http2.removeAllListeners('stream').on('stream', (stream: ServerHttp2Stream, headers) => {
    if (!take(stream, headers)) for (const listener of listeners) listener(stream, headers);
  });
}
