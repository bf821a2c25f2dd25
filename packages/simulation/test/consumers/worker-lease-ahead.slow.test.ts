import test from 'ava';
import { Applications, TOPIC } from './applications.ts';
import { GROUP, lagOf, never, Team, type Handler, type TeamOptions } from './lease-programs.ts';

const SLOTS = 20;
const JOB_MS = 60;
const FAR_MS = 80;

/** Round trips that are added between the nodes, and between them and each worker, ms. */
interface Layout {
  readonly groups: number;
  readonly nodesMs: number;
  readonly workerMs: number;
  /** Default: 2. */
  readonly groupThreads?: number;
}

const NEAR: Layout = { groups: 1, nodesMs: 2, workerMs: 0 };
const FAR: Layout = { groups: 1, nodesMs: 0, workerMs: FAR_MS };

interface Site {
  readonly apps: Applications;
  readonly team: Team;
  readonly add: (handler: Handler, options?: TeamOptions) => ReturnType<Team['add']>;
  /** Job `n` has the body `n`. */
  readonly send: (count: number, keys?: number) => Promise<void>;
}

const job: Handler = (_, { sleep }) => sleep(JOB_MS);

function inLayout(
  { groups, nodesMs, workerMs, groupThreads = 2 }: Layout,
  scenario: (site: Site) => Promise<void>,
): Promise<void> {
  const run = (apps: Applications): Promise<void> => {
    const team = new Team(apps);
    let sent = 0;
    for (const node of apps.followers().concat(apps.master())) apps.distance(node, nodesMs);
    return scenario({
      apps,
      team,
      add: async (handler, options) => {
        const host = await team.add(handler, { concurrency: SLOTS, ...options });
        apps.distance(host, workerMs);
        return host;
      },
      send: (count, keys = Infinity) =>
        apps.sendAll(
          Array.from({ length: count }, () => {
            sent += 1;
            return { topic: TOPIC, body: `${sent}`, shardingKey: `key${sent % keys}` };
          }),
        ),
    });
  };
  return Applications.run(3, run, 3, {
    groups,
    groupThreads,
    latencyMs: 0.5,
    latencyTail: 0,
    splitChance: 0,
  });
}

function countsOf({ calls, workers }: Team, from = 0): number[] {
  return workers.map((_, number) => calls.slice(from).filter(({ worker }) => worker === number).length);
}

function areFirstAttempts({ calls }: Team): boolean {
  return calls.every(({ attempt }) => attempt === 1);
}

for (const layout of [NEAR, { nodesMs: 40, workerMs: 0 }, FAR]) {
  const where = `nodes ${layout.nodesMs} ms apart and ${layout.workerMs} ms away`;
  test.serial(`20 handlers of 60 ms do 300 jobs a second with ${where}`, (t) =>
    inLayout({ ...layout, groups: 3 }, async ({ team, add, send }) => {
      await send(1_000);
      await add(job);
      await team.until(200);
      const { rate } = await team.measure(1_800);
      t.log(rate);
      t.true(rate >= 300);
    }),
  );
}

