import { knownEndOf, type Operation } from '../history/operation.ts';
import type { HistoryRecord } from '../history/record.ts';
import { NS_PER_MS } from '../history/time-units.ts';

/** A fault takes effect within this time after its mark. */
const ONSET_NS = 100 * NS_PER_MS;

/** Whether the master may have written a response to this send in time, on an open connection, that its client never read. */
export type MayBeUnread = (send: Operation) => boolean;

/** That can happen only to a send that is pending at the moment at which its client is cut off, or while its network loses packets. */
export function pendingAtPacketLoss(marks: readonly HistoryRecord[]): MayBeUnread {
  const spans = marks.flatMap((start) => {
    const { kind, fault } = start.f === 'fault-start' ? faultOf(start) : {};
    if (kind !== 'client-cut' && kind !== 'network-loss') return [];
    const end =
      kind === 'client-cut'
        ? start
        : marks.find((mark) => mark.f === 'fault-end' && faultOf(mark).fault === fault);
    return { from: start.time, to: (end ?? start).time + ONSET_NS };
  });
  return (send) => spans.some(({ from, to }) => send.invokedAt <= to && knownEndOf(send) >= from);
}

function faultOf({ value }: HistoryRecord): { readonly kind?: unknown; readonly fault?: unknown } {
  return typeof value === 'object' && value !== null ? value : {};
}
