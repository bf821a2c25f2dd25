import test from 'ava';
import { ResponseCode } from '@ledgermq/protocol';
import { diskGuardDefaults } from '../../src/replica/storage/disk-guard.ts';
import { ask, CHANGING_REQUESTS, CHECKS } from './changing-requests.ts';
import { ServedCluster } from './served-cluster.ts';

const { diskReserveBytes, diskCheckMs } = diskGuardDefaults;
const STORES_NEW_MESSAGE = /send|batch(?! of acknowledgements)|half message|dead letter from/;

async function leaveRoom({ cluster }: ServedCluster, bytes: number): Promise<void> {
  for (const { disk } of cluster.members) disk.setCapacity(bytes);
  await cluster.pass(diskCheckMs);
}

for (const { name, prepare, effects } of CHANGING_REQUESTS) {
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

test('a change is refused at once, not left open, when the log may use no more of the reserve', async (t) => {
  const served = await ServedCluster.start({}, 0, 'SYNC_MASTER');
  await leaveRoom(served, diskReserveBytes / 2 - 1);
  const { live } = served.cluster.member('n1');
  const outcomes: unknown[] = [];
  live.proposer.propose({ type: 'deleteTopic', topicName: 'T' }, (outcome) => outcomes.push(outcome));
  t.like(outcomes, [{ type: 'refused', reason: 'disk-full' }]);
});
