import test from 'ava';
import type { MessageInit, MQError, ProducerOptions, SendOptions } from '@ledgermq/client';
import { createProducer } from '@ledgermq/client/ports';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';

interface Case {
  readonly producer?: ProducerOptions;
  readonly message?: Partial<MessageInit>;
  /** The producer has sent before, so it has a route and a connection. Default: true. */
  readonly warm?: boolean;
}

/** Makes one send for each of `calls`, and then blocks the event loop for 14 s. Without deduplication, every repetition shows. */
async function sendAndBlock(
  calls: readonly SendOptions[],
  { producer: more, message, warm = true }: Case = {},
) {
  const outcomes: string[] = [];
  const stored: string[] = [];
  await Applications.run(1, async (apps) => {
    await apps.start(consumers['push consumers'](async (body) => void stored.push(body)));
    const host = apps.launch(({ options, ports, sleep }) => {
      const producer = createProducer('shop', { ...options, ...more }, ports);
      const send = (body: string, call?: SendOptions) =>
        producer.send({ topic: TOPIC, body, properties: { DEDUP: 'false' }, ...message }, call).then(
          () => 'ok',
          ({ outcome }: MQError) => outcome,
        );
      const start = async () => {
        await (warm ? send('warm') : sleep(1));
        const sends = calls.map((call, i) => send(String(i), call));
        host.pause();
        outcomes.push(...(await Promise.all(sends)));
      };
      return { start, stop: () => producer.shutdown() };
    });
    await apps.pass(14_000);
    apps.master().pause();
    host.resume();
    await apps.pass(100);
    apps.master().resume();
    await apps.pass(4_000);
  });
  return { outcomes, stored: stored.filter((body) => body !== 'warm').sort() };
}

const CASES: Record<string, Case> = {
  'for their frame': {},
  'for their responses': { producer: { batch: false } },
  'for a route': { warm: false },
  'for a slot': { producer: { maxInFlight: 1 } },
  'behind their key': { producer: { batch: false }, message: { shardingKey: 'k' } },
};

for (const [what, setting] of Object.entries(CASES)) {
  test.serial(`a blocked event loop does not fail sends that wait ${what}`, async (t) => {
    t.deepEqual(await sendAndBlock([{}, {}, {}], setting), {
      outcomes: ['ok', 'ok', 'ok'],
      stored: ['0', '1', '2'],
    });
  });
}

test.serial(
  "a caller's own timeout holds while the event loop is blocked, and fails no other send",
  async (t) => {
    t.deepEqual(await sendAndBlock([{}, { timeout: 60_000 }, { timeout: 1_000 }]), {
      outcomes: ['ok', 'ok', 'unavailable'],
      stored: ['0', '1'],
    });
  },
);

test.serial('under lasting overload, sends fail as not stored, also when the master stalls', (t) =>
  Applications.run(1, async (apps) => {
    const outcomes = new Set<string>();
    const master = apps.master();
    master.setDiskLatency(40);
    apps.launch(({ options, ports, sleep }) => {
      const producer = createProducer('shop', { ...options, maxInFlight: 1 }, ports);
      const start = async () => {
        for (; ; await sleep(10))
          producer.send({ topic: TOPIC, body: 'x' }).then(
            () => outcomes.add('ok'),
            ({ outcome }: MQError) => outcomes.add(outcome),
          );
      };
      return { start, stop: () => producer.shutdown() };
    });
    // Default sends wait for 30 s behind successful ones.
    await apps.pass(60_000);
    master.pause();
    await apps.pass(2_000);
    master.resume();
    await apps.pass(2_000);
    t.deepEqual([...outcomes], ['ok', 'unavailable']);
  }),
);

test.serial('default sends to a cluster that is down fail after 10 s, also those that wait for a slot', (t) =>
  Applications.run(1, async (apps) => {
    const seconds: number[] = [];
    await apps.start(({ options, ports, sleep }) => {
      const producer = createProducer('shop', { ...options, maxInFlight: 1 }, ports);
      const sendAfter = async (ms: number) => {
        await sleep(ms);
        const startedAt = apps.now;
        await t.throwsAsync(producer.send({ topic: TOPIC, body: 'x' }));
        seconds.push(Math.round((apps.now - startedAt) / 1_000));
      };
      const start = async () => {
        await producer.send({ topic: TOPIC, body: 'before' });
        apps.master().pause();
        await Promise.all([1, 1, 3_000].map(sendAfter));
      };
      return { start, stop: () => producer.shutdown() };
    });
    t.deepEqual(seconds, [10, 10, 10]);
  }),
);
