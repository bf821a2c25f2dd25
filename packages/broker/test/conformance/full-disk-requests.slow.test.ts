import test from 'ava';
import {
  decodeReceivedMessages,
  decodeSettleResults,
  decodeStepResults,
  ResponseCode,
} from '@ledgermq/protocol';
import { diskGuardDefaults } from '../../src/replica/storage/disk-guard.ts';
import { ask, CHANGING_REQUESTS, CHECKS } from './changing-requests.ts';
import { output, steps } from './job-samples.ts';
import { receive, settle } from './lease-samples.ts';
import { ServedCluster } from './served-cluster.ts';

const { diskReserveBytes, diskCheckMs } = diskGuardDefaults;
const STORES_NEW_MESSAGE =
  /(?<!re)send(?!-back| to a retry topic)|batch(?! of acknowledgements)|half message|a replay/;

async function leaveRoom({ cluster }: ServedCluster, bytes: number): Promise<void> {
  for (const { disk } of cluster.members) disk.setCapacity(bytes);
  await cluster.pass(diskCheckMs);
}

for (const { name, prepare, effects } of CHANGING_REQUESTS) {
  // They have tests of their own.
  if (name === 'a dead letter from a lease' || name === 'a step') continue;
  const isRefused = STORES_NEW_MESSAGE.test(name);
  test(`${name} ${isRefused ? 'is refused' : 'uses the reserve'} when all disks are nearly full`, async (t) => {
    const served = await ServedCluster.start(/checks|user/.test(name) ? CHECKS : {}, 0, 'SYNC_MASTER');
    const request = await prepare(served);
    await leaveRoom(served, diskReserveBytes - 1);
    const { code, remark } = await ask(served, request);
    if (isRefused) t.regex(remark ?? '', /disk is full/);
    else t.is(code, ResponseCode.SUCCESS, remark ?? '');
    t.is(effects(served.cluster.member('n1').live), isRefused ? 0 : 1);
  });
}

test('when all disks are nearly full, leased messages are settled, also as dead letters', async (t) => {
  const served = await ServedCluster.start({}, 0, 'SYNC_MASTER');
  const { live } = served.cluster.member('n1');
  for (const body of ['done', 'rejected', 'exhausted']) await served.cluster.send({ topic: 'T', body });
  const messages = decodeReceivedMessages(await ask(served, receive()));
  await leaveRoom(served, diskReserveBytes - 1);
  const actions = ['acknowledge', 'dead-letter', 'retry'] as const;
  const answer = await ask(
    served,
    settle(
      messages.map((one, i) => ({ ...one, action: actions[i] ?? 'retry' })),
      0,
    ),
  );
  t.deepEqual(decodeSettleResults(answer.body, 3), ['done', 'dead-letter', 'dead-letter']);
  t.is(live.tables.leases.count, 0);
  t.is(live.queues.bounds('%DLQ%g', 0)?.maxOffset, 2);
});

test('when all disks are nearly full, a step is refused like a send, and its input stays leased', async (t) => {
  const served = await ServedCluster.start({}, 0, 'SYNC_MASTER');
  await served.cluster.send({ topic: 'T' });
  const messages = decodeReceivedMessages(await ask(served, receive()));
  await leaveRoom(served, diskReserveBytes - 1);
  const answer = await ask(served, steps(messages.map((one) => ({ ...one, outputs: [output('T', 'out')] }))));
  t.regex(JSON.stringify(decodeStepResults(answer.body, 1)), /disk is full/);
  t.like(served.cluster.member('n1').live.tables.leases.of('g', 'T', 0), { heldCount: 1 });
});

test('a change is refused at once, not left open, when the log may use no more of the reserve', async (t) => {
  const served = await ServedCluster.start({}, 0, 'SYNC_MASTER');
  await leaveRoom(served, diskReserveBytes / 2 - 1);
  const { live } = served.cluster.member('n1');
  const outcomes: unknown[] = [];
  live.proposer.propose({ type: 'deleteTopic', topicName: 'T' }, (outcome) => outcomes.push(outcome));
  t.like(outcomes, [{ type: 'refused', reason: 'disk-full' }]);
});
