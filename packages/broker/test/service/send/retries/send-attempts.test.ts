import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { encodeHostAddress } from '@ledgermq/protocol';
import { originOf, type ClientOrigin } from '../../../../src/service/send/retries/client-origins.ts';
import {
  SendAttempts,
  type Attempt as Send,
  type AttemptEnd,
} from '../../../../src/service/send/retries/send-attempts.ts';
import { NEVER_STORED } from '../../../../src/machine/retries/senders.ts';

const BODY = Buffer.from('a body of some length');

let port = 0;

function origin(link: number | null = null, host = '10.0.0.1'): ClientOrigin {
  return originOf(encodeHostAddress(host, (port += 1)), link);
}

function send(
  client: ClientOrigin,
  arrivedAt: number,
  bornTimestamp: number,
  { mayBeGivenUp = false, ...change }: Partial<Send> & { mayBeGivenUp?: boolean } = {},
): Send {
  const caller = { arrivedAt, mayBeGivenUp };
  return {
    key: 'K',
    kind: 'new',
    producerGroup: 0,
    body: BODY,
    stamp: 0,
    waitedMs: 0,
    origin: client,
    bornTimestamp,
    caller,
    ...change,
  };
}

/** Begins an attempt that has not been delayed. */
function begin(
  attempts: SendAttempts,
  uniqKey: string,
  body: Buffer,
  client: ClientOrigin,
  arrivedAt: number,
  bornTimestamp: number,
  appliedEnd: number,
): number {
  const attempt = attempts.begin(
    send(client, arrivedAt, bornTimestamp, { key: uniqKey, body, waitedMs: Infinity }),
    appliedEnd,
  );
  if (typeof attempt === 'string') throw new Error(`a final send is ${attempt}`);
  return attempt;
}

interface Attempt {
  readonly at: number;
  /** By the client's clock; default: `at`. */
  readonly born?: number;
  readonly answeredAt?: number;
  readonly how?: AttemptEnd;
  readonly closedAt?: number;
  readonly ended?: boolean;
}

/** The `storedFrom` of a second attempt at `again`, after a first one at log address 500. */
function second(first: Attempt, again: Attempt): number | null {
  const attempts = new SendAttempts(7);
  const client = origin();
  const one = begin(attempts, 'K', BODY, client, first.at, first.born ?? first.at, 500);
  if (first.answeredAt !== undefined) attempts.end(one, first.how ?? 'answered', first.answeredAt, 600);
  if (first.closedAt !== undefined) client.closedAt = first.closedAt;
  client.ended = first.ended ?? false;
  return attempts.storedFrom(begin(attempts, 'K', BODY, origin(), again.at, again.born ?? again.at, 900));
}

test('a send is a retry only if the client may not have received the previous response', (t) => {
  const table: [string, Attempt, Attempt, number | null][] = [
    ['answered in time, connection open', { at: 0, answeredAt: 5 }, { at: 10 }, NEVER_STORED],
    ['answered in time, much later', { at: 0, answeredAt: 5 }, { at: 30_000 }, NEVER_STORED],
    ['not answered, too early to give up', { at: 0 }, { at: 999 }, NEVER_STORED],
    ['not answered, late enough to give up', { at: 0 }, { at: 3_000 }, NEVER_STORED],
    ['answered late', { at: 0, answeredAt: 1_000 }, { at: 5_000 }, NEVER_STORED],
    ['connection closed before the answer', { at: 0, closedAt: 2 }, { at: 3 }, 500],
    [
      'connection ended before the answer',
      { at: 0, answeredAt: 5, closedAt: 2, ended: true },
      { at: 6 },
      500,
    ],
    ['connection ended after', { at: 0, answeredAt: 5, closedAt: 6, ended: true }, { at: 7 }, NEVER_STORED],
    ['connection broke soon after', { at: 0, answeredAt: 5, closedAt: 2_900 }, { at: 2_950 }, 500],
    ['connection broke long after', { at: 0, answeredAt: 5, closedAt: 3_100 }, { at: 3_200 }, NEVER_STORED],
    ['outcome unknown', { at: 0, answeredAt: 5, how: 'unknown' }, { at: 10 }, 500],
    ['certainly not stored', { at: 0, answeredAt: 5, how: 'refused' }, { at: 10 }, null],
    // The process was blocked and reads both attempts in one iteration.
    [
      'held up on its way',
      { at: 5_000, born: 0, answeredAt: 5_002 },
      { at: 5_003, born: 3_000 },
      NEVER_STORED,
    ],
    [
      'overtaken by its retry',
      { at: 3_000, born: 2_000, answeredAt: 3_002 },
      { at: 3_100, born: 500 },
      NEVER_STORED,
    ],
    [
      'overtaken, too early for a retry',
      { at: 50, born: 40, answeredAt: 52 },
      { at: 60, born: 0 },
      NEVER_STORED,
    ],
    ['no client retries for so long', { at: 0, closedAt: 2 }, { at: 60_001 }, NEVER_STORED],
  ];
  for (const [what, first, again, expected] of table) t.is(second(first, again), expected, what);
});

