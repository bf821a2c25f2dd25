import test from 'ava';
import type { MessageExt } from '../../src/index.ts';
import { UnrecoverableError } from '../../src/index.ts';
import type { Failure } from '../../src/consumer/failure.ts';
import { turns } from '../signals.ts';
import { OpenCalls, REDELIVERY_MS, serviceOf } from './consume-fixture.ts';
import { Source } from './message-source.ts';

test('a synchronous handler has processed everything before the call returns', (t) => {
  const source = new Source();
  const offsets: number[] = [];
  serviceOf(({ queueOffset }) => offsets.push(queueOffset)).service.deliver(source.delivery(100));
  t.deepEqual(
    offsets,
    Array.from({ length: 100 }, (_, i) => i),
  );
  t.is(source.processQueue.committedOffset, 100);
});

for (const order of ['none', 'queue'] as const) {
  test(`a handler that becomes slow within a pull leaves turns to the event loop; order: ${order}`, async (t) => {
    for (const result of [undefined, Promise.resolve()]) {
      const source = new Source();
      const offsets: number[] = [];
      const { service, clock } = serviceOf(
        ({ queueOffset }) => {
          offsets.push(queueOffset);
          if (queueOffset >= 100) clock.leap(50);
          return result;
        },
        { orderOf: () => order },
      );
      service.deliver(source.delivery(180));
      for (const handled of [128, 160, 180]) {
        await turns(2);
        t.deepEqual(offsets, [...Array(handled).keys()]);
        clock.turn();
      }
      t.is(source.processQueue.committedOffset, 180);
    }
  });
}

test('asynchronous handlers run up to the limit, and the offset waits for the slowest', async (t) => {
  const source = new Source();
  const calls = new OpenCalls();
  const { service, clock } = serviceOf(calls.handle);
  service.deliver(source.delivery(5));
  t.deepEqual([...calls.open.keys()], ['0/0', '0/1', '0/2']);
  await calls.end('0/2');
  t.deepEqual(await calls.end('0/1'), ['0/0', '0/3', '0/4']);
  t.is(source.processQueue.committedOffset, 0);
  await calls.end('0/0');
  t.is(source.processQueue.committedOffset, 3);
  const tooShort = service.idle(1);
  clock.advance(1);
  t.false(await tooShort);
  const idle = service.idle(1000);
  for (const call of [...calls.open.keys()]) await calls.end(call);
  t.true(await idle);
  t.is(source.processQueue.committedOffset, 5);
});

test('a failed message is complete only after it has been sent back', async (t) => {
  const source = new Source();
  const sentBack: number[] = [];
  let release = (): void => undefined;
  const { service } = serviceOf(
    ({ queueOffset }) => {
      if (queueOffset === 1) throw new Error('not this one');
    },
    {
      sendBack: ({ queueOffset }) => {
        sentBack.push(queueOffset);
        return new Promise<void>((resolve) => (release = resolve));
      },
    },
  );
  service.deliver(source.delivery(3));
  t.deepEqual(sentBack, [1]);
  t.is(source.processQueue.committedOffset, 1);
  release();
  t.true(await service.idle(1000));
  t.is(source.processQueue.committedOffset, 3);
});

test('a message that cannot be sent back is passed to the handler again after a delay', async (t) => {
  const source = new Source();
  const tries = new Map<number, number>();
  const { service, clock } = serviceOf(
    ({ queueOffset }) => {
      const times = (tries.get(queueOffset) ?? 0) + 1;
      tries.set(queueOffset, times);
      return times < 3 && queueOffset !== 1 ? 'RECONSUME_LATER' : 'CONSUME_SUCCESS';
    },
    { sendBack: () => Promise.reject(new Error('no broker')) },
  );
  service.deliver(source.delivery(3));
  for (let i = 0; i < 2; i += 1) {
    await turns(2);
    clock.advance(REDELIVERY_MS);
  }
  t.deepEqual([...tries.values()], [3, 1, 3]);
  t.is(source.processQueue.committedOffset, 3);
  service.stop();
  t.is(clock.timerCount, 0);
});

