import { mkdtempSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { Admin } from '@ledgermq/client';
import { scratchFolder, until } from '@ledgermq/harness';
import { clientOptions, waitForMasters, waitForRoutes } from '@ledgermq/harness/cluster';
import test from 'ava';
import { storedPayloads } from '../../src/interop/stored-payloads.ts';
import { startOperated } from '../operations/operator.ts';
import { declareJobs, expectJobsWork, sendJobs } from './declared-jobs.ts';

test('a restored cluster has the keys, schedules, limits and levels of its backup', async (t) => {
  const { cluster, run } = await startOperated(t, { nodes: 3, groups: 2 });
  await waitForRoutes(cluster);
  await using admin = new Admin(clientOptions(cluster));
  await declareJobs(admin);
  const sent = await sendJobs(cluster);
  await until(async () => (await storedPayloads(cluster, 'ticks')).length > 0, 'the schedule has sent');
  const backup = scratchFolder(t);
  await run('backup', backup);
  // Only the backup has these now.
  await admin.deleteTopic('jobs');
  await admin.deleteSchedule('ticks', 'second');

  const { nodes } = cluster.layout;
  await Promise.all(nodes.map(({ id }) => cluster.killNode(id)));
  for (const [at, { id, dataDir }] of nodes.entries()) {
    renameSync(dataDir, mkdtempSync(`${dataDir}.lost-`));
    // The first node starts empty.
    if (at > 0) await run('restore', backup, '-c', join(dataDir, '..', 'config', `${id}.json`), '--yes');
  }
  await Promise.all(nodes.map(({ id }) => cluster.startNode(id)));
  await waitForMasters(cluster);
  await until(() => admin.describeTopic('jobs'), 'the topic is back');
  await expectJobsWork(t, cluster, sent);
});