test('a later attempt refers to the message that an earlier one repeated', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const first = begin(attempts, 'K', BODY, client, 0, 0, 500);
  attempts.end(first, 'unknown', 10, 500);
  const retry = begin(attempts, 'K', BODY, client, 20, 20, 700);
  t.is(attempts.storedFrom(retry), 500);
  attempts.end(retry, 'refused', 30, 700);
  const third = begin(attempts, 'K', BODY, client, 40, 40, 800);
  t.is(attempts.storedFrom(third), 500, 'the refused one changes nothing');
  attempts.repeated(third, 450);
  attempts.end(third, 'unknown', 50, 800);
  t.is(attempts.storedFrom(begin(attempts, 'K', BODY, client, 60, 60, 900)), 450);
});

test('a key counts as reused only on its own host', (t) => {
  for (const [host, storedFrom] of [
    ['10.0.0.2', 100],
    ['10.0.0.1', NEVER_STORED],
  ] as const) {
    const attempts = new SendAttempts(7);
    attempts.end(begin(attempts, 'K', BODY, origin(), 0, 0, 100), 'unknown', 1, 200);
    begin(attempts, 'K', Buffer.from('other'), origin(null, host), 600, 600, 200);
    t.is(attempts.storedFrom(begin(attempts, 'K', BODY, origin(), 1_100, 1_100, 400)), storedFrom);
  }
});

test('answered sends are counted up to the first pending one', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const [a, b, c] = [10, 20, 30].map((end) => begin(attempts, `K${end}`, BODY, client, 0, 0, end)) as [
    number,
    number,
    number,
  ];
  attempts.end(b, 'answered', 1, 40);
  t.is(attempts.answeredTo, 10);
  attempts.end(a, 'answered', 2, 50);
  t.is(attempts.answeredTo, 30);
  attempts.end(c, 'unknown', 3, 60);
  t.is(attempts.answeredTo, 60);
  attempts.clear();
  t.is(attempts.answeredTo, 0);
  t.is(attempts.storedFrom(begin(attempts, 'K10', BODY, client, 4, 4, 70)), null, 'a new term');
});

test('the newest attempts are remembered, regardless of their number', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const lost = begin(attempts, 'first', BODY, client, 0, 0, 1);
  const count = 2 ** 18;
  for (let i = 0; i < count; i += 1) begin(attempts, `K${i % 1_000}`, BODY, client, 0, 0, i);
  t.is(attempts.storedFrom(begin(attempts, 'first', BODY, client, 2_000, 2_000, 5)), null, 'forgotten');
  t.is(attempts.storedFrom(begin(attempts, 'K7', BODY, client, 2_000, 2_000, 5)), NEVER_STORED);
  attempts.end(lost, 'answered', 1, 9);
  t.is(attempts.answeredTo, 0, 'the end of a forgotten attempt changes nothing');
});

test('attempts that began before there were many keep their data', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const count = 5_000;
  const begun = Array.from({ length: count }, (_, i) => begin(attempts, `K${i}`, BODY, client, 0, 0, i));
  for (const [i, attempt] of begun.entries()) {
    attempts.end(attempt, 'unknown', 1, count);
    t.is(attempts.answeredTo, i + 1);
  }
  const again = begun.map((_, i) => begin(attempts, `K${i}`, BODY, client, 2, 2, count));
  t.deepEqual(
    again.map((attempt) => attempts.storedFrom(attempt)),
    begun.map((_, i) => i),
  );
});

