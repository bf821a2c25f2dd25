import { HistoryRecorder, type HistoryRecord, type Operation } from '@ledgermq/checker';

export const NS_PER_MS = 1_000_000;

/** A recorder whose times are those of the run, whenever it is created. `now` returns virtual milliseconds. */
export function recorderOf(
  now: () => number,
  onRecord: (record: HistoryRecord) => void = () => undefined,
): HistoryRecorder {
  let hasOrigin = false;
  const recorder = new HistoryRecorder({ clock: () => (hasOrigin ? now() * NS_PER_MS : 0), onRecord });
  hasOrigin = true;
  return recorder;
}

/** The operation, as if it had got no response. */
export function withUnknownOutcome(operation: Operation): Operation {
  return { ...operation, outcome: 'info', returned: Infinity, returnedAt: Infinity, output: null };
}
