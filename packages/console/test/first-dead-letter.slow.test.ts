import { Consumer, SimpleConsumer, Worker } from '@ledgermq/client';
import test from 'ava';
import type * as Api from '../src/api/types.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

test('consumers of dead letters that start before the first one get it', async (t) => {
  const { cluster } = await startCluster({ nodes: 1, groups: 1 });
  const api = await TestConsole.start(cluster);
  t.teardown(async () => {
    await api.close();
    await cluster.stop();
  });
  const letters = '%DLQ%failing';
  const receive = async (group: string, topic: string, waitMs: number): Promise<Api.ReceivedMessage[]> =>
    (
      await api.ok<Api.ReceivedMessages>(
        `POST /groups/${group}/topics/${encodeURIComponent(topic)}/receive`,
        { waitMs },
      )
    ).items;
  t.deepEqual(await receive('http', letters, 0), []);

  const options = { namesrvAddr: cluster.namesrvAddr };
  const got = new Set<string>();
  await using worker = new Worker('worker', options);
  await using pulling = new Consumer('pulling', options);
  await using simple = new SimpleConsumer('simple', options).subscribe(letters);
  worker.subscribe(letters, () => void got.add('worker'));
  pulling.subscribe(letters, () => void got.add('pulling'));
  await Promise.all([worker.start(), pulling.start(), simple.start()]);
  const waiting = receive('http', letters, 20_000);

  await api.ok('POST /topics', { topic: 'jobs', queues: 1 });
  await api.ok('POST /topics/jobs/messages', { body: 'letter' });
  const settle = 'POST /groups/failing/topics/jobs/settle';
  const throttled = (await receive('failing', 'jobs', 20_000)).map(({ receipt }) => receipt);
  const throttledAt = performance.now();
  await api.ok(settle, { receipts: throttled, action: 'throttle', ms: 300 });
  const receipts = (await receive('failing', 'jobs', 20_000)).map(({ receipt }) => receipt);
  t.true(performance.now() - throttledAt >= 290);
  for (let i = 0; i < 2; i += 1)
    t.like(await api.ok(settle, { receipts, action: 'dead-letter' }), { results: ['dead-letter'] });
  t.like(await waiting, [{ body: 'letter' }]);
  const [letter] = await simple.receive({ max: 1, timeout: 20_000 });
  t.is(letter?.body.toString(), 'letter');
  await letter?.ack();
  await until(() => Promise.resolve(got.size === 2));
});