test('a received message is delayed if another replica has just forwarded the same message', (t) => {
  const table: [string, number | null, number | null, number, boolean][] = [
    ['another way, just now', 7, null, 20, true],
    ['another way, over another replica', 7, 8, 20, true],
    ['the same way: news would have come before', 7, 7, 20, false],
    ['the first one was a client of this replica', null, 7, 20, false],
    ['answered long enough ago', 7, null, 3_100, false],
  ];
  for (const [what, firstLink, link, at, waits] of table) {
    const attempts = new SendAttempts(7);
    const first = attempts.begin(send(origin(firstLink), 0, 0, { kind: 'received' }), 500) as number;
    attempts.end(first, 'answered', 5, 600);
    const second = attempts.begin(send(origin(link), at, at, { kind: 'received' }), 900);
    t.is(second === 'early', waits, what);
  }
});

test('a send is delayed while the same message has no response on another connection of its host', (t) => {
  const client = { ...origin(), link: 7 };
  const stranger = origin(7, '10.0.0.2');
  const table: [string, ClientOrigin, number, boolean][] = [
    ['another connection', origin(7), 0, true],
    ['after the delay', origin(7), 100, false],
    ['the same connection', client, 0, false],
    ['another host', stranger, 0, false],
  ];
  for (const [what, other, heldMs, waits] of table) {
    const attempts = new SendAttempts(7);
    begin(attempts, 'K', BODY, client, 1_000, 600, 500);
    const second = attempts.begin(send(other, 1_001, 610, { waitedMs: heldMs }), 900);
    t.is(second === 'early', waits, what);
  }
  // The end of the first connection arrived during the delay.
  const attempts = new SendAttempts(7);
  attempts.end(begin(attempts, 'K', BODY, client, 1_000, 600, 500), 'answered', 1_005, 700);
  client.closedAt = 1_002;
  t.is(attempts.storedFrom(begin(attempts, 'K', BODY, origin(7), 1_001, 610, 900)), 500);
});

test('the delay grows with the transmission time of the first attempt', (t) => {
  for (const [heldMs, waits] of [
    [0, true],
    [300, true],
    [400, false],
  ] as const) {
    const attempts = new SendAttempts(7);
    // Sent 350 ms apart, received 50 ms apart.
    begin(attempts, 'K', BODY, { ...origin(), link: 7 }, 1_000, 600, 500);
    const second = attempts.begin(send(origin(), 1_050, 950, { waitedMs: heldMs }), 900);
    t.is(second === 'early', waits, `after ${heldMs} ms`);
  }
});

test('a forwarded send is overtaken if the same host sent the message later over another connection', (t) => {
  const client = { ...origin(), link: 7 };
  const stranger = origin(null, '10.0.0.2');
  const table: [string, ClientOrigin, number, boolean, boolean][] = [
    ['sent later', origin(), 140, true, true],
    ['sent in the same millisecond', origin(), 100, true, true],
    ['sent before', origin(), 99, true, false],
    ['over the same connection', client, 140, true, false],
    ['by another host', stranger, 140, true, false],
    ['the client is known to wait still', origin(), 140, false, false],
  ];
  for (const [what, other, born, mayBeGivenUp, overtaken] of table) {
    const attempts = new SendAttempts(7);
    begin(attempts, 'K', BODY, other, 200, born, 500);
    const first = attempts.begin(send(client, 210, 100, { mayBeGivenUp, waitedMs: Infinity }), 900);
    t.is(first === 'overtaken', overtaken, what);
  }
});

test('many messages are distinguished, however often each is repeated', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const messages = 80_000;
  let wrong = 0;
  for (let round = 0; round < 3; round += 1) {
    for (let i = 0; i < messages; i += 1) {
      const attempt = begin(attempts, `K${i}`, BODY, client, round, round, round * messages + i);
      if (attempts.storedFrom(attempt) !== (round === 0 ? null : i)) wrong += 1;
      attempts.end(attempt, 'unknown', round, 0);
    }
  }
  t.is(wrong, 0);
});

