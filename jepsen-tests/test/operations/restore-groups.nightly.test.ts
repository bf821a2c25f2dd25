import { mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { DefaultMQProducer } from '@ledgermq/client';
import { scratchFolder, until } from '@ledgermq/harness';
import { freeClientPorts } from '@ledgermq/protocol';
import test from 'ava';
import { startOperated } from './operator.ts';

/** Several batches. */
const TIMERS = 1_500;
/** All at once would overload a cold cluster that shares its cores with other tests. */
const SENDS_IN_FLIGHT = 100;

test('backups go on while groups are added and retired, and the old files restore the cluster as it was', async (t) => {
  t.timeout(180_000);
  const { cluster, admin, attempt, ...operator } = await startOperated(t, { nodes: 3, groups: 2 });
  const backup = scratchFolder(t);
  const run = async (...args: string[]) => (await operator.run(...args, '--json')).json[0];
  const restore = async (...args: string[]): Promise<void> => {
    const { nodes } = cluster.layout;
    await Promise.all(nodes.map(({ id }) => cluster.killNode(id)));
    for (const [at, { id, dataDir }] of nodes.entries()) {
      renameSync(dataDir, mkdtempSync(`${dataDir}.lost-`));
      // The first node starts empty.
      if (at > 0)
        await run('restore', backup, '-c', join(dataDir, '..', 'config', `${id}.json`), '--yes', ...args);
    }
    await Promise.all(nodes.map(({ id }) => cluster.startNode(id)));
  };
  const has = (names: readonly string[]): Promise<boolean> =>
    until(async () => {
      admin.cluster.forgetInfo();
      return (await admin.cluster.brokers()).join() === names.join();
    }, `the cluster has ${names.join()}`);
  const timers = async (): Promise<number> => (await admin.brokers.retirement('broker-c')).timers;

  await run('topics', 'create', 'reminders', '--queues', '1', '--broker', 'broker-b');
  await using producer = new DefaultMQProducer('calendar', { namesrvAddr: cluster.namesrvAddr });
  const message = { topic: 'reminders', body: 'later', delayTimeMs: 3_600_000 };
  for (let sent = 0; sent < TIMERS; sent += SENDS_IN_FLIGHT)
    await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, () => producer.send(message)));
  await run('backup', backup);
  const [port] = await freeClientPorts('127.0.0.1', 1);
  await run('brokers', 'add', 'broker-c', '--port', String(port), '--yes');
  const retire = ['brokers', 'retire', 'broker-b', '--to', 'broker-c', '--grace', '1s', '--yes'];
  await attempt(retire, /move delayed messages/);
  const during = await run('backup', backup);
  t.like(during, { brokers: ['a', 'c', 'b'].map((name) => ({ brokerName: `broker-${name}` })) });
  await run(...retire);
  await run('backup', backup);
  await run('backup', backup);

  await restore();
  await has(['broker-a', 'broker-c']);
  t.is(await timers(), TIMERS);
  await run('backup', backup);

  await restore('--to-time', String(during?.['time']));
  await has(['broker-a', 'broker-b', 'broker-c']);
  t.like(await admin.brokers.retirement('broker-b'), { retiring: true, closed: true });
  await run(...retire);
  t.is(await timers(), TIMERS);
});
