import test from 'ava';
import { checkHistory, HistoryRecorder } from '../src/index.ts';
import type { Outcome } from '../src/history/operation.ts';

/** Without an outcome it is a mark. */
type Step = readonly [f: string, value?: object, outcome?: Outcome];

const SENT: Step = ['send-delayed', { due: 2_000 }, 'ok'];
const BEGUN: Step = ['transaction', { plan: 'unknown', settle: 'unknown' }, 'info'];
const COMMITTED: Step = ['check-transaction', { answer: 'commit' }];
const KEPT: Step = ['kept', { since: 2_000 }];

/** The steps concern one message, and are a second apart. */
function anomaliesOf(...steps: readonly Step[]): string[] {
  let now = 0;
  const recorder = new HistoryRecorder({ clock: () => now });
  for (const [f, fields, outcome] of steps) {
    const value = { topic: 'T', id: 'm', ...fields };
    if (outcome === undefined) recorder.mark('observer', f, value);
    else recorder.invoke(f, value)[outcome]([]);
    now += 1e9;
  }
  for (const workload of ['delay', 'transactions']) recorder.mark('checker', 'caught-up', { workload });
  const { timers, transactions } = checkHistory(recorder.records, { startedAt: 0 });
  return [...timers.counts.keys(), ...transactions.counts.keys()];
}

test('an observed delayed message is kept once, or still waits', (t) => {
  t.deepEqual(anomaliesOf(SENT), ['lost-timer']);
  t.deepEqual(anomaliesOf(SENT, ['waiting']), []);
  t.deepEqual(anomaliesOf(SENT, KEPT, KEPT), ['duplicate']);
  t.deepEqual(anomaliesOf(SENT, KEPT, ['kept', { mayRepeat: true }]), []);
});

test('only the errors of a clock excuse an early message', (t) => {
  t.deepEqual(anomaliesOf(SENT, ['visible', { aheadMs: 900 }], KEPT), ['early-delivery']);
  t.deepEqual(anomaliesOf(SENT, ['visible', { aheadMs: 900, rate: 1.1 }], KEPT), []);
  t.deepEqual(
    anomaliesOf(['transaction', { plan: 'commit', due: 3_000 }, 'ok'], COMMITTED, ['visible'], KEPT),
    ['early-delivery'],
  );
});

for (const [f, anomaly] of [
  ['recall', 'aborted-read'],
  ['drop', 'outlived-deletion'],
] as const) {
  test(`the outcome of a ${f} says whether a delayed message may or must arrive`, (t) => {
    const steps = (['ok', 'info', 'fail'] as const).map((outcome): Step => [f, {}, outcome]);
    t.deepEqual(
      steps.map((step) => anomaliesOf(SENT, step, KEPT)),
      [[anomaly], [], []],
    );
    t.deepEqual(
      steps.map((step) => anomaliesOf(SENT, step)),
      [[], [], ['lost-timer']],
    );
  });
}

test('a transaction without a plan arrives exactly if a mark commits it', (t) => {
  t.deepEqual(anomaliesOf(BEGUN), []);
  t.deepEqual(anomaliesOf(BEGUN, KEPT), ['aborted-read']);
  t.deepEqual(anomaliesOf(BEGUN, COMMITTED), ['lost-transaction']);
  t.deepEqual(anomaliesOf(BEGUN, ['visible'], COMMITTED, KEPT), ['precommitted-read']);
  t.deepEqual(anomaliesOf(BEGUN, COMMITTED, ['visible'], KEPT, KEPT), ['duplicate']);
});

test('a malformed observation is an error', (t) => {
  t.throws(() => anomaliesOf(SENT, ['kept', { since: 'noon' }]), { code: 'OPERATION_INVALID' });
});
