import test from 'ava';
import {
  decodeDeadRequest,
  encodeSendHeaderV2,
  RequestCode,
  SysFlag,
  WANTS_FAILURES,
} from '@ledgermq/protocol';
import { post, putTopic } from '../conformance/changing-requests.ts';
import { ServedCluster } from '../conformance/served-cluster.ts';
import { sendHeader } from '../server-fixture.ts';
import { batch, JobGroup, message } from './job-group.ts';

const VOUCHED = { sysFlag: SysFlag.UNIQ_KEY_PER_SEND };

function asking(CORRELATION_ID: string): Record<string, string> {
  return { CORRELATION_ID, REPLY_TO_CLIENT: 'asker', TTL: String(Number.MAX_SAFE_INTEGER) };
}

test('without retry detection, the retry of a request is no duplicate of itself', async (t) => {
  const group = new JobGroup(await ServedCluster.start({ enableSendDeduplication: false }));
  await group.done(putTopic('T', '+deduplication.window=1h'));
  const of = (UNIQ_KEY: string): Record<string, string> => ({
    ...asking(WANTS_FAILURES),
    UNIQ_KEY,
    DEDUP_KEY: 'k',
  });
  const fields = encodeSendHeaderV2(sendHeader({ properties: '', batch: true, ...VOUCHED }));
  const answers = await group.together([
    ...['A', 'A', 'B'].map((id) => message('m', of(id), VOUCHED)),
    { ...batch({ own: of('A'), other: of('B') }), fields },
  ]);
  t.deepEqual(
    answers.map(({ extFields }) => extFields['duplicates']),
    ['0', '0', '1', '01'],
  );
});

test('only a requester that has asked for it is told of a dead letter', async (t) => {
  const group = await JobGroup.start();
  const { served } = group;
  await group.receive();
  const requester = served.connect('n1');
  for (const id of ['of-rocketmq', `${WANTS_FAILURES}1`])
    await served.answer(requester, post(served, requester, message('m', asking(id))));
  await group.settle(await group.receive(), 'dead-letter');
  await group.pass(500);
  const pushed = requester.connection.written.filter(
    ({ code }) => code === RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT,
  );
  t.like(
    pushed.map(({ extFields }) => decodeDeadRequest(extFields)),
    [{ correlationId: `${WANTS_FAILURES}1`, topic: 'T', group: 'g', reason: 'rejected', isFinal: true }],
  );
  t.is(pushed.length, 1);
});
