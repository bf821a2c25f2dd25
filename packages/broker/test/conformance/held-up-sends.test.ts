import test from 'ava';
import {
  CommandFlag,
  createRequest,
  earlierAttemptsFlag,
  encodeSendHeaderV2,
  RequestCode,
  ResponseCode,
  SysFlag,
} from '@ledgermq/protocol';
import { sendHeader } from '../server-fixture.ts';
import { ServedCluster, type TestClient } from './served-cluster.ts';

const HOUR_MS = 3_600_000;

/** Starts a group whose window holds two messages. The result sends over a new connection, and returns the response code. */
async function start(sysFlag: number, skewMs: number) {
  const served = await ServedCluster.start();
  await served.cluster.pass(2_000);
  served.cluster.member('n1').live.proposer.propose({ type: 'resizeDedupWindow', messages: 2 });
  await served.cluster.pass(20);
  const bornTimestamp = served.cluster.clock.now() + skewMs;
  return async (node: string, key: string, flag = 0): Promise<number> => {
    const client = served.connect(node);
    const fields = encodeSendHeaderV2(
      sendHeader({ sysFlag, bornTimestamp, properties: `UNIQ_KEY\u0001${key}\u0002` }),
    );
    const opaque = served.request(client, RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(key), flag);
    return (await served.answer(client, opaque)).code;
  };
}

test('a forwarded send that is older than the full window is stored', async (t) => {
  const send = await start(SysFlag.UNIQ_KEY_PER_SEND, -2_000);
  for (const key of 'ABCDD') t.is(await send('n2', key), ResponseCode.SUCCESS);
});

test('an attempt that follows its forgotten retry is refused, whatever its way and its clock', async (t) => {
  for (const [sysFlag, flag, node] of [
    [SysFlag.UNIQ_KEY_PER_SEND, earlierAttemptsFlag(1), 'n1'],
    [SysFlag.UNIQ_KEY_PER_CLIENT, CommandFlag.repeated, 'n2'],
  ] as const) {
    const send = await start(sysFlag, HOUR_MS);
    await send('n1', 'A', flag);
    for (const key of 'BCD') await send('n1', key);
    t.is(await send(node, 'A'), ResponseCode.SERVICE_NOT_AVAILABLE);
    await send(node, 'A');
    t.is(await send(node, 'A'), ResponseCode.SUCCESS, 'a client that insists is not stuck');
  }
});

test('an attempt that follows its retry gets the copy while the window has it', async (t) => {
  const send = await start(SysFlag.UNIQ_KEY_PER_SEND, 0);
  await send('n2', 'A', earlierAttemptsFlag(1));
  t.is(await send('n1', 'A'), ResponseCode.SUCCESS);
});

test('the next master refuses an attempt that follows its forgotten retry', async (t) => {
  for (const [sysFlag, retryFlag] of [
    [SysFlag.UNIQ_KEY_PER_SEND, earlierAttemptsFlag(1)],
    [SysFlag.UNIQ_KEY_PER_CLIENT, CommandFlag.repeated],
    [0, CommandFlag.repeated],
  ] as const) {
    const served = await ServedCluster.start();
    await served.cluster.pass(2_000);
    served.cluster.member('n1').live.proposer.propose({ type: 'resizeDedupWindow', messages: 2 });
    const send = (client: TestClient, number: number, flag = 0) => {
      const fields = encodeSendHeaderV2(sendHeader({ sysFlag, properties: `UNIQ_KEY\u0001${number}\u0002` }));
      const request = createRequest(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(`${number}`), number);
      return served.answer(client, served.deliver(client, { ...request, flag }));
    };
    const client = served.connect('n1');
    for (const number of [1, 2, 3, 4]) await send(client, number, number === 2 ? retryFlag : 0);
    await served.loseMaster();
    const late = await send(served.relink(client, (await served.cluster.leader()).id), 2);
    t.is(late.code, ResponseCode.SERVICE_NOT_AVAILABLE);
    t.deepEqual(await served.stored(), ['1', '2', '3', '4']);
  }
});
