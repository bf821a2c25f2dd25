import test from 'ava';
import { checkKeyOrder, collectHistory, HistoryRecorder } from '../src/index.ts';

/** m0 and m1 have one key, and are stored in different broker groups. */
function anomaliesOf(
  calls: readonly (readonly [seq: number, outcome: 'ok' | 'fail'])[],
  { firstSend = 'ok', dead = false }: { readonly firstSend?: 'ok' | 'info'; readonly dead?: boolean } = {},
): string[] {
  const recorder = new HistoryRecorder({ clock: () => 0 });
  for (const seq of [0, 1]) {
    const send = recorder.invoke('send', [null, `m${seq}`, null, { key: 'k', seq }]);
    if (seq === 0 && firstSend === 'info') send.info([]);
    else send.ok([`broker-${seq}/T/0`, `m${seq}`, 0]);
  }
  for (const [seq, outcome] of calls) {
    const message = {
      group: 'g',
      client: 'c',
      queue: `broker-${seq}/T/0`,
      offset: 0,
      id: `m${seq}`,
      key: 'k',
    };
    recorder.invoke('deliver', message)[outcome]([]);
  }
  const letters = { node: 'n1', queue: 'broker-0/%DLQ%g/0', logStart: 0, entries: [[0, 'm0'] as const] };
  return checkKeyOrder({ ...collectHistory(recorder.records), finalLogs: dead ? [letters] : [] }).map(
    ({ type }) => type,
  );
}

test('a key that has moved is in order if its earlier message was consumed, died, or was never acknowledged', (t) => {
  t.deepEqual(
    anomaliesOf([
      [0, 'fail'],
      [0, 'ok'],
      [1, 'ok'],
    ]),
    [],
  );
  t.deepEqual(
    anomaliesOf(
      [
        [0, 'fail'],
        [1, 'ok'],
      ],
      { dead: true },
    ),
    [],
  );
  t.deepEqual(anomaliesOf([[1, 'ok']], { firstSend: 'info' }), []);
});

test('a message in the new queue of a key must not overtake one in the old queue', (t) => {
  t.deepEqual(
    anomaliesOf([
      [1, 'ok'],
      [0, 'ok'],
    ]),
    ['key-overtaken'],
  );
  t.deepEqual(
    anomaliesOf([
      [0, 'fail'],
      [1, 'ok'],
    ]),
    ['key-overtaken'],
  );
  t.deepEqual(anomaliesOf([[1, 'ok']]), ['key-overtaken']);
});