test('what a handler returns or throws decides about its message', async (t) => {
  const outcomes: [name: string, run: () => unknown, expected: Partial<Failure> | null][] = [
    ['nothing', () => undefined, null],
    ['a value', () => ({ rows: 1 }), null],
    ['a promise of a value', () => Promise.resolve(['any']), null],
    ['retryAfter among others', () => ({ retryAfter: 5, status: 429 }), { retryAfterMs: 5 }],
    ['a row with such a column', () => ({ id: 7, retryAfter: null }), null],
    ['a time that has passed', () => ({ retryAfter: -5 }), { retryAfterMs: 0 }],
    ['an endless time', () => ({ retryAfter: Infinity }), { retryAfterMs: 315_360_000_000 }],
    ['30 days', () => ({ retryAfter: 2_592_000_000 }), { retryAfterMs: 2_592_000_000 }],
    ['NaN', () => ({ retryAfter: Number.NaN }), { retryAfterMs: null, final: false }],
    ['no time', () => ({ retryAfter: undefined }), { retryAfterMs: null, final: false }],
    ['a text', () => ({ retryAfter: '500' }), { retryAfterMs: null, final: false }],
    [
      'an unrecoverable error with another name',
      () => Promise.reject(Object.assign(new UnrecoverableError(), { name: 'NoCustomer' })),
      { final: true },
    ],
    ['retryAfter', () => ({ retryAfter: 1500 }), { error: null, retryAfterMs: 1500, final: false }],
    ['a promise of it', async () => ({ retryAfter: 0 }), { retryAfterMs: 0, final: false }],
    ['RECONSUME_LATER', () => 'RECONSUME_LATER', { error: null, retryAfterMs: null, final: false }],
    ['an error', () => Promise.reject(new Error('no database')), { retryAfterMs: null, final: false }],
    [
      'an unrecoverable error',
      () => Promise.reject(new UnrecoverableError('no such order')),
      { final: true },
    ],
  ];
  for (const [name, run, expected] of outcomes) {
    const failures: Failure[] = [];
    const source = new Source();
    const sendBack = async (_message: MessageExt, failure: Failure): Promise<void> =>
      void failures.push(failure);
    const { service } = serviceOf(run, { sendBack });
    service.deliver(source.delivery(1));
    await turns(2);
    t.is(source.processQueue.committedOffset, 1, name);
    t.is(failures.length, expected === null ? 0 : 1, name);
    if (expected !== null) t.like(failures[0], expected, name);
  }
});

test('a failed handler is logged with its stack, message id, keys and attempt', async (t) => {
  const { service, log } = serviceOf(async function chargeCustomer() {
    throw new Error('no database');
  });
  service.deliver(new Source().delivery(1));
  await turns(2);
  t.like(log, [{ level: 'warn', details: { topic: 'Orders', msgId: 'ID0', keys: 'order-0', attempt: 1 } }]);
  t.regex(String(log[0]?.details['error']), /no database\n\s+at .*chargeCustomer/);
});

test('a message of a topic without a listener is sent back, not lost', async (t) => {
  const sentBack: number[] = [];
  const { service } = serviceOf(() => undefined, {
    listenerFor: () => null,
    sendBack: async ({ queueOffset }) => void sentBack.push(queueOffset),
  });
  service.deliver(new Source().delivery(2));
  t.true(await service.idle(1000));
  t.deepEqual(sentBack, [0, 1]);
});

test('messages of a revoked queue are neither processed nor sent back', async (t) => {
  const source = new Source();
  const seen: number[] = [];
  let fail = (): void => undefined;
  let sentBack = 0;
  const { service } = serviceOf(
    ({ queueOffset }) => {
      seen.push(queueOffset);
      return new Promise<void>((_, reject) => (fail = (): void => reject(new Error('too late'))));
    },
    { concurrency: 1, sendBack: async () => void (sentBack += 1) },
  );
  service.deliver(source.delivery(5));
  source.revoked.abort();
  fail();
  t.true(await service.idle(1000));
  t.deepEqual(seen, [0]);
  t.is(sentBack, 0);
});

