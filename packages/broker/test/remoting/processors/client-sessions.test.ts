import test from 'ava';
import { settle } from '@ledgermq/harness';
import { decodeConsumerList } from '@ledgermq/protocol';
import { ServerFixture } from '../../server-fixture.ts';
import { RecordingConnection } from '../../recording-connection.ts';

/** The master asks the other replicas about a member whose connection has closed. Those of the fixture do not respond. */
async function awaitSilentReplicas({ clock }: ServerFixture): Promise<void> {
  clock.advance(100);
  await settle();
}

test('a heartbeat registers its client before it is answered', (t) => {
  const fixture = new ServerFixture();
  fixture.heartbeat('g', ['T']);
  t.is(fixture.connection.written.find((command) => (command.flag & 1) === 1)?.code, 0);
  const list = fixture.ask(38, { consumerGroup: 'g' });
  t.is(list.code, 0);
  t.deepEqual(decodeConsumerList(list.body), ['c1']);
});

test('listing the members of an unknown group fails, as clients expect', (t) => {
  t.is(new ServerFixture().ask(38, { consumerGroup: 'none' }).code, 1);
});

test('the master creates the group and serves a retry topic that is not stored', (t) => {
  const fixture = new ServerFixture();
  fixture.heartbeat('g', ['T']);
  t.true(fixture.group.groups.get('g') !== undefined);
  t.false(fixture.group.topicTable.has('%RETRY%g'));
  const retryTopic = fixture.ask(351, { topic: '%RETRY%g' });
  t.like(JSON.parse(retryTopic.body.toString()), { writeQueueNums: 1, readQueueNums: 1, perm: 6 });
});

test('other replicas know the client but propose nothing', (t) => {
  const fixture = new ServerFixture();
  fixture.lead('n2');
  fixture.awaitClients();
  fixture.heartbeat('g', ['T']);
  t.deepEqual(fixture.group.proposals, []);
  t.deepEqual(decodeConsumerList(fixture.ask(38, { consumerGroup: 'g' }).body), ['c1']);
});

test('a new master creates the groups of earlier heartbeats', (t) => {
  const fixture = new ServerFixture();
  fixture.lead('n2');
  fixture.heartbeat('g', ['T']);
  fixture.lead('n1', 3);
  t.true(fixture.group.groups.get('g') !== undefined);
});

test('no group is created if auto-creation is disabled', (t) => {
  const fixture = new ServerFixture({ autoCreateSubscriptionGroup: false });
  fixture.heartbeat('g', ['T']);
  t.deepEqual(fixture.group.proposals, []);
});

test('members are notified when others join, leave or disconnect', async (t) => {
  const fixture = new ServerFixture();
  const second = new RecordingConnection();
  fixture.heartbeat('g', ['T']);
  fixture.clock.endTurn();
  fixture.heartbeat('g', ['T'], { clientId: 'c2', connection: second });
  fixture.clock.endTurn();
  const notices = fixture.connection.requests;
  t.deepEqual(
    notices.map((notice) => [notice.code, notice.extFields['consumerGroup'], notice.flag & 2]),
    [
      [40, 'g', 2],
      [40, 'g', 2],
    ],
  );
  second.close();
  fixture.server.onClose(second);
  await awaitSilentReplicas(fixture);
  fixture.clock.endTurn();
  t.is(fixture.connection.requests.length, 3);
  t.deepEqual(decodeConsumerList(fixture.ask(38, { consumerGroup: 'g' }).body), ['c1']);
  t.is(fixture.ask(35, { clientID: 'c1', consumerGroup: 'g' }).code, 0);
  t.is(fixture.ask(38, { consumerGroup: 'g' }).code, 1);
});

test('if thousands leave together, each remaining member is notified once, over several iterations', async (t) => {
  const fixture = new ServerFixture();
  const connections = Array.from({ length: 2_000 }, () => new RecordingConnection());
  for (const [i, connection] of connections.entries()) {
    fixture.heartbeat('g', ['T'], { clientId: `c${i}`, connection });
  }
  fixture.clock.advance(1_000);
  const told = (): number => connections.reduce((sum, { requests }) => sum + requests.length, 0);
  const before = told();
  t.is(before, 2_000, 'they came in one turn');
  for (const connection of connections.slice(0, 1_000)) {
    connection.close();
    fixture.server.onClose(connection);
  }
  await awaitSilentReplicas(fixture);
  fixture.clock.endTurn();
  t.true(told() - before <= 256);
  fixture.clock.advance(1_000);
  t.is(told() - before, 1_000);
});

test('a group can disable notifications', (t) => {
  const fixture = new ServerFixture();
  fixture.group.addGroup('g', { notifyConsumerIdsChangedEnable: false });
  fixture.heartbeat('g', ['T']);
  fixture.clock.endTurn();
  t.deepEqual(fixture.connection.requests, []);
});

test('a client without heartbeats is removed after its timeout', (t) => {
  const fixture = new ServerFixture();
  fixture.server.start();
  fixture.heartbeat('g', ['T']);
  fixture.clock.advance(120_000);
  t.is(fixture.ask(38, { consumerGroup: 'g' }).code, 0);
  fixture.clock.advance(20_000);
  t.is(fixture.ask(38, { consumerGroup: 'g' }).code, 1);
  fixture.server.stop();
  t.is(fixture.clock.timerCount, 0);
});

test('an unreadable heartbeat or an invalid group name fails only that request', (t) => {
  const fixture = new ServerFixture();
  t.is(fixture.ask(34, {}, Buffer.from('{')).code, 1);
  const impossible = Buffer.from(
    '{"clientID":"c","consumerDataSet":[{"groupName":"a b"}],"producerDataSet":[]}',
  );
  t.is(fixture.ask(34, {}, impossible).code, 29);
  t.is(fixture.server.status().clients, 0);
});
