// The requests with which the HTTP API receives, through an outage that lasts longer than an election.
import test from 'ava';
import { Cluster, receiveFrom, releaseAt, settleAt, type LeasedTopic } from '@ledgermq/client/internal';
import { Applications, TOPIC } from './applications.ts';

const WANTED = { count: 8, maxBytes: 1e6, leaseMs: 120_000, tags: '*', start: 'first' } as const;

/** @param outage leaves the master without its followers for this time */
type Story = (cluster: Cluster, source: LeasedTopic, outage: (ms: number) => void) => Promise<void>;

function withEightMessages(story: Story): Promise<void> {
  const scenario = async (apps: Applications): Promise<void> => {
    await apps.send(8);
    const host = apps.launch(({ options, ports, sleep }) => {
      const cluster = new Cluster([options.namesrvAddr], ports);
      const outage = (ms: number): void => {
        for (const follower of apps.followers()) {
          follower.pause();
          void sleep(ms).then(() => follower.resume());
        }
      };
      const start = async (): Promise<void> => {
        const [brokerName = ''] = await cluster.brokers();
        const source = { brokerName, group: 'billing', topic: TOPIC };
        await receiveFrom(cluster, source, { ...WANTED, count: 0 });
        await story(cluster, source, outage);
      };
      return { start, stop: async () => cluster.close() };
    });
    await apps.pass(30_000);
    await apps.until('the story ends', () => host.state !== 'starting');
  };
  return Applications.run(1, scenario, 3);
}

test.serial('a take learns what it has leased before an outage, even if nobody waits for it', (t) =>
  withEightMessages(async (cluster, source, outage) => {
    let isAwaited = true;
    outage(40_000);
    const taking = receiveFrom(cluster, source, { ...WANTED, isAwaited: () => isAwaited });
    isAwaited = false;
    t.is((await taking).length, 8);
  }),
);

test.serial('messages that nobody has read are given back after an outage', (t) =>
  withEightMessages(async (cluster, source, outage) => {
    const unread = await receiveFrom(cluster, source, WANTED);
    outage(40_000);
    // The master has stepped down by then, so the release does not reach its log.
    await new Promise<void>((resolve) => void cluster.ports.clock.setTimer(5_000, resolve));
    await releaseAt(cluster, source, unread);
    const again = await receiveFrom(cluster, source, WANTED);
    t.deepEqual(
      again.map(({ attempt }) => attempt),
      Array(8).fill(1),
    );
  }),
);

test.serial('an acknowledgement outlasts a slow election', (t) =>
  withEightMessages(async (cluster, source, outage) => {
    const taken = await receiveFrom(cluster, source, WANTED);
    outage(15_000);
    const settlements = taken.map((lease) => ({ ...lease, action: 'acknowledge' as const }));
    t.deepEqual(await settleAt(cluster, source, settlements), Array(8).fill('done'));
  }),
);
