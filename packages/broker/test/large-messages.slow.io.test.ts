import { Buffer } from 'node:buffer';
import test from 'ava';
import { createRequest, readRecords, type RemotingCommand } from '@ledgermq/protocol';
import { pullFields } from './server-fixture.ts';
import { sendRequest, SocketCluster } from './socket-cluster.ts';

const MIB = 1024 * 1024;
/** Larger than the default frame limit allows. */
const BODY_BYTES = 17 * MIB;
const ASK_MS = 60_000;

test('a message larger than the default frame limit is forwarded, stored and read if configured', async (t) => {
  const cluster = await SocketCluster.start(t, { maxMessageSize: BODY_BYTES });
  const sender = await cluster.connectTo('n2');
  const body = Buffer.alloc(BODY_BYTES, 'a large message ');
  // On a slow machine, forwarding can time out, or find no master. The retry is deduplicated.
  const askMaster = async (request: RemotingCommand): Promise<RemotingCommand> => {
    for (;;) {
      const response = await sender.request(request, ASK_MS);
      if (response.code !== 14 && response.remark?.startsWith('[UNKNOWN_OUTCOME]') !== true) return response;
    }
  };
  const answer = await askMaster({ ...sendRequest('', 'large'), body });
  t.is(answer.code, 0, answer.remark ?? '');
  const beyond = { ...sendRequest('', 'too large'), body: Buffer.alloc(BODY_BYTES + 1) };
  t.is((await askMaster(beyond)).code, 13);
  const beyondFrames = { ...sendRequest('', 'far too large'), body: Buffer.alloc(BODY_BYTES + 2 * MIB) };
  t.is((await sender.request(beyondFrames, ASK_MS)).code, 13);
  const reader = await cluster.connectTo('n3', { frameBytesMax: 32 * MIB });
  const pull = createRequest(11, pullFields({ sysFlag: '6', subscription: '*', queueOffset: '0' }));
  let pulled = await reader.request(pull, ASK_MS);
  while (pulled.code !== 0) pulled = await reader.request(pull, ASK_MS);
  t.true(readRecords(pulled.body)[0]?.body.equals(body));
  t.deepEqual(cluster.fatal, []);
});
