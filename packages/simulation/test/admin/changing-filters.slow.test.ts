import { diagnose, dropFilter, execute, gatherFacts } from '@ledgermq/admin';
import type { Worker } from '@ledgermq/client';
import { plainTopic } from '@ledgermq/protocol';
import test from 'ava';
import { Shop } from './grown-topic.ts';
import { retire } from './scaling.ts';

interface Started {
  readonly worker: Worker;
  readonly bodies: string[];
}

async function start(
  shop: Shop,
  selector: string,
  more: { order?: 'key'; busy?: () => Promise<void> } = {},
): Promise<Started> {
  const { busy, ...order } = more;
  const bodies: string[] = [];
  const worker = shop.worker('g', { instanceName: `w${shop.session.client.clock.now()}`, concurrency: 1 });
  worker.subscribe('jobs', { selector, ...order }, async ({ body }) => {
    await busy?.();
    bodies.push(body.toString());
  });
  await worker.start();
  return { worker, bodies };
}

async function place({ session }: Shop, topic: string, brokerName: string): Promise<void> {
  const config = { ...plainTopic(topic, 2, 6), attributes: { placement: 'single' } };
  await session.admin.topics.put([{ brokerName, config }], ['placement']);
}

async function doctor({ session: { admin, options } }: Shop): Promise<string[]> {
  const probes = { adminPort: () => Promise.reject(new Error('not asked')) };
  const facts = await gatherFacts(admin, { namesrvs: options.namesrvAddr, timeoutMs: 30_000, probes });
  return diagnose(facts).findings.flatMap(({ subject, severity, cause }) =>
    subject === 'g' ? `${severity}: ${cause}` : [],
  );
}

test.serial('a worker for all tags returns to its jobs after a later one has asked for fewer', (t) =>
  Shop.run(async (shop) => {
    await shop.admin.ensureTopic('jobs');
    const first = await start(shop, '*');
    await start(shop, 'urgent');
    await first.worker.shutdown();
    await shop.send('jobs', 199, () => ({ tags: 'usual' }));
    const { msgId } = await shop.producer.send({ topic: 'jobs', body: 'last', tags: 'usual' });
    await shop.sleep(80_000);
    t.regex(
      (await shop.admin.explain(msgId, 'g', { topic: 'jobs' })).answer,
      /waits for one whose filter accepts it: \*$/,
    );
    t.like(await shop.admin.lag('g'), { lag: 0, setAside: 200 });
    t.regex((await doctor(shop)).join(), /^info: .*filter "\*".*200 messages of this topic$/);
    const { bodies } = await start(shop, '*');
    await shop.until('all are handled', () => bodies.length === 200);
  }),
);

test.serial(
  "a deploy that changes the only worker's tag leaves no lag and no warning, and its keys can move",
  (t) =>
    Shop.run(async (shop) => {
      const send = (): Promise<void> =>
        shop.send('jobs', 100, (at) => ({ tags: at % 2 === 0 ? 'old' : 'new', shardingKey: `k${at % 5}` }));
      await shop.admin.ensureTopic('jobs', { queues: 3 });
      await (await start(shop, 'old', { order: 'key' })).worker.shutdown();
      const { bodies } = await start(shop, 'new', { order: 'key' });
      await send();
      await shop.sleep(70_000);
      await shop.admin.ensureTopic('jobs', { queues: 9 });
      await send();
      await shop.sleep(10_000);
      t.is(bodies.length, 100);
      t.like(await shop.admin.lag('g'), { lag: 0, setAside: 100 });
      t.regex((await doctor(shop)).join('\n'), /^info: .*filter "old".*$/);
      await execute(dropFilter(shop.session.admin, 'g', { topic: 'jobs', filter: 'old' }));
      await shop.sleep(3_000);
      t.like(await shop.admin.lag('g'), { lag: 0, setAside: undefined });
      t.deepEqual(await doctor(shop), []);
    }),
);

test.serial('a worker returns to its backlog from before and after its keys have moved', (t) =>
  Shop.run(async (shop) => {
    const send = (): Promise<void> =>
      shop.send('jobs', 100, (at) => ({ tags: at % 2 === 0 ? 'old' : 'new', shardingKey: `k${at % 5}` }));
    await shop.admin.ensureTopic('jobs', { queues: 3 });
    await (await start(shop, 'old', { order: 'key' })).worker.shutdown();
    const stays = await start(shop, 'new', { order: 'key' });
    await send();
    await shop.sleep(70_000);
    await shop.admin.ensureTopic('jobs', { queues: 9 });
    await send();
    const { bodies } = await start(shop, 'old', { order: 'key' });
    await send();
    await shop.sleep(10_000);
    t.deepEqual([bodies.length, stays.bodies.length], [150, 150]);
    t.like(await shop.admin.lag('g'), { lag: 0, setAside: undefined });
  }),
);

for (const state of ['busy', 'restarting'] as const) {
  test.serial(`a ${state} worker gets its jobs from a broker group that lacked the topic`, (t) =>
    Shop.run(async (shop) => {
      await place(shop, 'jobs', 'broker-a');
      await place(shop, 'invoices', 'broker-b');
      await start(shop, 'mail');
      let isBusy = state === 'busy';
      const first = await start(shop, 'pdf', { busy: () => shop.until('it is free', () => !isBusy) });
      if (state === 'restarting') await first.worker.shutdown();
      await shop.send('jobs', 10, () => ({ tags: 'pdf' }));
      await shop.admin.ensureTopic('jobs', { colocateWith: 'invoices' });
      await shop.sleep(35_000);
      await shop.send('jobs', 50, () => ({ tags: 'pdf' }));
      await shop.sleep(5_000);
      isBusy = false;
      const { bodies } = state === 'busy' ? first : await start(shop, 'pdf');
      await shop.sleep(10_000);
      t.is(bodies.length, 60);
    }),
  );
}

test.serial('the filters of a stopped group outlast the only broker group that knew them', (t) =>
  Shop.run(async (shop) => {
    await place(shop, 'jobs', 'broker-b');
    for (const tag of ['mail', 'pdf']) await (await start(shop, tag)).worker.shutdown();
    await retire('broker-b')(shop.session);
    await start(shop, 'mail');
    await shop.send('jobs', 50, () => ({ tags: 'pdf' }));
    await shop.sleep(5_000);
    const { bodies } = await start(shop, 'pdf');
    await shop.sleep(5_000);
    t.is(bodies.length, 50);
  }),
);

test.serial('a retirement waits for set-aside messages', (t) =>
  Shop.run(async (shop) => {
    await place(shop, 'jobs', 'broker-b');
    await (await start(shop, 'pdf')).worker.shutdown();
    await start(shop, 'mail');
    await shop.send('jobs', 50, () => ({ tags: 'pdf' }));
    await shop.admin.ensureGroup('g', { filterWaitMs: 80_000 });
    await shop.sleep(70_000);
    t.like(await shop.admin.lag('g'), { lag: 50 });
    await shop.sleep(20_000);
    t.like(await shop.admin.lag('g'), { lag: 0 });
    const retired = retire('broker-b')(shop.session);
    await shop.sleep(30_000);
    const { bodies } = await start(shop, 'pdf');
    await retired;
    t.is(bodies.length, 50);
  }),
);
