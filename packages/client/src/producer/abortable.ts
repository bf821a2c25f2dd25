import { MQClientException } from '../errors.ts';
import { abortedBeforeSend, onAbort } from '../network/abort-signal.ts';
import type { Abortable, PendingSend, SendResult } from './pending-send.ts';

/** The result of the send, or an error as soon as its signal is aborted. */
export function orAborted(settled: Promise<SendResult>, abortable: Abortable): Promise<SendResult> {
  const { signal } = abortable;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      reject(abortError(abortable));
      abortable.leaveQueue?.();
    };
    if (signal.aborted) abort();
    // A signal often outlives many sends.
    const stopListening = onAbort(signal, abort);
    void settled.then(resolve, reject).finally(stopListening);
  });
}

/** A send that was written stays in its frame, which is retried as a whole. */
export function isWithdrawn({ abortable }: PendingSend): boolean {
  return abortable?.signal.aborted === true && !abortable.wasWritten;
}

/** Ends the sends that were aborted before they were written, and returns the others. */
export function dropAborted(sends: readonly PendingSend[]): readonly PendingSend[] {
  if (!sends.some(isWithdrawn)) return sends;
  for (const send of sends.filter(isWithdrawn)) {
    const abortable = send.abortable as Abortable;
    abortable.leaveQueue = null;
    send.reject(abortError(abortable));
  }
  return sends.filter((send) => !isWithdrawn(send));
}

function abortError({ signal, wasWritten }: Abortable): MQClientException {
  if (!wasWritten) return abortedBeforeSend(signal);
  const cause: unknown = signal.reason;
  return new MQClientException('ERR_MQ_ABORTED', 'the send was aborted', { outcome: 'unknown', cause });
}
