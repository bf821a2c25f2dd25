import test from 'ava';
import { recorderOf } from '../../src/record/history.ts';
import { RecordedSend } from '../../src/workload/recorded-send.ts';

/** What a history records for one send: queue and outcome of each operation, with the offset if it is known. */
function recorded(act: (send: RecordedSend) => void): unknown[] {
  const history = recorderOf(() => 0);
  act(new RecordedSend(history, 'm1', 's1'));
  const ended = history.records.filter(({ type }) => type !== 'invoke');
  return ended.map(({ type, value }) => [type, ...(value as unknown[])]);
}

const claim = { send: 's1' };

test('all attempts end with the last response, which may name the queue of an earlier one', (t) => {
  const told = recorded((send) => {
    send.attempt('q0');
    send.failed('q0', 'unknown', 'TIMEOUT');
    send.attempt('q1');
    send.stored('q0', 7);
  });
  t.deepEqual(told, [
    ['ok', 'q0', 'm1', 7, claim],
    ['info', 'q1', 'm1', null, claim],
  ]);
});

test('a queue in which one attempt may have been stored stays unknown, even if the next one was rejected', (t) => {
  const told = recorded((send) => {
    send.attempt('q0');
    send.failed('q0', 'unknown', 'CLOSED');
    send.attempt('q1');
    send.failed('q1', 'refused', 'busy');
    send.attempt('q0');
    send.failed('q0', 'refused', 'busy');
    send.gaveUp();
  });
  t.deepEqual(told, [
    ['info', 'q0', 'm1', null, claim],
    ['fail', 'q1', 'm1', null, claim],
  ]);
});

test('a response that names an unused queue is recorded there', (t) => {
  const told = recorded((send) => {
    send.attempt('q0');
    send.stored('q1', 3);
  });
  t.deepEqual(told, [
    ['ok', 'q1', 'm1', 3, claim],
    ['info', 'q0', 'm1', null, claim],
  ]);
});
