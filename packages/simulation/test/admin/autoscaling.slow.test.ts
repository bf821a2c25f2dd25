import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execute, resendLetters } from '@ledgermq/admin';
import test from 'ava';
import { Workshop } from './stopped-workers.ts';

const PAGE = new URL('../../../../../docs/operating/autoscaling.md', import.meta.url);
const SCRAPE_S = 15;

/** Scrapes all nodes as Prometheus does, and notes what the query must return. */
class Recording {
  /** In the notation of promtool, one value for each scrape. */
  readonly #series = new Map<string, string[]>();
  readonly #expected: { readonly at: number; readonly value: number | null }[] = [];
  readonly #site: Workshop;
  #scrapes = 0;

  constructor(site: Workshop) {
    this.#site = site;
  }

  /** @param late a node whose previous scrape still counts, because its next one is not due yet */
  async scrape(late?: string): Promise<void> {
    const pages = await this.#site.scrape();
    const samples = new Map([...pages.values()].flatMap((page) => [...page]));
    for (const name of samples.keys()) {
      if (name.includes('consumer_group=') && !this.#series.has(name))
        this.#series.set(name, Array<string>(this.#scrapes).fill('_'));
    }
    for (const [name, values] of this.#series) {
      const absence = name.includes(`node_id="${late}"`) ? '_' : 'stale';
      values.push(String(samples.get(name) ?? absence));
    }
    this.#scrapes += 1;
  }

  /** The query must return `value` at the last scrape; null stands for no result. */
  expect(value: number | null): void {
    this.#expected.push({ at: (this.#scrapes - 1) * SCRAPE_S, value });
  }

  /** Scrapes until the window of the query holds only the present state. */
  async settlesAt(value: number | null): Promise<void> {
    for (let left = 6; left > 0; left -= 1) {
      await this.#site.cluster.pass(SCRAPE_S * 1_000);
      await this.scrape();
    }
    this.expect(value);
  }

  /** What promtool finds wrong with a query; empty if nothing. */
  faultsOf(expr: string): string {
    const checks = this.#expected.map(({ at, value }) => ({
      expr,
      eval_time: `${at}s`,
      exp_samples: value === null ? [] : [{ labels: '{}', value }],
    }));
    const input = Array.from(this.#series, ([series, values]) => ({ series, values: values.join(' ') }));
    const tests = [{ interval: `${SCRAPE_S}s`, input_series: input, promql_expr_test: checks }];
    const folder = mkdtempSync(join(tmpdir(), 'ledgermq-'));
    try {
      writeFileSync(join(folder, 'test.yml'), JSON.stringify({ tests }));
      const result = spawnSync('promtool', ['test', 'rules', 'test.yml'], { cwd: folder, encoding: 'utf8' });
      return result.status === 0 ? '' : `${result.stdout}${result.stderr}.`;
    } finally {
      rmSync(folder, { recursive: true });
    }
  }
}

async function record(site: Workshop): Promise<Recording> {
  const { cluster } = site;
  const recording = new Recording(site);
  const send = (count: number, tags: string): Promise<void> =>
    site.do((shop) => shop.send('orders', count, () => ({ tags })));
  await site.do(({ admin }) => Promise.all([admin.ensureTopic('orders'), admin.ensureTopic('refunds')]));
  await recording.settlesAt(null);

  for (const selector of ['paid', 'viewed']) await (await site.worker('orders', { selector })).stop();
  await (await site.worker('refunds')).stop();
  await site.do((shop) => shop.send('refunds', 9));
  await recording.settlesAt(0);

  await send(30, 'paid');
  await recording.scrape();
  recording.expect(30);

  // They are set aside meanwhile, and count once all the time.
  const viewed = await site.worker('orders', { selector: 'viewed' });
  for (let left = 14; left > 0; left -= 1) {
    await cluster.pass(SCRAPE_S * 1_000);
    await recording.scrape();
    recording.expect(30);
  }
  await viewed.stop();

  // The old master reports them as set aside, and the new one as lag.
  const old = cluster.master()?.memberId;
  await site.failOver();
  await recording.scrape(old);
  recording.expect(30);
  await recording.settlesAt(30);

  // No broker group has a master for two scrapes.
  for (const id of ['n1', 'n2']) cluster.world.node(id).kill('kill');
  await cluster.pass(5_000);
  for (let left = 2; left > 0; left -= 1) {
    await recording.scrape();
    recording.expect(30);
  }
  await cluster.start('n1', 'n2');
  await recording.settlesAt(30);

  const hanging = await site.worker('orders', {
    selector: 'paid',
    handle: () => new Promise(() => undefined),
  });
  await recording.settlesAt(30);
  hanging.crash();
  const fail = (): Promise<void> => Promise.reject(new Error('no'));
  const failing = await site.worker('orders', { selector: 'paid', handle: fail });
  await cluster.pass(3_000);
  await failing.stop();
  await recording.settlesAt(30);

  const rejecting = await site.worker('orders', { selector: 'paid', handle: fail, maxReconsumeTimes: 0 });
  await recording.settlesAt(0);
  await rejecting.stop();
  await site.do(({ session }) =>
    execute(resendLetters(session.admin, 'billing', {}, { toTopic: false, force: false })),
  );
  await recording.settlesAt(30);
  await site.worker('orders', { selector: 'paid' });
  await recording.settlesAt(0);
  return recording;
}

const title = "the manual's query for KEDA counts each unfinished message once";
if (spawnSync('promtool', ['--version']).status === 0) {
  test.serial(title, (t) =>
    Workshop.run(
      async (site) => {
        const query = /query: \|\n([^`]*)/.exec(readFileSync(PAGE, 'utf8'))?.[1] ?? '';
        const recording = await record(site);
        t.is(recording.faultsOf(query), '');
        // Each part of the query is needed.
        for (const [part, simpler] of [
          ['|ledgermq_consumer_set_aside_messages', ''],
          ['|%RETRY%billing', ''],
          [', node_id', ''],
          ['[1m:5s]', '[5s:5s]'],
        ] as const)
          t.regex(recording.faultsOf(query.replace(part, simpler)), /got:/, part);
      },
      { groups: 2 },
    ),
  );
} else test.skip(`${title} (needs promtool)`, () => undefined);
