import { knownEndOf, type Operation } from '../history/operation.ts';
import type { HistoryRecord } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';

/** A fault takes effect within this time after its mark. */
const ONSET_NS = 100 * NS_PER_MS;

/** Whether the master may have written a response to this send in time, on an open connection, that its client never read. */
export type MayBeUnread = (send: Operation) => boolean;

/** That can happen only to a send that is pending at the moment at which its client is cut off. */
export function pendingAtClientCut(marks: readonly HistoryRecord[]): MayBeUnread {
  const cuts = marks.filter(
    ({ f, value }) =>
      f === 'fault-start' && (value as { readonly kind?: unknown } | null)?.kind === 'client-cut',
  );
  return (send) => cuts.some(({ time }) => send.invokedAt <= time + ONSET_NS && knownEndOf(send) >= time);
}
