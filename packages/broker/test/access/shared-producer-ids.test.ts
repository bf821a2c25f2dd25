import {
  CLIENT_LANGUAGE,
  CLIENT_PROTOCOL,
  encodeHeartbeat,
  encodeSendHeaderV2,
  grpcSenderOf,
  RequestCode,
  SHARES_ID,
  SysFlag,
} from '@ledgermq/protocol';
import test from 'ava';
import { sendHeader } from '../server-fixture.ts';
import { World } from './world.ts';

test('a user who reports a client id as shared ends the deduplication of its own sends only', async (t) => {
  const world = await World.start();
  const groups = { producerDataSet: [{ groupName: 'p' }], consumerDataSet: [] };
  const beat = encodeHeartbeat({ clientID: 'id', ...groups, heartbeatFingerprint: 0, withoutSub: false });
  const shared = { [CLIENT_LANGUAGE]: 'NODE_JS', [CLIENT_PROTOCOL]: 'grpc', [SHARES_ID]: 'true' };
  const header = sendHeader({
    sysFlag: SysFlag.UNIQ_KEY_PER_CLIENT,
    producerGroup: `${grpcSenderOf('id')}~stream`,
    properties: 'UNIQ_KEY\u0001A\u0002',
  });
  await world.addUser('stranger', ['Pub Topic:other']);
  const offsets: unknown[] = [];
  for (const reporter of ['stranger', 'root']) {
    t.is((await world.ask(world.connect(reporter), RequestCode.HEART_BEAT, shared, beat)).code, 0);
    for (const node of ['n1', 'n2']) {
      const sent = await world.ask(
        world.connect('root', node),
        RequestCode.SEND_MESSAGE_V2,
        encodeSendHeaderV2(header),
        Buffer.from('x'),
      );
      offsets.push(sent.extFields['queueOffset']);
    }
  }
  t.deepEqual(offsets, ['0', '0', '1', '2']);
});
