import type { Operation } from '../history/operation.ts';
import { brokerOf } from '../history/queue-name.ts';
import { NS_PER_MS } from '../history/time-units.ts';

/** A time in which no write of a stream was acknowledged, in nanoseconds of the history. */
export interface Pause {
  readonly stream: WriteStream;
  readonly from: number;
  readonly to: number;
}

/** The time of a fault. */
export interface FaultTime {
  readonly startedAt: number;
  readonly endedAt: number;
}

/** Writes whose broker group is not recorded, and the streams that they form. */
const OTHER_WRITES: ReadonlyMap<string, string> = new Map([
  ['transaction', 'transactions'],
  ['send-delayed', 'delayed messages'],
  ['send-job', 'jobs'],
  ['commit-offset', 'registers'],
  ['put-topic', 'registers'],
  ['put-group', 'registers'],
]);
/** Placeholder for the group of these writes. */
const ANY_GROUP = 'the cluster';

/** Writes that must make progress on their own: the sends to one broker group, or the writes of another kind. */
export interface WriteStream {
  /** The broker group, or the kind of writes. */
  readonly name: string;
  readonly isGroup: boolean;
  /** When its first write was invoked. */
  readonly startedAt: number;
  /** Times of its acknowledgements, in ascending order. */
  readonly times: readonly number[];
}

/** All streams to which a client tried to write, including those without any acknowledgement. */
export function writeStreamsOf(operations: readonly Operation[]): WriteStream[] {
  const streams = new Map<string, { name: string; isGroup: boolean; startedAt: number; times: number[] }>();
  for (const { f, outcome, input, output, invokedAt, returnedAt } of operations) {
    const isGroup = f === 'send';
    const name = isGroup ? groupOf(outcome === 'ok' ? output : input) : OTHER_WRITES.get(f);
    if (name === undefined) continue;
    const stream = streams.get(name) ?? { name, isGroup, startedAt: invokedAt, times: [] };
    streams.set(name, stream);
    stream.startedAt = Math.min(stream.startedAt, invokedAt);
    if (outcome === 'ok') stream.times.push(returnedAt);
  }
  for (const { times } of streams.values()) times.sort((a, b) => a - b);
  return [...streams.values()];
}

function groupOf(send: unknown): string | undefined {
  return Array.isArray(send) && typeof send[0] === 'string' ? brokerOf(send[0]) : undefined;
}

/** The operations that show whether a cluster accepts writes: sends to a queue, or other writes in a history without any. */
export function writesOf(operations: readonly Operation[]): readonly Operation[] {
  const sends = operations.filter(({ f }) => f === 'send');
  return sends.length > 0 ? sends : operations.filter(({ f }) => OTHER_WRITES.has(f));
}

/** Times of the acknowledged writes to each broker group, in ascending order. */
export function acknowledgementsOf(operations: readonly Operation[]): ReadonlyMap<string, readonly number[]> {
  const groups = new Map<string, number[]>();
  for (const { f, outcome, output, returnedAt } of writesOf(operations)) {
    if (outcome !== 'ok' || (f === 'send' && !Array.isArray(output))) continue;
    const brokerName = f === 'send' ? brokerOf(String((output as readonly unknown[])[0])) : ANY_GROUP;
    const times = groups.get(brokerName);
    if (times === undefined) groups.set(brokerName, [returnedAt]);
    else times.push(returnedAt);
  }
  for (const times of groups.values()) times.sort((a, b) => a - b);
  return groups;
}

/**
 * The times before `until` in which a stream had no acknowledgement for longer than `recoveryMs`. Time during a disruptive fault
 * does not count, and the stream has `recoveryMs` again from its end.
 */
export function unexplainedPauses(
  stream: WriteStream,
  until: number,
  disruptive: readonly FaultTime[],
  recoveryMs: number,
): Pause[] {
  const faults = [...disruptive].sort((a, b) => a.startedAt - b.startedAt);
  const found: Pause[] = [];
  const isLong = (from: number, to: number): boolean => to - from > recoveryMs * NS_PER_MS;
  let previous = stream.startedAt;
  for (const to of [...stream.times.filter((time) => time < until), until]) {
    let from = previous;
    previous = to;
    if (!isLong(from, to)) continue;
    for (const { startedAt, endedAt } of faults) {
      if (startedAt >= to) break;
      if (isLong(from, startedAt)) found.push({ stream, from, to: startedAt });
      from = Math.max(from, endedAt);
    }
    if (isLong(from, to)) found.push({ stream, from, to });
  }
  return found;
}

/** The longest time within a fault in which some group acknowledged nothing, in nanoseconds; null without any sends. */
export function longestPauseDuring(
  acknowledgements: ReadonlyMap<string, readonly number[]>,
  { startedAt, endedAt }: FaultTime,
): number | null {
  let longest: number | null = null;
  for (const times of acknowledgements.values()) {
    let from = startedAt;
    for (const time of [...times.filter((at) => at > startedAt && at < endedAt), endedAt]) {
      longest = Math.max(longest ?? 0, time - from);
      from = time;
    }
  }
  return longest;
}

/** Time until all groups that acknowledge sends after `from` have done so, in nanoseconds; null if there is none. */
export function timeToAcknowledge(
  acknowledgements: ReadonlyMap<string, readonly number[]>,
  from: number,
): number | null {
  let longest: number | null = null;
  for (const times of acknowledgements.values()) {
    const next = times.find((at) => at > from);
    if (next !== undefined) longest = Math.max(longest ?? 0, next - from);
  }
  return longest;
}
