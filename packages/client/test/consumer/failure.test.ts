import test from 'ava';
import {
  failureOfError,
  failureOfResult,
  summaryOfFailure,
  textOfFailure,
  withoutThrottle,
} from '../../src/consumer/failure.ts';

test('the log names the causes of a failure, but not without end', (t) => {
  const refused = new Error('connect ECONNREFUSED 127.0.0.1:5432');
  const text = textOfFailure(failureOfError(new TypeError('fetch failed', { cause: refused })));
  t.regex(text, /^TypeError: fetch failed\n {4}at [^]*\ncaused by: Error: connect ECONNREFUSED/);

  const circular = new Error('first');
  circular.cause = new Error('second', { cause: circular });
  t.is(textOfFailure(failureOfError(circular)).split('caused by').length, 4);
});

test('a result that shows unfinished work is a failed attempt that says why', (t) => {
  const cases: [result: unknown, why: RegExp][] = [
    [new RangeError('no stock'), /throw it instead; caused by RangeError: no stock/],
    [
      (function* () {
        yield 1;
      })(),
      /generator/,
    ],
    [
      (async function* () {
        yield 1;
      })(),
      /generator/,
    ],
    [[1].values().map(String), /lazy iterator/],
    [[undefined, Promise.resolve()], /Promise\.all/],
    [{ retryAfterMs: 5 }, /\{ retryAfterMs \}; return \{ retryAfter \}/],
    [{ retry_after: 5 }, /return \{ retryAfter \}/],
    [{ retry: true }, /return \{ retryAfter \}/],
    [{ retryAfter: '2s' }, /number of ms/],
    [async () => 1, /async function/],
  ];
  for (const [result, why] of cases) {
    const failure = failureOfResult(result);
    t.like(failure, { final: false, retryAfterMs: null });
    t.regex((failure && summaryOfFailure(failure)) ?? '', why);
  }
});

test('rows, lists of results and other objects mean success', (t) => {
  const results: unknown[] = [
    { id: 7, retryAfterMs: 5 },
    { retryAfterMs: null },
    { name: 'Error', message: 'a row of a log', stack: '' },
    { retries: 2 },
    { retry: false },
    () => 'unsubscribes',
    [{ id: 7 }, null],
    [{ status: 'rejected', reason: new Error('handled') }],
    [],
    {},
    new Map([[1, Promise.resolve()]]),
    Buffer.alloc(8),
  ];
  for (const result of results) t.is(failureOfResult(result), null);
});

test('throttleFor gives a pause from 1 ms to an hour, and a second without a usable time', (t) => {
  const pauses = [0.2, 1_500, Infinity, 0, -5, Number.NaN].map((throttleFor) =>
    failureOfResult({ throttleFor, retryAfter: undefined }),
  );
  t.true(pauses.every((failure) => failure?.throttles === true));
  t.deepEqual(
    pauses.map((failure) => failure?.retryAfterMs),
    [1, 1_500, 3_600_000, 1_000, 1_000, 1_000],
  );
  t.deepEqual(failureOfResult({ throttleFor: undefined, retryAfter: 5 }), failureOfResult({ retryAfter: 5 }));
  t.is(failureOfResult({ id: 7, throttleFor: null }), null);
});

test('a throttle that is misspelt, ambiguous or from a consumer that pulls is a failed attempt that says why', (t) => {
  const cases: [result: unknown, why: RegExp][] = [
    [{ throttleFor: undefined }, /without a time/],
    [{ throttleFor: '30' }, /as text/],
    [{ throttleFor: 5, retryAfter: 5 }, /both/],
    [{ throttleForMs: 5 }, /return \{ throttleFor \}/],
    [{ throttleFor: 5 }, /needs a Worker/],
  ];
  for (const [result, why] of cases) {
    const failure = withoutThrottle(failureOfResult(result)!);
    t.is(failure.throttles, undefined);
    t.regex(summaryOfFailure(failure) ?? '', why);
  }
});
