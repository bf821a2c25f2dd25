import test from 'ava';
import { createProducer } from '@ledgermq/client/ports';
import { RawConnections } from '../../src/workload/raw-connections.ts';
import { sendRequest } from '../../src/workload/raw-requests.ts';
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
  'in the socket of a master that sleeps for minutes': 150_000,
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
      // Only the sends of one key are acknowledged in the order of their queue.
      await apps.send(16, 1);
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

test.serial('the lock of a killed consumer ends although no master lasts as long as a lock', (t) =>
  inThreeNodes(async (apps) => {
    const first = await apps.start(ordered(async () => undefined));
    await apps.pass(1_000);
    first.kill('kill');
    const handled: string[] = [];
    await apps.start(ordered(async (body) => void handled.push(body), { rebalanceLockInterval: 1_000 }));
    await apps.send(16);
    for (let elections = 0; elections < 12 && handled.length === 0; elections += 1) {
      const master = apps.master();
      master.kill('kill');
      await apps.pass(4_000);
      master.start();
      await apps.pass(1_500);
    }
    t.true(handled.length > 0);
  }),
);

for (const [what, isFrozen] of [
  ['is stored again if the follower froze with its connections open', true],
  ['is stored again if the follower passed the response on', false],
] as const) {
  test.serial(`a message that a stock client sends through a follower, and again later, ${what}`, (t) =>
    inThreeNodes(async (apps) => {
      const follower = apps.followers()[0] ?? t.fail();
      const [near, master] = [apps.addressOf(follower), apps.addressOf(apps.master())];
      const outcomes: unknown[] = [];
      await apps.start(({ ports, sleep }) => {
        const connections = new RawConnections(ports.net);
        const send = (address: string, key: string) => {
          const header = { producerGroup: 'shop', topic: TOPIC, bornTimestamp: ports.clock.now() };
          const request = sendRequest(
            { ...header, properties: `UNIQ_KEY\u0001${key}\u0002` },
            Buffer.from(key),
          );
          return connections.request(address, request, 3_000).then(
            ({ extFields }) => Number(extFields['queueOffset']),
            () => 'timeout',
          );
        };
        const start = async () => {
          await send(near, 'warm');
          await sleep(500);
          if (isFrozen) {
            apps.holdPackets(apps.master(), follower);
            void sleep(50).then(() => follower.pause());
          }
          const [first] = await Promise.all([send(near, 'order'), sleep(3_000)]);
          outcomes.push(first, await send(master, 'between'), await send(master, 'order'));
        };
        return { start, stop: async () => connections.stop() };
      });
      t.deepEqual(outcomes, [isFrozen ? 'timeout' : 1, 2, 3]);
    }),
  );
}
