import { execute, updateTopic } from '@ledgermq/admin';
import { MessageSelector } from '@ledgermq/client';
import { createPushConsumer } from '@ledgermq/client/ports';
import test from 'ava';
import type { Shop } from './grown-topic.ts';
import { Workshop } from './stopped-workers.ts';

const CHECKS = ['refused-subscription', 'missing-topic', 'incomplete'];

function uuids(count: number): string[] {
  return Array.from(
    { length: count },
    (_, at) => `${String(at).padStart(8, '0')}-58cc-4372-a567-0e02b2c3d479`,
  );
}

/** Starts a consumer of the group `audit` that pulls. */
async function pull(
  { session }: Shop,
  topic: string,
  selector: string,
  bodies: string[] = [],
): Promise<void> {
  const options = { ...session.options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
  const consumer = createPushConsumer('audit', options, session.client);
  await consumer.subscribe(topic, selector, ({ body }) => void bodies.push(body.toString())).start();
}

async function told(site: Workshop): Promise<string> {
  const findings = await site.findings(...CHECKS);
  return findings
    .map(({ severity, check, subject, cause }) => `${severity} ${check} ${subject}: ${cause}`)
    .join('\n');
}

function logged(site: Workshop, text: string): string[] {
  return site.cluster.log.filter((line) => line.includes(text));
}

for (const count of [256, 1_600]) {
  test.serial(
    `an expression of ${count} UUIDs selects its messages, also after a failover and from a backlog`,
    (t) =>
      Workshop.run(async (site) => {
        const tags = uuids(count + 1);
        const selector = tags.slice(1).join(' || ');
        const send = (): Promise<void> =>
          site.do((shop) => shop.send('orders', 3, (at) => ({ tags: tags.at(at - 1) })));
        await site.do(({ admin }) => admin.ensureTopic('orders', { queues: 1 }));
        const pulled: string[] = [];
        site.serve((shop) => pull(shop, 'orders', selector, pulled));
        const first = await site.worker('orders', { selector });
        await site.worker('orders', { selector: 'other' });
        await send();
        await site.cluster.pass(2_000);
        await first.stop();
        await site.failOver();
        await send();
        await site.cluster.pass(130_000);
        t.like(await site.do(({ admin }) => admin.lag('billing')), { lag: 0, setAside: 2 });
        const second = await site.worker('orders', { selector });
        await site.cluster.pass(2_000);
        t.deepEqual([first.bodies, second.bodies, pulled].map(String), ['0,2', '0,2', '0,2,0,2']);
        t.deepEqual([await told(site), logged(site, 'subscription is refused')], ['', []]);
      }),
  );
}

test.serial('a refused subscription is logged once a minute, and doctor names it until it has ended', (t) =>
  Workshop.run(async (site) => {
    await site.do(({ admin }) => admin.ensureTopic('orders'));
    const consumer = site.serve((shop) => pull(shop, 'orders', uuids(2_000).join('||')));
    await site.cluster.pass(150_000);
    t.regex(
      await told(site),
      /^warning refused-subscription audit: a subscription to orders is refused: .* 65536 are allowed$/,
    );
    t.is(logged(site, 'subscription is refused').length, 3);
    consumer.kill();
    await site.cluster.pass(70_000);
    t.regex(await told(site), /^info refused-subscription audit: .* was refused/);
    await site.cluster.pass(270_000);
    t.is(await told(site), '');
  }),
);

test.serial('doctor names a consumer whose filter is too large even for its heartbeat', (t) =>
  Workshop.run(async (site) => {
    await site.do(({ admin }) => admin.ensureTopic('orders'));
    site.serve((shop) => pull(shop, 'orders', uuids(10_000).join('||')).catch(() => undefined));
    await site.cluster.pass(20_000);
    t.regex(await told(site), /^warning refused-subscription audit: the heartbeat of a member is refused/m);
  }),
);

test.serial('doctor names a worker that cannot start, because of its filter or its unknown group', (t) =>
  Workshop.run(
    async (site) => {
      await site.do(async (shop) => {
        await shop.admin.ensureTopic('orders');
        await shop.admin.ensureGroup('billing');
        const invalid = shop
          .worker('billing')
          .subscribe('orders', MessageSelector.bySql('a = = 1'), () => undefined);
        await t.throwsAsync(invalid.start());
        await t.throwsAsync(shop.consume('orders', 'biling'));
      });
      const findings = await told(site);
      t.regex(findings, /^warning refused-subscription billing: .*Invalid SQL92/m);
      t.regex(findings, /^warning refused-subscription biling: .*does not exist/m);
    },
    { settings: { autoCreateSubscriptionGroup: false } },
  ),
);

test.serial('doctor names a misspelt topic until its consumer has stopped', (t) =>
  Workshop.run(async (site) => {
    await site.do(({ admin }) => admin.ensureTopic('orders'));
    const consumer = site.serve((shop) => pull(shop, 'odrers', '*'));
    await site.cluster.pass(65_000);
    t.regex(await told(site), /^info missing-topic odrers: .*did they mean orders\?$/);
    await site.cluster.pass(300_000);
    t.regex(await told(site), /^warning missing-topic odrers: /);
    consumer.kill();
    await site.cluster.pass(100_000);
    t.is(await told(site), '');
  }),
);

test.serial(
  'a worker that waits for its first message is no warning, and no finding once that has come',
  (t) =>
    Workshop.run(async (site) => {
      await site.do(({ admin }) => admin.ensureTopic('orders-v1'));
      await site.worker('orders-v2');
      await site.cluster.pass(400_000);
      t.regex(await told(site), /^info missing-topic orders-v2: [^;]*$/);
      await site.do((shop) => shop.send('orders-v2', 1));
      t.is(await told(site), '');
    }),
);

test.serial(
  'healthy clients and tools cause no such finding or warning, through a failover and a deploy',
  (t) =>
    Workshop.run(
      async (site) => {
        site.serve(async (shop) => {
          await shop.send('orders', 1);
          await pull(shop, 'orders', '*');
          for (;;) {
            await shop.producer.sendOneway({ topic: 'orders', body: 'x' }).catch(() => undefined);
            await shop.session.admin.topics.routedBrokers('planned').catch(() => undefined);
            await shop.sleep(200);
          }
        });
        await site.cluster.pass(2_000);
        const old = await site.worker('orders', { selector: 'a' });
        await site.cluster.pass(40_000);
        await site.failOver();
        await site.worker('orders', { selector: 'a || b' });
        await old.stop();
        await site.cluster.pass(40_000);
        t.is(await told(site), '');
        t.deepEqual(
          site.cluster.log.filter((line) =>
            /subscription is refused|one-way send|a request failed/.test(line),
          ),
          [],
        );
      },
      { groups: 2 },
    ),
);

test.serial('a one-way send that is refused is logged', (t) =>
  Workshop.run(async (site) => {
    await site.do(async (shop) => {
      await shop.admin.ensureTopic('orders');
      await shop.send('orders', 1);
      await execute(updateTopic(shop.session.admin, 'orders', { perm: 4 }));
      for (let left = 20; left > 0; left -= 1) await shop.producer.sendOneway({ topic: 'orders', body: 'x' });
      await shop.sleep(1_000);
    });
    t.is(logged(site, 'a one-way send is refused').length, 1);
  }),
);
