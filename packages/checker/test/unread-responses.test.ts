import test from 'ava';
import { checkHistory, type HistoryRecord } from '../src/index.ts';

const QUEUE = 'broker-a/T/0';

/** The duplicates of a send that lasts from second 10 to second 14, with a fault of three seconds from this one on. */
function duplicatesOf(copies: number, kind: string, second: number): string[] {
  const entries = Array.from({ length: copies }, (_, offset) => [offset, 'a']);
  const pull = { queue: QUEUE, from: 0 };
  const records = [
    { time: 10, process: 1, type: 'invoke', f: 'send', value: [QUEUE, 'a', null] },
    { time: 14, process: 1, type: 'ok', f: 'send', value: [QUEUE, 'a', 1] },
    { time: second, process: 'nemesis', type: 'info', f: 'fault-start', value: { kind } },
    { time: second + 3, process: 'nemesis', type: 'info', f: 'fault-end', value: { kind } },
    { time: 20, process: 2, type: 'invoke', f: 'pull', value: pull },
    { time: 21, process: 2, type: 'ok', f: 'pull', value: { ...pull, entries, strong: false } },
  ]
    .sort((a, b) => a.time - b.time)
    .map((record, index) => ({ ...record, index, time: record.time * 1e9 }) as HistoryRecord);
  const types = checkHistory(records).log.anomalies.map(({ type }) => type);
  return types.filter((type) => type.startsWith('duplicate')).sort();
}

test('only one copy of a send that was pending when its client was cut off is an unread response', (t) => {
  t.deepEqual(duplicatesOf(2, 'client-cut', 10.5), ['duplicate-unread-response']);
  t.deepEqual(duplicatesOf(3, 'client-cut', 10.5), ['duplicate', 'duplicate-unread-response']);
  t.deepEqual(duplicatesOf(2, 'client-cut', 9), ['duplicate']);
  t.deepEqual(duplicatesOf(2, 'client-cut', 15), ['duplicate']);
  t.deepEqual(duplicatesOf(2, 'pause-follower', 10.5), ['duplicate']);
});

test('packet loss can hide a response for as long as it lasts', (t) => {
  t.deepEqual(duplicatesOf(2, 'network-loss', 9), ['duplicate-unread-response']);
  t.deepEqual(duplicatesOf(2, 'network-loss', 6), ['duplicate']);
});
