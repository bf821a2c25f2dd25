import type { ExecutionContext } from 'ava';
import { readRecords } from '@ledgermq/protocol';
import type { GroupReplica } from '../../src/replica/replica.ts';
import { readQueue } from '../read-queue.ts';
import type { RecordedRelease } from './release-directory.ts';

/** The cluster version of each recorded release. */
export const VERSIONS: Readonly<Record<string, number>> = {
  c484ee7: 2,
  e2a4339b: 2,
  '383c0dd2': 3,
  a34c7ca3: 4,
  fcb995a4: 5,
  '08230166': 6,
  a87ef161: 7,
};

/** Checks that a replica has all that record-release.ts has stored. */
export async function checkContent(
  t: ExecutionContext,
  replica: GroupReplica,
  commit: string,
  { queues }: RecordedRelease,
): Promise<void> {
  const version = VERSIONS[commit] ?? 0;
  for (const [queueId, bodies] of queues.entries()) t.deepEqual(await bodiesOf(replica, queueId), bodies);
  t.deepEqual([replica.offsets.get('g', 'T', 0), replica.offsets.get('g', 'T', 1)], [3, 40]);
  if (commit !== 'c484ee7') checkWaiting(t, replica);
  if (version >= 3) checkLeases(t, replica, version);
  if (version >= 4) await checkJobs(t, replica);
}

async function bodiesOf({ queues }: GroupReplica, queueId: number, topic = 'T'): Promise<string[]> {
  const bodies: string[] = [];
  const limits = { countMax: 32, bytesMax: 100_000, filter: null };
  for (;;) {
    const { body } = await readQueue(queues, topic, queueId, bodies.length, limits);
    if (body === null || body.length === 0) return bodies;
    for (const record of readRecords(body, { verifyBody: true })) bodies.push(record.body.toString());
  }
}

function checkWaiting(t: ExecutionContext, replica: GroupReplica): void {
  t.is(replica.timers.size, 4);
  t.deepEqual(
    Array.from(replica.transactions.open(), ({ producerGroup }) => producerGroup),
    ['shop', 'shop'],
  );
  for (const [queueId, name] of ['early', 'late'].entries()) {
    t.is(replica.queueLocks.holderOf(name, 'T', queueId), 'c1');
    t.like(replica.groups.get(name), { retryPolicy: { type: 'CUSTOMIZED', next: [2_000, 4_000] } });
  }
  t.is(replica.groups.get('deleted'), undefined);
  t.is(replica.offsets.get('deleted', 'T', 0), 2);
}

/** Queue 0 has its leases from before the snapshots, queue 1 from after them. */
function checkLeases(t: ExecutionContext, { tables }: GroupReplica, version: number): void {
  // From version 4 on, a message that waits behind its key has no row.
  const passedOver = version < 4 ? [2, 3, 4] : [];
  for (const queueId of [0, 1]) {
    t.like(tables.leases.of('g', 'L', queueId)?.list(0, 10), [
      { offset: 0, held: true, attempts: 1, owner: 'c1' },
      { offset: 1, held: false, attempts: 1, owner: null },
      ...passedOver.map((offset) => ({ offset, held: false, attempts: 0 })),
    ]);
  }
}

async function checkJobs(t: ExecutionContext, replica: GroupReplica): Promise<void> {
  t.is(replica.tables.deduplicationKeys.count, 2);
  for (const [priority, name] of ['early', 'late'].entries()) {
    t.deepEqual(await bodiesOf(replica, priority, 'J'), [`job ${name}`]);
    t.like(replica.tables.schedules.get({ topic: 'J', name }), {
      cron: '0 3 29 2 *',
      timeZone: 'Europe/Berlin',
    });
    t.like(replica.groups.get(`limited-${name}`), {
      attributes: { 'limits.J': 'concurrency:5;rate:100/1000' },
    });
  }
}
