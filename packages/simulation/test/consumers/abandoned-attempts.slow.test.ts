import test from 'ava';
import { createProducer } from '@ledgermq/client/ports';
import { Applications, TOPIC } from './applications.ts';
import { consumers } from './consumer-programs.ts';

const ordered = consumers['push consumers in order of queues'];
const inThreeNodes = (scenario: (apps: Applications) => Promise<void>) => Applications.run(1, scenario, 3);

async function offsetsOf(apps: Applications) {
  const found = { stored: -1, committed: -1 };
  await apps.administer(async (admin) => {
    const [queue] = (await admin.lag('billing', TOPIC)).queues;
    Object.assign(found, { stored: queue?.brokerOffset, committed: queue?.consumerOffset });
  });
  return found;
}

const DELAYS = {
  'in the socket of a master that sleeps for most of a minute': 45_000,
  'in the socket of a master that sleeps for seconds': 5_000,
  'in the network': 0,
};

for (const [where, sleepMs] of Object.entries(DELAYS)) {
  test.serial(`a commit that waits ${where} does not move the offset back`, (t) =>
    inThreeNodes(async (apps) => {
      let onFirst = (): void => undefined;
      let release = (): void => undefined;
      let handled = 0;
      const consumer = await apps.start(
        consumers['lite pull consumers that commit'](async () => {
          handled += 1;
          if (handled === 1) onFirst();
        }),
      );
      const master = apps.master();
      onFirst = () => (sleepMs > 0 ? master.pause() : void (release = apps.holdPackets(consumer, master)));
      await apps.send(100);
      await apps.until('all is consumed', () => handled >= 100);
      await apps.pass(500 + sleepMs);
      master.resume();
      release();
      await apps.pass(8_000);
      t.deepEqual({ ...(await offsetsOf(apps)), handled }, { stored: 100, committed: 100, handled: 100 });
    }),
  );
}

for (const fault of ['killed', 'frozen']) {
  test.serial(`an ordered consumer that shuts down while its master is ${fault} releases its queue`, (t) =>
    inThreeNodes(async (apps) => {
      const first = await apps.start(ordered(async () => undefined));
      await apps.pass(6_000);
      const master = apps.master();
      master.pause();
      first.stop();
      await apps.pass(100);
      if (fault === 'killed') master.kill('lose');
      await apps.until('it has stopped', () => first.state === 'down');
      const handled: string[] = [];
      await apps.start(ordered(async (body) => void handled.push(body)));
      await apps.send(16);
      await apps.pass(3_000);
      t.deepEqual(handled, apps.sent);
    }),
  );
}

test.serial('short stalls of the master store no send twice, although deduplication is off', (t) =>
  inThreeNodes(async (apps) => {
    const handled: string[] = [];
    const bodies = Array.from({ length: 50 }, (_, i) => String(i));
    await apps.start(ordered(async (body) => void handled.push(body)));
    const master = apps.master();
    await apps.start(({ options, ports, sleep }) => {
      const producer = createProducer('shop', options, ports);
      const start = async () => {
        for (const body of bodies) {
          if (body.endsWith('5')) {
            master.pause();
            void sleep(300).then(() => master.resume());
          }
          await producer.send({ topic: TOPIC, body, shardingKey: 'k', properties: { DEDUP: 'false' } });
          await sleep(20);
        }
      };
      return { start, stop: () => producer.shutdown() };
    });
    await apps.pass(2_000);
    t.deepEqual(handled, bodies);
  }),
);
