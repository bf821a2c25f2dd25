import { ManualClock } from '@ledgermq/harness';
import test from 'ava';
import { orAborted } from '../../src/producer/abortable.ts';
import { ModelGroup, ModelProducer } from './window-model.ts';

function scene(settings: Partial<ModelGroup>) {
  const clock = new ManualClock();
  const group = Object.assign(new ModelGroup(clock), settings);
  const other = new ModelGroup(clock, 'b');
  const producer = new ModelProducer(clock, [group, other]);
  /** Messages per second. */
  const rateOver = (ms: number): number => {
    group.reset();
    clock.advance(ms);
    return (1_000 * group.stored.length) / ms;
  };
  return { clock, group, other, producer, rateOver };
}

/** A group that stores 50 messages per second, and a producer that has measured that. */
function overloaded() {
  const made = scene({ msPerMessage: 20 });
  made.producer.keep(150, made.group);
  made.clock.advance(8_000);
  made.group.reset();
  return made;
}

for (const producers of [1, 10]) {
  test(`${producers} producers keep an overloaded group busy with a short queue`, (t) => {
    const { clock, group, rateOver } = scene({ msPerMessage: 10 });
    for (let i = 0; i < producers; i += 1) {
      const producer = new ModelProducer(clock, [group]);
      producer.send(group, () => producer.keep(600 / producers, group));
    }
    clock.advance(15_000);
    t.true(rateOver(40_000) > 95);
    t.true(group.slowestMs < (producers === 1 ? 1_300 : 3_000), String(group.slowestMs));
  });
}

for (const cause of ['syncMs', 'linkMs'] as const) {
  for (const ms of [400, 700, 1_500]) {
    for (const since of ['the start', 'later']) {
      test(`${cause} of ${ms} from ${since} is no overload`, (t) => {
        const { clock, group, producer, rateOver } = scene({ syncMs: 20 });
        producer.keep(200, group);
        if (since === 'later') clock.advance(100);
        group[cause] = ms;
        const unlimited = 200_000 / (2 * group.syncMs + group.linkMs);
        const share = rateOver(60_000) / unlimited;
        t.true(share > (since === 'later' ? 0.8 : 0.95), String(share));
        t.deepEqual(producer.errors, []);
      });
    }
  }
}

test('the full rate returns at once after a failover', (t) => {
  const { clock, group, producer, rateOver } = scene({ syncMs: 20 });
  producer.keep(200, group);
  const before = rateOver(400);
  group.syncMs = 8_000;
  clock.advance(50);
  group.syncMs = 20;
  clock.advance(8_100);
  t.true(rateOver(400) > 0.9 * before);
});

test('a slow group delays neither the sends to another one nor those that may go there', (t) => {
  const { clock, group, other, producer } = overloaded();
  for (let i = 0; i < 500; i += 1) producer.send(other);
  producer.send(group, undefined, false);
  clock.advance(10);
  t.is(other.stored.length, 501);
});

test('waiting frames keep their order, and are joined', (t) => {
  const { clock, group, producer } = overloaded();
  const sends = Array.from({ length: 50 }, () => producer.send(group));
  clock.advance(6_000);
  t.deepEqual(
    group.stored.map((send) => sends.indexOf(send)).filter((i) => i >= 0),
    [...sends.keys()],
  );
  t.true(group.frames < group.stored.length / 2);
});

for (const source of ['default', 'retryDeadline', 'timeout'] as const) {
  test(`an import that is too long for its ${source} fails as not stored, and names the remedy`, (t) => {
    const { clock, group, producer } = overloaded();
    const startedAt = clock.monotonic();
    let lastMs = 0;
    producer.source = source;
    for (let i = 0; i < 600; i += 1) producer.send(group, () => (lastMs = clock.monotonic() - startedAt));
    clock.advance(13_000);
    t.is(lastMs > 10_000, source === 'default', 'only a default send gets more time');
    t.like(producer.errors[0], { code: 'ERR_MQ_TOO_MANY', outcome: 'unavailable' });
    t.regex(
      producer.errors[0]?.message ?? '',
      source === 'timeout' ? /raise timeout/ : /raise retryDeadline/,
    );
  });
}

test('a default send behind sends that are stuck fails after 10 s, although another group works', (t) => {
  const { clock, group, other, producer } = overloaded();
  group.syncMs = 60_000;
  other.syncMs = 100;
  producer.keep(1, other);
  clock.advance(2_000);
  let hasEnded = false;
  producer.send(group, () => (hasEnded = true));
  clock.advance(9_999);
  t.false(hasEnded);
  clock.advance(1);
  t.true(hasEnded);
});

test('a burst that just fits into a retryDeadline succeeds', (t) => {
  const { clock, group, producer } = scene({ msPerMessage: 20 });
  producer.source = 'retryDeadline';
  for (let i = 0; i < 100; i += 1) producer.send(group);
  clock.advance(1_900);
  for (let i = 0; i < 460; i += 1) producer.send(group);
  clock.advance(10_000);
  t.is(group.stored.length, 560);
});

function abortableBy({ signal }: AbortController) {
  const abortable = { signal, wasWritten: false, leaveQueue: null };
  orAborted(new Promise(() => undefined), abortable).catch(() => undefined);
  return abortable;
}

test('an aborted send leaves the queue at once, and is never sent', (t) => {
  const { clock, group, producer } = overloaded();
  const controller = new AbortController();
  const send = producer.send(group, undefined, true, abortableBy(controller));
  controller.abort();
  t.like(producer.errors, [{ code: 'ERR_MQ_ABORTED', outcome: 'unavailable' }]);
  clock.advance(11_000);
  t.false(group.stored.includes(send));
  t.is(producer.errors.length, 1);
});

test('at twice the capacity, sends are stored before their signals time out', (t) => {
  const { clock, group } = scene({ msPerMessage: 20 });
  const producer = new ModelProducer(clock, [group]);
  let inTime = 0;
  for (let i = 0; i < 3_000; i += 1) {
    if (i === 2_000) inTime = 0;
    const controller = new AbortController();
    clock.setTimer(3_000, () => controller.abort());
    producer.send(
      group,
      () => (inTime += Number(!controller.signal.aborted)),
      false,
      abortableBy(controller),
    );
    clock.advance(10);
  }
  t.true(inTime > 450, `${inTime} of 500`);
});

for (const state of ['idle', 'busy']) {
  test(`frames that wait for a dead group move to one that is ${state}`, (t) => {
    const { clock, group, other, producer } = overloaded();
    other.msPerMessage = 20;
    if (state === 'busy') producer.keep(150, other);
    else for (let i = 0; i < 200; i += 1) producer.send(other);
    clock.advance(2_000);
    group.syncMs = 60_000;
    const free = producer.send(group, undefined, false);
    const fixed = producer.send(group);
    clock.advance(9_000);
    t.deepEqual([other.stored.includes(free), other.stored.includes(fixed)], [true, false]);
  });
}

test('a refusal names why earlier frames gave up, for a minute or until one is stored', (t) => {
  const { clock, group, producer } = overloaded();
  const window = producer.windows.of(group.queue);
  const silence = new Error('no response');
  const causeAfter = (ms: number) => {
    clock.advance(ms);
    return producer.errors.at(-1)?.cause;
  };
  window.gaveUp(silence);
  group.syncMs = 1_000_000;
  t.is(causeAfter(15_000), undefined);
  window.gaveUp(silence);
  t.is(causeAfter(15_000), silence);
  t.is(causeAfter(60_000), undefined);
});