for (const layout of [NEAR, FAR]) {
  const roundTripMs = layout.workerMs + 10;
  const title = (text: string): string => `${text} (${layout.workerMs} ms away)`;

  test.serial(title('a burst spreads over workers that have just leased ahead'), (t) =>
    inLayout(layout, async ({ apps, team, add, send }) => {
      for (let i = 0; i < 4; i += 1) await add(job);
      await send(800);
      await team.until(800);
      await apps.pass(JOB_MS + 3 * roundTripMs);
      await send(4 * SLOTS);
      await team.until(800 + 4 * SLOTS);
      t.deepEqual(countsOf(team, 800), [SLOTS, SLOTS, SLOTS, SLOTS]);
    }),
  );

  const troubles: Record<string, Handler> = { hang: never, 'become slow': (_, { sleep }) => sleep(700) };
  for (const [trouble, handler] of Object.entries(troubles)) {
    test.serial(title(`a free worker gets what was leased ahead for handlers that ${trouble}`), (t) =>
      // A simulated thread stalls at random, for longer than the round trips that are counted here.
      inLayout({ ...layout, groupThreads: 1 }, async ({ apps, team, add, send }) => {
        await send(400);
        await add((...args) => (team.calls.length > 300 ? handler : job)(...args), { grace: 0 });
        await add(job, { concurrency: 200 });
        team.workers[1]?.suspend();
        await team.until(300 + SLOTS);
        // The calls pass for normal for their usual time, so the worker leases for them.
        await apps.pass(JOB_MS);
        const resumedAt = apps.now;
        team.workers[1]?.resume();
        await team.until(400);
        // A message is on its way, is given back, and is on its way again.
        t.log(apps.now - resumedAt);
        t.true(apps.now - resumedAt < 20 + 3 * roundTripMs);
        t.true(areFirstAttempts(team));
      }),
    );
  }
}

for (const ending of ['shutdown', 'suspend'] as const) {
  test.serial(`${ending} gives back what was leased ahead, without an attempt`, (t) =>
    inLayout(FAR, async ({ apps, team, add, send }) => {
      await send(400);
      await add(job);
      await team.until(300);
      void team.workers[0]?.[ending]();
      await add(job, { concurrency: 200 });
      await apps.pass(4 * FAR_MS);
      t.is(new Set(team.bodies()).size, 400);
      t.is(team.calls.length, 400);
      t.true(areFirstAttempts(team));
    }),
  );
}

test.serial('a crash makes no dead letter of what was leased ahead, even without retries', (t) =>
  inLayout(FAR, async ({ apps, team, add, send }) => {
    await send(400);
    const first = await add(job, { maxReconsumeTimes: 0 });
    await team.until(300);
    first.kill('kill');
    await add(job, { maxReconsumeTimes: 0 });
    await apps.pass(2_500);
    t.is(new Set(team.bodies()).size, 400);
    t.is(await lagOf(apps), 0);
  }),
);

test.serial('workers that lease ahead keep the order of keys, and share the keys', (t) =>
  inLayout(FAR, async ({ team, add, send }) => {
    const keys = 120;
    for (let i = 0; i < 2; i += 1) await add(job, { order: 'key' });
    await send(960, keys);
    await team.until(960);
    const byBody = new Map(team.calls.map((call) => [Number(call.body), call]));
    for (const [body, { at }] of byBody)
      if (body > keys) t.true((byBody.get(body - keys)?.endedAt ?? Infinity) <= at);
    t.log(countsOf(team));
    t.true(Math.min(...countsOf(team)) > 0.4 * 960);
  }),
);

for (const layout of [NEAR, FAR]) {
  test.serial(`workers that lease ahead share a concurrency limit (${layout.workerMs} ms away)`, (t) =>
    inLayout(layout, async ({ apps, team, add, send }) => {
      const limits = { [TOPIC]: { concurrency: 2 * SLOTS } };
      await apps.administer((admin) => admin.ensureGroup(GROUP, { limits }));
      await send(900);
      await add(job);
      await team.until(200);
      await add(job);
      await team.until(800);
      t.log(countsOf(team, 300));
      t.true(Math.min(...countsOf(team, 300)) > 0.4 * 500);
    }),
  );
}

test.serial('workers that lease ahead reach a rate, and waste none of it', (t) =>
  inLayout(FAR, async ({ apps, team, add, send }) => {
    const limits = { [TOPIC]: { rate: { count: 250, period: 1_000 } } };
    await apps.administer((admin) => admin.ensureGroup(GROUP, { limits }));
    await send(1_300);
    for (let i = 0; i < 2; i += 1) await add(job);
    await team.until(300);
    const { rate } = await team.measure(3_060);
    t.log(rate);
    t.true(rate >= 0.95 * 250 && rate <= 250, `${rate}`);
  }),
);
