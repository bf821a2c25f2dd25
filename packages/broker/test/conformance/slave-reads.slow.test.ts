import { Buffer } from 'node:buffer';
import test from 'ava';
import {
  decodeReceivedMessages,
  encodeHeartbeat,
  readRecords,
  ResponseCode,
  type ReceivedMessage,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { pullFields } from '../server-fixture.ts';
import { receive, settle, type LeaseRequest } from './lease-samples.ts';
import { testRoles, type Start } from './master-roles.ts';
import { ServedCluster, type TestClient } from './served-cluster.ts';

const COUNT = 300;
/** Together, the messages exceed what a replica keeps in memory. */
const BODY = 'x'.repeat(1_000);
const PLACE = { consumerGroup: 'g', topic: 'T', queueId: '0' };

interface Pulled {
  readonly code: number;
  readonly next: number;
  readonly broker: number;
  readonly count: number;
}

async function pull(
  served: ServedCluster,
  client: TestClient,
  offset: number,
  more: Readonly<Record<string, string>> = {},
): Promise<Pulled> {
  const fields = pullFields({ queueOffset: String(offset), sysFlag: '4', subscription: '*', ...more });
  const { code, extFields, body } = await served.answer(client, served.request(client, 11, fields));
  return {
    code,
    next: Number(extFields['nextBeginOffset']),
    broker: Number(extFields['suggestWhichBrokerId']),
    count: code === 0 ? readRecords(body).length : 0,
  };
}

/** n1 is the master; the others have the broker ids 2 and 3. */
async function filled(start: Start, settings: Readonly<Record<string, unknown>>): Promise<ServedCluster> {
  const served = await start(settings);
  const producer = served.connect('n1');
  for (let i = 0; i < COUNT; i += 1) {
    await served.send(producer, { properties: `UNIQ_KEY\u0001${i}\u0002` }, BODY);
  }
  await commit(served, producer, 0);
  return served;
}

async function commit(served: ServedCluster, client: TestClient, offset: number): Promise<void> {
  await served.answer(client, served.request(client, 15, { ...PLACE, commitOffset: String(offset) }));
  await served.cluster.pass(1_000);
}

testRoles(
  'a consumer that is far behind reads from a slave, and returns to the master near the end',
  async (t, start) => {
    const served = await filled(start, { slaveReadEnable: true });
    const master = served.connect('n1');
    const first = await pull(served, master, 0);
    t.true(first.count > 0);
    t.is(first.broker, 2);
    const slave = served.connect('n2');
    const forwarded = served.forwarded;
    let { next, broker } = first;
    let fromSlave = 0;
    while (broker === 2) {
      const pulled = await pull(served, slave, next);
      t.is(pulled.code, 0);
      fromSlave += pulled.count;
      ({ next, broker } = pulled);
    }
    t.is(served.forwarded, forwarded, 'the slave serves its own copy');
    t.is(broker, 0);
    t.true(fromSlave > COUNT / 2, `${fromSlave} messages`);
    t.is((await pull(served, master, next)).broker, 0, 'and the master keeps it');
  },
);

testRoles('a slave never says that there are no more messages: the master does', async (t, start) => {
  const served = await filled(start, { slaveReadEnable: true });
  const slave = served.connect('n2');
  const { forwarded } = served;
  t.is((await pull(served, slave, COUNT)).code, 19);
  t.is(served.forwarded, forwarded + 1);
});

testRoles('a group that has no offset yet begins at the master', async (t, start) => {
  const served = await filled(start, { slaveReadEnable: true });
  const { forwarded } = served;
  t.is((await pull(served, served.connect('n2'), 0, { consumerGroup: 'new' })).code, 0);
  t.is(served.forwarded, forwarded + 1);
});

testRoles('a pull that commits an offset goes to the master', async (t, start) => {
  const served = await filled(start, { slaveReadEnable: true });
  const slave = served.connect('n2');
  const { forwarded } = served;
  t.is((await pull(served, slave, 1, { sysFlag: '5', commitOffset: '0' })).code, 0);
  t.is(served.forwarded, forwarded + 1);
});

test('a slave refuses the pulls of a group that takes leases, and a promoted one keeps its leases', async (t) => {
  const served = await filled((settings) => ServedCluster.start(settings, 0, 'SYNC_MASTER'), {
    slaveReadEnable: true,
  });
  const [master, slave] = [served.connect('n1'), served.connect('n2')];
  const ask = async (client: TestClient, { code, fields, body }: LeaseRequest): Promise<RemotingCommand> => {
    const answer = await served.answer(client, served.request(client, code, fields, body));
    await served.cluster.pass(500);
    return answer;
  };
  const take = async (client: TestClient): Promise<ReceivedMessage[]> =>
    decodeReceivedMessages(await ask(client, receive({ count: 2 })));
  const acknowledge = (messages: readonly ReceivedMessage[]): LeaseRequest =>
    settle(messages.map((one) => ({ ...one, action: 'acknowledge' })));
  const first = await take(master);
  t.is((await pull(served, slave, 1)).code, ResponseCode.NO_PERMISSION, 'while it has leases');
  await ask(master, acknowledge(first));
  t.is((await pull(served, slave, 1)).code, ResponseCode.NO_PERMISSION, 'between two takes');
  const second = await take(master);
  served.kill('n1');
  await served.cluster.until('the master is missed', () =>
    served.cluster.member('n2').live.leadership.masterAway(),
  );
  t.is((await pull(served, slave, 3)).code, ResponseCode.NO_PERMISSION, 'while the master is away');
  await served.cluster.until(
    'it is promoted',
    () => served.cluster.member('n2').live.administration.promote() === null,
  );
  await served.cluster.leader();
  t.like(await take(slave), [{ queueOffset: 4 }, { queueOffset: 5 }]);
  await ask(slave, acknowledge(second));
  t.is(served.cluster.member('n2').live.offsets.get('g', 'T', 0), 4);
});

testRoles('without slaveReadEnable the master serves everybody', async (t, start) => {
  const served = await filled(start, {});
  const { forwarded } = served;
  t.is((await pull(served, served.connect('n1'), 0)).broker, 0);
  t.is((await pull(served, served.connect('n2'), 1)).broker, 0);
  t.is(served.forwarded, forwarded + 1);
});

testRoles('a reset during slave reads is followed once, and later commits count', async (t, start) => {
  const served = await filled(start, { slaveReadEnable: true });
  const [admin, master, slave] = [served.connect('n1'), served.connect('n1'), served.connect('n2')];
  const heartbeat = encodeHeartbeat({
    clientID: 'c',
    producerDataSet: [],
    consumerDataSet: [
      {
        groupName: 'g',
        consumeType: 'CONSUME_PASSIVELY',
        messageModel: 'CLUSTERING',
        consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
        subscriptionDataSet: [],
        unitMode: false,
      },
    ],
    heartbeatFingerprint: 0,
    withoutSub: false,
  });
  for (const client of [master, slave])
    await served.answer(client, served.request(client, 34, {}, heartbeat));
  await commit(served, master, 50);
  let offset = 10;
  for (const target of ['an earlier offset', 'the stored offset']) {
    const reset = {
      topic: 'T',
      group: 'g',
      timestamp: '-1',
      isForce: 'true',
      queueId: '0',
      offset: String(offset),
    };
    t.is((await served.answer(admin, served.request(admin, 222, reset))).code, 0);
    await served.cluster.pass(200);
    // The consumer has received the new offset from the master and continues at its slave.
    const { next } = await pull(served, slave, offset);
    t.true(next > offset);
    await commit(served, master, next);
    const stored = await served.answer(admin, served.request(admin, 14, PLACE));
    t.is(stored.extFields['offset'], String(next), `after a reset to ${target}`);
    const { forwarded } = served;
    t.is((await pull(served, slave, next + 1)).code, 0);
    t.is(served.forwarded, forwarded, 'the slave serves again');
    offset = next;
  }
  t.like(await pull(served, master, COUNT), { code: 19, next: COUNT });

  // A pull was in flight during the reset, and the consumer commits its old position again.
  const reset = { topic: 'T', group: 'g', timestamp: '0', isForce: 'true' };
  t.is((await served.answer(admin, served.request(admin, 222, reset))).code, 0);
  t.like(await pull(served, master, COUNT), { code: 21, next: 0 });
  await commit(served, master, COUNT);
  t.is((await served.answer(admin, served.request(admin, 14, PLACE))).extFields['offset'], '0');
});

test('a consumer at a slave is sent back only once after a promotion', async (t) => {
  const served = await filled((settings) => ServedCluster.start(settings, 0, 'ASYNC_MASTER'), {
    slaveReadEnable: true,
  });
  await commit(served, served.connect('n1'), COUNT);
  await served.loseMaster();
  const [master, slave] = [served.connect('n2'), served.connect('n3')];
  for (const key of ['a', 'b']) await served.send(master, { properties: `UNIQ_KEY\u0001${key}\u0002` }, BODY);
  await served.cluster.level();
  // The consumer has two messages that only the old master had.
  t.like(await pull(served, slave, COUNT + 2), { code: 21, next: COUNT });
  t.like(await pull(served, slave, COUNT), { code: 0, next: COUNT + 2 });
  t.like(await pull(served, slave, COUNT + 2), { code: 19, next: COUNT + 2 });
});

test('a fixed master sends consumers to the slave that their group names, but not to one that is silent', async (t) => {
  const served = await filled((settings) => ServedCluster.start(settings, 0, 'SYNC_MASTER'), {
    slaveReadEnable: true,
  });
  const master = served.connect('n1');
  const suggested = async (whichBrokerWhenConsumeSlowly: number): Promise<number> => {
    const group = Buffer.from(JSON.stringify({ groupName: 'g', whichBrokerWhenConsumeSlowly }));
    t.is((await served.answer(master, served.request(master, 200, {}, group))).code, 0);
    return (await pull(served, master, 0)).broker;
  };
  t.deepEqual([await suggested(0), await suggested(3), await suggested(9), await suggested(1)], [0, 3, 2, 2]);
  const { forwarded } = served;
  t.like(await pull(served, served.connect('n2'), 1), { code: 0, broker: 2 });
  t.is(served.forwarded, forwarded);
  // Its connection stays open, like that of a frozen process.
  served.cluster.cut('n2');
  await served.cluster.pass(3_000);
  t.is((await pull(served, master, 0)).broker, 3);
  t.is(await suggested(2), 3);
  served.cluster.cut('n3');
  await served.cluster.pass(3_000);
  t.is((await pull(served, master, 0)).broker, 0);
});
