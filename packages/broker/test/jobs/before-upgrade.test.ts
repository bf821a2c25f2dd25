import test from 'ava';
import { ResponseCode } from '@ledgermq/protocol';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { putTopic } from '../conformance/changing-requests.ts';
import {
  definition,
  deleteSchedule,
  groupAttributes,
  moveSchedule,
  output,
  putSchedule,
  steps,
} from '../conformance/job-samples.ts';
import { ServedCluster } from '../conformance/served-cluster.ts';
import { JobGroup, message, PRIORITIES } from './job-group.ts';

test('priorities, keys, steps, schedules and limits are refused below cluster version 4, and work after the upgrade', async (t) => {
  const served = await ServedCluster.start({}, 0, 'elected', { clusterVersion: ClusterVersion.LOWEST });
  await served.cluster.raiseTo(ClusterVersion.V3);
  const group = new JobGroup(served);
  await group.done(message('input'));
  const inputs = await group.receive();
  const requests = [
    putTopic('P', PRIORITIES),
    putTopic('T', '+deduplication.window=1h'),
    steps(inputs.map((input) => ({ ...input, outputs: [output('T', 'output')] }))),
    putSchedule({ definition: definition() }),
    moveSchedule({ action: 'release' }),
    deleteSchedule(),
    groupAttributes({ 'limits.T': 'concurrency:1' }),
    groupAttributes({ 'priority.factor': '50' }),
  ];
  for (const request of requests) {
    const { code, remark } = await group.ask(request);
    t.is(code, ResponseCode.VERSION_NOT_SUPPORTED);
    t.regex(remark ?? '', /\w needs cluster version 4/);
  }
  await served.cluster.finalizeUpgrade();
  for (const request of requests) t.is(await group.refusal(request), '');
  t.deepEqual(await group.bodies(), ['input', 'output']);
});
