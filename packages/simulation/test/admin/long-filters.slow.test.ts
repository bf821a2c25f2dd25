import { TAG_EXPRESSION_LENGTH_MAX } from '@ledgermq/protocol';
import test from 'ava';
import { add } from './scaling.ts';
import { Workshop } from './stopped-workers.ts';

/** Accepts the tag `name`, and has nearly the greatest length. */
function longFilter(name: string): string {
  const others = Array.from({ length: TAG_EXPRESSION_LENGTH_MAX / 64 - 1 }, (_, at) =>
    `${name}-${at}-`.padEnd(62, 'x'),
  );
  return [name, ...others].join('||');
}

test.serial('a new broker group learns filters that are longer together than a header', (t) =>
  Workshop.run(
    async (site) => {
      const { cluster } = site;
      const names = Array.from({ length: 20 }, (_, at) => `f${at + 10}`);
      await site.do(({ admin }) => admin.ensureTopic('jobs'));
      for (const name of names) await (await site.worker('jobs', { selector: longFilter(name) })).stop();
      await cluster.command(add('broker-b', ['jobs']));
      await site.worker('jobs', { selector: 'mail' });
      await cluster.pass(11_000);
      const interests = cluster.master('broker-b')?.tables.subscriptions.get('billing', 'jobs')?.interests;
      t.deepEqual(interests?.map(({ expression }) => expression.split('||')[0]).sort(), [...names, 'mail']);
    },
    { founders: 1 },
  ),
);

test.serial('the log does not repeat a long filter for each message that is set aside for it', (t) =>
  Workshop.run(async (site) => {
    const { cluster } = site;
    const logEnd = (): number => cluster.master()?.logRange().end ?? NaN;
    const send = (count: number): Promise<void> =>
      site.do(async (shop) => {
        for (let at = 0; at < count; at += 1) {
          await shop.send('jobs', 1, () => ({ tags: 'pdf' }));
          await shop.sleep(100);
        }
      });
    await site.do(({ admin }) => admin.ensureTopic('jobs', { queues: 1 }));
    await (await site.worker('jobs', { selector: longFilter('pdf') })).stop();
    await site.worker('jobs', { selector: 'mail' });
    await cluster.pass(130_000);
    await send(1);
    const before = logEnd();
    await send(50);
    t.true(logEnd() - before < 50 * 2_000, `${logEnd() - before} bytes`);
    await site.failOver();
    await send(9);
    t.like(await site.do(({ admin }) => admin.lag('billing')), { lag: 0, setAside: 60 });
    const { bodies } = await site.worker('jobs', { selector: longFilter('pdf') });
    await cluster.pass(5_000);
    t.is(bodies.length, 60);
  }),
);