test('a client waits for each send until it is answered, forgotten, or a new term starts', (t) => {
  const attempts = new SendAttempts(7);
  const [client, other] = [origin(), origin()];
  const [first, second] = ['A', 'B'].map((key) => begin(attempts, key, BODY, client, 0, 0, 0)) as [
    number,
    number,
  ];
  attempts.end(first, 'answered', 1, 0);
  t.is(client.unanswered, 1);
  attempts.clear();
  t.is(client.unanswered, 0);
  attempts.end(second, 'unknown', 2, 0);
  t.is(client.unanswered, 0);
  begin(attempts, 'C', BODY, client, 3, 3, 0);
  for (let i = 0; i < 2 ** 18; i += 1) begin(attempts, `D${i}`, BODY, other, 4, 4, 0);
  t.deepEqual([client.unanswered, other.unanswered], [0, 2 ** 18]);
});

test('retries are found among keys in any order', async (t) => {
  // As in RocketMQ's clients, the last characters are a time and a counter, but here they do not always increase.
  const key = fc
    .tuple(fc.constantFrom('P1', 'P2', ''), fc.nat(15), fc.nat(15), fc.constantFrom('', 'x', 'ä'))
    .map(
      ([process, time, counter, end]) =>
        `${process}${`${time}`.padStart(8, '0')}${`${counter}`.padStart(4, '0')}${end}`,
    );
  const property = fc.property(
    fc.array(fc.array(key, { maxLength: 40 }), { maxLength: 20 }),
    fc.integer(),
    (terms, seed) => {
      const attempts = new SendAttempts(seed);
      const client = origin();
      let address = 1;
      for (const keys of terms) {
        const first = new Map<string, number>();
        for (const one of keys) {
          const attempt = begin(attempts, one, BODY, client, 0, 0, address);
          t.is(attempts.storedFrom(attempt), first.get(one) ?? null, one);
          if (!first.has(one)) first.set(one, address);
          attempts.end(attempt, 'unknown', 1, 0);
          address += 1;
        }
        attempts.clear();
      }
    },
  );
  await fc.assert(property, { seed: 16_001, numRuns: 2_000 });
});

test('retries are found among many ascending keys', (t) => {
  const attempts = new SendAttempts(7);
  const client = origin();
  const key = (number: number): string =>
    `7F00000100002A9F18B4${number.toString(16).toUpperCase().padStart(12, '0')}`;
  const storedFrom = (number: number, address: number): number | null => {
    const attempt = begin(attempts, key(number), BODY, client, 0, 0, address);
    attempts.end(attempt, 'unknown', 1, 0);
    return attempts.storedFrom(attempt);
  };
  let wrong = 0;
  for (let i = 0; i < 200_000; i += 1) {
    if (storedFrom(i, i) !== null) wrong += 1;
    // Both retries also occur directly after old keys were forgotten.
    if (storedFrom(i, i) !== i) wrong += 1;
    const earlier = Math.max(0, i - 50_000);
    if (storedFrom(earlier, i) !== earlier) wrong += 1;
  }
  t.is(wrong, 0);
});

test('beyond the wanted number the oldest attempt is forgotten, unless it has no response yet', (t) => {
  for (const answered of [true, false]) {
    const attempts = new SendAttempts(7, 1_024);
    const first = begin(attempts, 'first', BODY, origin(), 0, 0, 500);
    if (answered) attempts.end(first, 'unknown', 1, 600);
    for (let i = 0; i < 1_024; i += 1) begin(attempts, `key-${i}`, BODY, origin(), 1, 1, 600);
    const retry = begin(attempts, 'first', BODY, origin(), 3_000, 3_000, 900);
    t.is(attempts.storedFrom(retry), answered ? null : NEVER_STORED);
  }
});

test('a retry that arrives before the end of its first connection waits for it, and other sends do not', (t) => {
  const table = [
    ['a retry', 'new', 1, 800, 0, true],
    ['after the wait', 'new', 1, 800, 100, false],
    ['the response was read long ago', 'new', 1, 3_100, 0, false],
    ['another producer group sends the same object', 'new', 2, 20, 0, false],
    ['a consumer sends it on', 'received', 1, 20, 0, false],
  ] as const;
  for (const [what, kind, group, at, waitedMs, waits] of table) {
    const attempts = new SendAttempts(7);
    const first = attempts.begin(send(origin(), 0, 0, { producerGroup: 1 }), 500);
    attempts.end(first as number, 'answered', 5, 600);
    t.is(
      attempts.begin(send(origin(), at, 0, { waitedMs, kind, producerGroup: group }), 900) === 'early',
      waits,
      what,
    );
  }
});