test('a stopped service calls no handlers, and tells the running one to end', async (t) => {
  const source = new Source();
  const seen: string[] = [];
  let release = (): void => undefined;
  const { service, clock } = serviceOf(
    ({ queueOffset }, { stopping, signal }) => {
      seen.push(`${queueOffset}`);
      stopping.addEventListener('abort', () => seen.push('stopping'));
      signal.addEventListener('abort', () => seen.push('aborted'));
      return new Promise<void>((resolve) => (release = resolve));
    },
    { concurrency: 1 },
  );
  service.deliver(source.delivery(2));
  service.stop();
  t.deepEqual(seen, ['0', 'stopping']);
  release();
  t.true(await service.idle(1000));
  service.deliver(source.delivery(2));
  t.deepEqual(seen, ['0', 'stopping']);
  t.is(source.processQueue.committedOffset, 1);
  t.is(clock.timerCount, 0);
});

test('a revoked queue aborts the signal of its handlers', async (t) => {
  const source = new Source();
  const signals: AbortSignal[] = [];
  const calls = new OpenCalls();
  const { service } = serviceOf((message, context) => {
    signals.push(context.signal);
    return calls.handle(message, context);
  });
  service.deliver(source.delivery(2));
  await calls.end('0/1');
  source.revoked.abort();
  t.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true, false],
    'not of those that have ended',
  );
});

test('there is a warning for a handler that does not end, and again when the time has doubled', async (t) => {
  const calls = new OpenCalls();
  const { service, clock, log } = serviceOf(calls.handle);
  service.deliver(new Source().delivery(1));
  clock.advance(300_000);
  t.deepEqual(
    log.map(({ text, details }) => [text, details['msgId'], details['ms']]),
    [60_000, 120_000, 240_000].map((ms) => ['a message handler is still running', 'ID0', ms]),
  );
  await calls.end('0/0');
  clock.advance(600_000);
  t.is(log.length, 3);
  t.is(clock.timerCount, 0);
});

test('after handlerTimeout the message is sent back, and its place is free', async (t) => {
  const source = new Source();
  const calls = new OpenCalls();
  const reasons: unknown[] = [];
  const failures: Failure[] = [];
  const { service, clock } = serviceOf(
    (message, context) => {
      context.signal.addEventListener('abort', () => reasons.push(context.signal.reason));
      return calls.handle(message, context);
    },
    {
      concurrency: 1,
      handlerTimeout: 100,
      sendBack: async (_message, failure) => void failures.push(failure),
    },
  );
  service.deliver(source.delivery(2));
  clock.advance(99);
  t.deepEqual([...calls.open.keys()], ['0/0']);
  clock.advance(1);
  await turns(2);
  t.deepEqual([...calls.open.keys()], ['0/0', '0/1']);
  t.is(source.processQueue.committedOffset, 1);
  t.is(failures[0]?.error, reasons[0]);
  t.regex(String(reasons[0]), /did not end within 100 ms/);
  await calls.end('0/0');
  t.is(failures.length, 1, 'its result comes too late');
  await calls.end('0/1');
  t.is(source.processQueue.committedOffset, 2);
});

test('handlers have signals of their own, and none of them waits for the queue after its call', (t) => {
  const source = new Source();
  let listeners = 0;
  const { signal } = source;
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (...args: Parameters<typeof add>): void => {
    listeners += 1;
    add(...args);
  };
  signal.removeEventListener = (...args: Parameters<typeof remove>): void => {
    listeners -= 1;
    remove(...args);
  };
  const signals = new Set<AbortSignal>();
  const { service } = serviceOf(({ queueOffset }, context) => {
    signals.add(context.signal).add(context.stopping);
    t.is(listeners, 1);
    if (queueOffset === 1) throw new Error('not now');
  });
  service.deliver(source.delivery(3));
  t.is(signals.size, 6);
  t.is(listeners, 0);
});
