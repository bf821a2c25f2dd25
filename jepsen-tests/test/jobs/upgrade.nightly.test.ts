import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Admin, Producer, Worker } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { clientOptions, waitForCatchUp, waitForMasters, waitForRoutes } from '@ledgermq/harness/cluster';
import test from 'ava';
import { earlierBuild } from '../../src/chaos/nodes/earlier-build.ts';
import { storedPayloads } from '../../src/interop/stored-payloads.ts';
import { startOperated } from '../operations/operator.ts';
import { declareJobs, expectJobsWork, sendJobs } from './declared-jobs.ts';

/** A master of the earlier build names the attribute that it does not know. */
const EARLIER_OR_UPGRADE = /unknown attribute|not "PRIORITY"|upgrade finalize/;

test('during a rolling upgrade each feature is refused with a sentence, and afterwards it works', async (t) => {
  t.timeout(600_000);
  using earlier = earlierBuild(process.env['UPGRADE_FROM'] ?? '383c0dd2');
  let program = join(earlier.root, 'packages/broker/dist/program/main.js');
  const { cluster, run } = await startOperated(t, { nodes: 3, groups: 2, nodeModulePath: () => program });
  await waitForRoutes(cluster);
  const options = { ...clientOptions(cluster), logger: false } as const;
  await using admin = new Admin(options);
  await using producer = new Producer('shop', options);
  for (const topic of ['old', 'copies']) await admin.ensureTopic(topic);
  await producer.send({ topic: 'old', body: 'of the earlier build' });

  const refuses = async (
    features: Readonly<Record<string, () => Promise<unknown>>>,
    message: RegExp,
  ): Promise<void> => {
    for (const [name, use] of Object.entries(features)) await t.throwsAsync(use, { message }, name);
  };
  const declarations = {
    levels: () => admin.ensureTopic('jobs', { priorityLevels: 4 }),
    window: () => admin.ensureTopic('old', { deduplicationWindow: 60_000 }),
    schedule: () => admin.ensureSchedule('old', 'tick', { every: 1_000, message: { body: 'tick' } }),
    limits: () => admin.ensureGroup('runners', { limits: { old: { concurrency: 2 } } }),
    factor: () => admin.ensureGroup('runners', { priorityFactor: 50 }),
  };
  await refuses(declarations, EARLIER_OR_UPGRADE);

  // A worker without retries runs throughout, and its message must not become a dead letter.
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const warn = (details: object): void => void warnings.push(JSON.stringify(details));
  const logger = { debug: ignore, info: ignore, warn, error: warn };
  await using worker = new Worker('copiers', { ...options, logger, maxReconsumeTimes: 0 });
  const stepIsRefused = async (): Promise<void> => {
    warnings.length = 0;
    await until(
      () => warnings.some((text) => /cannot store what handlers emit.*upgrade/.test(text)),
      'a step is refused',
    );
  };
  await worker.subscribe('old', ({ body }, { emit }) => emit({ topic: 'copies', body })).start();
  await stepIsRefused();

  program = fileURLToPath(import.meta.resolve('@ledgermq/broker/main'));
  for (const { id } of cluster.layout.nodes) {
    await cluster.node(id).stop();
    await cluster.startNode(id);
    await waitForMasters(cluster);
    await waitForCatchUp(cluster);
    await refuses(declarations, EARLIER_OR_UPGRADE);
  }
  await refuses(declarations, /upgrade finalize/);
  await refuses(
    { priority: () => producer.send({ topic: 'old', body: 'x', priority: 1 }) },
    /has no priorities/,
  );
  await refuses(
    { key: () => producer.send({ topic: 'old', body: 'x', deduplicationKey: 'k' }) },
    /ignores deduplication keys/,
  );
  await stepIsRefused();
  t.deepEqual(await storedPayloads(cluster, 'copies'), []);
  t.is(await admin.describeTopic('jobs'), null);

  await run('upgrade', 'finalize');
  await declareJobs(admin);
  await expectJobsWork(t, cluster, await sendJobs(cluster));

  // A topic and a message of the earlier build take part too.
  await admin.ensureTopic('old', { deduplicationWindow: 60_000 });
  const keyed = { topic: 'old', body: 'keyed', deduplicationKey: 'k' };
  t.like(
    [await producer.send(keyed), await producer.send(keyed)],
    [{ duplicate: false }, { duplicate: true }],
  );
  await until(async () => (await admin.lag('copiers')).lag === 0, 'all messages are copied');
  t.deepEqual((await storedPayloads(cluster, 'copies')).toSorted(), ['keyed', 'of the earlier build']);
});
