import test from 'ava';
import { ROUTES } from '../src/api/all-routes.ts';
import { parseExactly, roundingProblem } from '../src/display/exact-integers.ts';
import { readBody, readParameters } from '../src/server/validation.ts';

const NOW = 1_798_135_200_000;
const receipts = ['0.0.1.YnJva2VyLWE'];

function bodyOf(id: string, body: unknown): unknown {
  const [route] = ROUTES.filter((one) => one.id === id);
  if (route === undefined) throw new Error(`there is no route ${id}`);
  return readBody(route.body, body);
}

test('no route takes dryRun in its body, and one without a body takes no field', (t) => {
  for (const { id, body } of ROUTES) {
    t.throws(() => readBody(body, { dryRun: true }), { message: /\?dryRun=true/ }, id);
    if (body !== undefined) continue;
    t.throws(() => readBody(body, { before: NOW }), { message: /field before is unknown/ }, id);
    for (const nothing of [undefined, null, {}]) t.is(readBody(body, nothing), undefined);
  }
});

test('a field that would be ignored, or read as something else, is refused', (t) => {
  for (const [id, body, message] of [
    ['settleMessages', { receipts, error: 'timeout' }, /set action to retry or dead-letter/],
    ['settleMessages', { receipts, ms: 5_000 }, /set action to retry, extend or release/],
    ['settleMessages', { receipts, action: 'dead-letter', ms: 5_000 }, /dead-letter does not take/],
    [
      'discardLetters',
      { letters: { since: NOW / 1_000 } },
      /^The field letters.since must be in milliseconds/,
    ],
    ['discardLetters', { letters: { until: NOW * 1_000 } }, /must be in milliseconds/],
    ['discardLetters', { letters: { exact: true } }, /no reason/],
    ['discardLetters', { letters: { resent: false } }, /only resent letters/],
    ['resendLetters', { letters: { since: NOW, until: NOW - 1 } }, /later than/],
    ['resendLetters', { letters: {}, trustOrigin: 'orders' }, /toTopic/],
    ['sendMessage', { body: 'a', properties: { cut: '\ud83d' } }, /surrogate/],
    ['sendMessage', { body: { id: 7 } }, /must be a string/],
    [
      'sendMessage',
      { body: 'a', keys: [2 ** 62], properties: { id: 2 ** 62 } },
      /keys\[0] must be a string.*id must be/,
    ],
  ] as const)
    t.throws(() => bodyOf(id, body), { code: 'invalid-request', message });
  for (const [id, body] of [
    ['settleMessages', { receipts, action: 'retry', ms: 5_000, error: 'timeout' }],
    ['settleMessages', { receipts, action: 'release', ms: 5_000, error: 'shutdown' }],
    ['discardLetters', { letters: { since: 0, until: NOW, exact: false, resent: true } }],
    ['sendMessage', { body: '😀' }],
  ] as const)
    t.is(bodyOf(id, body), body);
});

test('a value that does not fit is explained in a sentence that names its field', (t) => {
  for (const [id, body, message] of [
    ['createTopic', {}, 'The field topic is missing.'],
    ['createTopic', [], 'The request must be an object.'],
    ['createTopic', { topic: 'a'.repeat(128) }, 'The field topic may have at most 127 characters.'],
    ['createTopic', { topic: 'a', queues: 1.5 }, 'The field queues must be a whole number.'],
    ['createTopic', { topic: 'a', queues: 2_000 }, 'The field queues must be at most 1,024.'],
    ['updateTopic', { priorityLevels: 1 }, 'The field priorityLevels must be at least 2.'],
    ['updateTopic', { priorityLevels: 'two' }, 'The field priorityLevels must be a whole number or null.'],
    ['sendMessage', { body: '' }, 'The field body must not be empty.'],
    ['sendMessage', { body: 'a', keys: ['b', ''] }, 'The field keys[1] must not be empty.'],
    ['sendMessage', { body: 'a', encoding: 'hex' }, 'The field encoding must be one of utf8, base64.'],
    ['discardLetters', { letters: { ids: [] } }, 'The field letters.ids must not be empty.'],
    ['discardLetters', { letters: { since: 'now' } }, 'The field letters.since must be a whole number.'],
  ] as const)
    t.throws(() => bodyOf(id, body), { message });
});

test('no field of any route is explained in the words of its schema', (t) => {
  for (const { id, body } of ROUTES) {
    for (const name of Object.keys(body?.properties ?? {})) {
      for (const value of [-1, 0.5, 2 ** 60, '', ' ', [], [{}], { unheard: 1 }, true, null]) {
        try {
          readBody(body, { [name]: value });
        } catch (error) {
          const { message } = error as Error;
          t.regex(message, /^The (field|request) /, id);
          t.notRegex(
            message,
            /[<>]=|must (match|have|not have)|be (integer|boolean|array|\.)|is not valid/,
            id,
          );
        }
      }
    }
  }
});

test('every query takes its times in milliseconds, and in their order', (t) => {
  const queries = ROUTES.flatMap(({ query }) =>
    query !== undefined && 'since' in query.properties ? query : [],
  );
  t.is(queries.length, 5);
  for (const query of queries) {
    const read = (since: number): unknown =>
      readParameters('query', query, {
        ...('topic' in query.properties && { topic: 't' }),
        ...('key' in query.properties && { key: 'k' }),
        since: String(since),
        until: String(NOW),
      });
    t.notThrows(() => read(NOW));
    t.throws(() => read(NOW / 1_000), { message: /milliseconds/ });
    t.throws(() => read(NOW + 1), { message: /later than/ });
  }
});

test('a condition in JavaScript rounds no integer', (t) => {
  t.deepEqual(parseExactly('[1234567890123456789,-1234567890123456788,7,0.5,1e30]'), [
    1234567890123456789n,
    -1234567890123456788n,
    7,
    0.5,
    1e30,
  ]);
  t.regex(
    roundingProblem("tag === 'a' && body.id === 1234567890123456789") ?? '',
    /write 1234567890123456789n/,
  );
  for (const script of [
    'body.id === 1234567890123456789n',
    "keys[0] === '1234567890123456789'",
    'body.at > 1798135200000000',
  ])
    t.is(roundingProblem(script), null);
});
