import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';

/**
 * Leaves the deadline of a call to its client. The Java SDK gives its Telemetry stream 60 years, which grpc-js cuts to 32 bits of
 * milliseconds, so that it ends the stream at once. It has no public way to stop that timer.
 */
export function cancelDeadline(call: ServerInterceptingCallInterface): void {
  const { deadlineTimer } = call as { readonly deadlineTimer?: NodeJS.Timeout | null };
  clearTimeout(deadlineTimer ?? undefined);
}
