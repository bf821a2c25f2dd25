import { Buffer } from 'node:buffer';
import test from 'ava';
import { createRequest, encodeEndTransactionHeader, encodeSendHeaderV2 } from '@ledgermq/protocol';
import type { RemotingCommand, SendHeader } from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import { addressOf, delayed } from './conformance/waiting-client.ts';
import { sendHeader } from './server-fixture.ts';
import { IDS, pullAll, SocketCluster } from './socket-cluster.ts';

const MIB = 1024 * 1024;

/** Repeats the request while the group has no master. */
async function ask(connection: Connection, request: RemotingCommand): Promise<RemotingCommand> {
  for (;;) {
    const answer = await connection.request(request, 20_000);
    if (answer.code !== 14) return answer;
  }
}

function send(header: Partial<SendHeader>, letter: string, bytes = 2 * MIB): RemotingCommand {
  return createRequest(310, encodeSendHeaderV2(sendHeader(header)), Buffer.alloc(bytes, letter));
}

test('messages that were accepted are delivered, committed and retried after maxMessageSize is lowered', async (t) => {
  const settings = { maxMessageSize: 4 * MIB };
  const cluster = await SocketCluster.start(t, settings);
  const before = await cluster.connectTo('n1');
  const properties = 'TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002UNIQ_KEY\u0001half\u0002';
  const half = addressOf(await ask(before, send({ sysFlag: 4, properties }, 'h')));
  const consumed = addressOf(await ask(before, send({}, 'c')));
  addressOf(await ask(before, send(delayed(2), 'd')));
  addressOf(await ask(before, send(delayed(2), 'e', 1)));
  await Promise.all(IDS.map((id) => cluster.stopNode(id)));
  settings.maxMessageSize = MIB;
  await Promise.all(IDS.map((id) => cluster.startNode(id)));

  const after = await cluster.connectTo('n1');
  t.is((await ask(after, send({}, 'n'))).code, 13);
  const commit = encodeEndTransactionHeader({
    producerGroup: 'shop',
    tranStateTableOffset: 0,
    commitLogOffset: half,
    msgId: 'half',
    decision: 'commit',
    fromTransactionCheck: false,
  });
  t.like(await ask(after, createRequest(37, commit)), { code: 0 });
  for (const delayLevel of ['1', '-1']) {
    const sendBack = createRequest(36, { offset: String(consumed), group: 'g', delayLevel });
    t.like(await ask(after, sendBack), { code: 0 });
  }
  const letters = (await pullAll(after, 4)).map((body) => body[0]);
  t.deepEqual(letters.sort(), ['c', 'd', 'e', 'h']);
  t.deepEqual(cluster.fatal, []);
});
