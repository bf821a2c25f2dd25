import test from 'ava';
import { createWorker } from '@ledgermq/client/ports';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import { Applications, TOPIC } from './applications.ts';
import { GROUP, lagOf, Team, withSimpleConsumer } from './lease-programs.ts';

for (const workers of [1, 2]) {
  for (const watchesSignal of [false, true]) {
    const kind = `${workers} workers, ${watchesSignal ? 'with' : 'without'} signal`;
    test.serial(`a job that blocks for longer than its lease ends (${kind})`, (t) =>
      Applications.run(1, async (apps) => {
        const runs: { at: number; hasSucceeded: boolean }[] = [];
        const blocked = new Map<ProgramHost, number>();
        const warnings: string[] = [];
        const ignore = (): void => undefined;
        const logger = {
          debug: ignore,
          info: ignore,
          error: ignore,
          warn: (_: object, text: string) => void warnings.push(text),
        };
        for (let i = 0; i < workers; i += 1) {
          const host: ProgramHost = await apps.start(({ options, ports, sleep }) => {
            const worker = createWorker(
              GROUP,
              { ...options, logger, leaseTime: 2_000, maxReconsumeTimes: 3 },
              ports,
            );
            worker.subscribe(TOPIC, async (_, context) => {
              const run = { at: apps.now, hasSucceeded: false };
              runs.push(run);
              blocked.set(host, apps.now + 5_000);
              await sleep(5_300);
              run.hasSucceeded = !(watchesSignal && context.signal.aborted);
            });
            return { start: () => worker.start(), stop: () => worker.shutdown() };
          });
        }
        await apps.send(1);
        for (const end = apps.now + 30_000; apps.now < end; await apps.pass(50))
          for (const [host, until] of blocked) host[apps.now < until ? 'pause' : 'resume']();
        const succeededAt = (runs.find(({ hasSucceeded }) => hasSucceeded)?.at ?? -Infinity) + 5_300;
        t.true(
          runs.every(({ at }) => at < succeededAt),
          JSON.stringify(runs),
        );
        t.true(runs.length <= workers + Number(watchesSignal));
        t.is(await lagOf(apps), 0);
        t.true(warnings.length >= 1 && warnings.length <= workers);
        for (const text of warnings) t.regex(text, /event loop was blocked.*raise leaseTime/);
      }),
    );
  }
}

test.serial('long jobs all run again within seconds after a deploy has killed two workers in turn', (t) =>
  Applications.run(2, async (apps) => {
    const team = new Team(apps);
    const add = (): Promise<ProgramHost> => team.add((_, { sleep }) => sleep(600_000));
    await apps.send(20);
    for (const calls of [20, 40]) {
      const host = await add();
      await team.until(calls);
      host.kill('kill');
    }
    await add();
    await add();
    await apps.pass(2_000);
    t.is(team.calls.length, 60);
  }),
);

test.serial('a simple consumer that acknowledged nothing during an outage gets full batches after it', (t) =>
  Applications.run(1, async (apps) => {
    await apps.send(320);
    await withSimpleConsumer(apps, { leaseTime: 3_000 }, async (consumer, { sleep }) => {
      for (const end = apps.now + 8_000; apps.now < end;) await consumer.receive({ timeout: 500 });
      const backAt = apps.now;
      for (let done = 0; done < 320; await sleep(100))
        done += (await Promise.all((await consumer.receive()).map((message) => message.ack()))).length;
      t.true(apps.now - backAt < 3_000, `${apps.now - backAt} ms`);
    });
  }),
);

for (const maxReconsumeTimes of [0, 2]) {
  test.serial(
    `a living simple consumer that settles nothing gets a message again ${maxReconsumeTimes} times, as it asked`,
    (t) =>
      Applications.run(1, async (apps) => {
        await apps.send(3);
        await withSimpleConsumer(apps, { leaseTime: 1_000, maxReconsumeTimes }, async (consumer) => {
          let deliveries = 0;
          for (const end = apps.now + 10_000; apps.now < end;)
            deliveries += (await consumer.receive({ timeout: 500 })).length;
          t.is(deliveries, 3 * (maxReconsumeTimes + 1));
        });
        t.is(await lagOf(apps), 0);
      }),
  );
}
