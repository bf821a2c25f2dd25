import test from 'ava';
import {
  checkConsumeOrder,
  HistoryRecorder,
  pairOperations,
  type FinalLog,
  type OpenOperation,
} from '../src/index.ts';
import type { OrderCheckOptions } from '../src/order/check-order.ts';

/** Calls of the listeners of one group, for one queue. */
class Calls {
  #now = 0;
  readonly #recorder: HistoryRecorder = new HistoryRecorder({ clock: () => (this.#now += 1) });

  begin(client: string, first: number, last = first): OpenOperation {
    return this.#recorder.invoke('consume', { group: 'g', queue: 'q', client, first, last });
  }

  done(client: string, first: number, last = first): this {
    this.begin(client, first, last).ok(null);
    return this;
  }

  failed(client: string, first: number, last = first): this {
    this.begin(client, first, last).fail(['suspended']);
    return this;
  }

  anomalies(options: OrderCheckOptions = {}, logStart = 0): string[] {
    const log: FinalLog = { node: 'n1', queue: 'q', logStart, entries: [] };
    const { queues } = checkConsumeOrder(pairOperations(this.#recorder.records), [log], options);
    return queues.flatMap((queue) => queue.anomalies.map(({ type }) => type));
  }
}

test('messages in order, retries in place and repetitions after a change of owner are correct', (t) => {
  const calls = new Calls().done('a', 5).failed('a', 6).failed('a', 6).done('a', 6, 8);
  t.deepEqual(calls.done('b', 7).done('b', 8).done('b', 9).anomalies(), []);
});

test('a message that was not finished must not be skipped', (t) => {
  t.deepEqual(new Calls().done('a', 5).done('a', 7).anomalies(), ['consumed-past']);
  t.deepEqual(new Calls().failed('a', 5).done('a', 6).anomalies(), ['consumed-past']);
  t.deepEqual(new Calls().failed('a', 5).done('b', 6).anomalies(), ['consumed-past']);
  t.deepEqual(new Calls().done('a', 5).done('a', 6).done('a', 5).done('a', 7).anomalies(), ['consumed-past']);
});

test('after a repetition, the next owner may begin where a late commit has put it, but no further', (t) => {
  const repeated = (): Calls => new Calls().done('a', 5, 8).failed('a', 6);
  t.deepEqual(repeated().done('b', 9).anomalies(), []);
  t.deepEqual(repeated().done('b', 10).anomalies(), ['consumed-past']);
  t.deepEqual(new Calls().failed('a', 10).done('b', 0, 1).done('c', 10).anomalies(), ['consumed-past']);
  t.deepEqual(new Calls().done('a', 10).failed('b', 3).done('c', 4).anomalies(), ['consumed-past']);
});

test('deleted messages and those that were given up can be skipped', (t) => {
  t.deepEqual(new Calls().done('a', 5).done('a', 9).anomalies({}, 9), []);
  t.deepEqual(new Calls().done('a', 5).done('a', 9).anomalies({}, 8), ['consumed-past']);
  const calls = new Calls().failed('a', 5).failed('a', 5).done('a', 6);
  t.deepEqual(calls.anomalies({ attemptsMax: 2 }), []);
  t.deepEqual(calls.anomalies({ attemptsMax: 3 }), ['consumed-past']);
});

test('two calls at once are found, whoever makes them', (t) => {
  for (const other of ['a', 'b']) {
    const calls = new Calls();
    const first = calls.begin('a', 5);
    calls.begin(other, 5).ok(null);
    first.ok(null);
    t.deepEqual(calls.done('a', 6).anomalies(), ['consumed-at-once']);
  }
});

test('a call without a known end may still be running', (t) => {
  const calls = new Calls();
  calls.begin('a', 5).info(['unknown']);
  t.deepEqual(calls.done('b', 5).done('b', 6).anomalies(), ['consumed-at-once', 'consumed-at-once']);
});

test('the value of a call is checked', (t) => {
  const recorder = new HistoryRecorder({ clock: () => 0 });
  recorder.invoke('consume', { group: 'g', queue: 'q', client: 'a', first: 2, last: 1 });
  t.throws(() => checkConsumeOrder(pairOperations(recorder.records)), { code: 'OPERATION_INVALID' });
});
