import test from 'ava';
import { decodeLockedQueues, encodeLockQueues } from '@ledgermq/protocol';
import { RecordingConnection } from '../../recording-connection.ts';
import { ServerFixture, withTopic } from '../../server-fixture.ts';

const queue = (queueId: number) => ({ brokerName: 'broker-a', topic: 'T', queueId });
const MINUTE = 60_000;

function bodyOf(clientId: string, ids: readonly number[]): Buffer {
  return encodeLockQueues({ consumerGroup: 'g', clientId, onlyThisBroker: false, mqSet: ids.map(queue) });
}

function lock(fixture: ServerFixture, clientId: string, ids: readonly number[]): number[] {
  return decodeLockedQueues(fixture.ask(41, {}, bodyOf(clientId, ids)).body).map(({ queueId }) => queueId);
}

function unlock(fixture: ServerFixture, clientId: string, ids: readonly number[]): number {
  return fixture.ask(42, {}, bodyOf(clientId, ids)).code;
}

test('one client at a time has a queue', (t) => {
  const fixture = new ServerFixture();
  t.deepEqual(lock(fixture, 'c1', [0, 1]), [0, 1]);
  t.deepEqual(lock(fixture, 'c2', [1, 2]), [2]);
  t.is(unlock(fixture, 'c1', [1]), 0);
  t.deepEqual(lock(fixture, 'c2', [1]), [1]);
});

test('a renewed lock is not stored again', (t) => {
  const fixture = new ServerFixture();
  lock(fixture, 'c1', [0, 1]);
  lock(fixture, 'c1', [0, 1]);
  t.deepEqual(fixture.group.proposals, ['lockQueues g c1 T 0,1']);
});

test('a new master grants a locked queue to nobody else until the lock has certainly ended', (t) => {
  const fixture = new ServerFixture();
  lock(fixture, 'c1', [0, 1]);
  fixture.clock.advance(MINUTE / 2);
  fixture.lead('n2');
  fixture.lead('n1', 3);
  t.deepEqual(lock(fixture, 'c2', [0, 1, 2]), [2]);
  t.deepEqual(lock(fixture, 'c1', [0]), [0], 'its owner goes on at once');
  fixture.clock.advance(MINUTE / 2);
  t.deepEqual(lock(fixture, 'c2', [1]), [], 'a minute after it was locked');
  fixture.clock.advance(MINUTE / 2);
  t.deepEqual(lock(fixture, 'c2', [0, 1]), [1], 'a minute after the renewal');
  fixture.clock.advance(1);
  t.deepEqual(lock(fixture, 'c2', [0, 1]).sort(), [0, 1]);
});

test('a client learns of its lock when the lock is stored, and no other client gets the queue meanwhile', (t) => {
  const fixture = new ServerFixture();
  fixture.group.holdProposals = true;
  const first = new RecordingConnection();
  fixture.request(41, {}, bodyOf('c1', [0]), {}, first);
  t.deepEqual(first.written, []);
  t.deepEqual(lock(fixture, 'c2', [0]), []);
  for (const finish of fixture.group.held.splice(0)) finish();
  t.deepEqual(decodeLockedQueues(first.written[0]?.body ?? Buffer.alloc(0)), [queue(0)]);
});

for (const position of ['before', 'after']) {
  test(`a refused request does not end the lock of a request ${position} it`, (t) => {
    const fixture = new ServerFixture();
    fixture.group.holdProposals = true;
    const [good, bad] = [new RecordingConnection(), new RecordingConnection()];
    for (const connection of position === 'before' ? [good, bad] : [bad, good])
      fixture.request(41, {}, bodyOf('c1', connection === good ? [1] : [1, 2, 5_000]), {}, connection);
    fixture.group.holdProposals = false;
    for (const finish of fixture.group.held.splice(0)) finish();
    t.not(bad.written[0]?.code ?? 0, 0);
    t.deepEqual(decodeLockedQueues(good.written[0]?.body ?? Buffer.alloc(0)), [queue(1)]);
    t.deepEqual(lock(fixture, 'c2', [1, 2]), [2]);
  });
}

test('if a lock cannot be stored, the client keeps those that it had', (t) => {
  const fixture = new ServerFixture();
  lock(fixture, 'c1', [0]);
  fixture.group.outcome = { type: 'refused', reason: 'disk-full', leader: null };
  t.deepEqual(lock(fixture, 'c1', [0, 1]), [0]);
  t.is(fixture.ask(41, {}, bodyOf('c2', [1])).code, 14);
  fixture.group.outcome = null;
  t.deepEqual(lock(fixture, 'c3', [1]), [1], 'the refused requests reserve nothing');
});

test('the master removes locks that were not renewed', (t) => {
  const fixture = new ServerFixture();
  fixture.server.start();
  lock(fixture, 'c1', [0, 1]);
  lock(fixture, 'c2', [2]);
  t.is(fixture.server.status().lockedQueues, 3);
  fixture.clock.advance(MINUTE + 10_000);
  t.is(fixture.server.status().lockedQueues, 0);
  t.deepEqual(
    fixture.group.proposals.slice(2).filter((one) => one !== 'ageLocks'),
    ['unlockQueues g c1 T 0,1', 'unlockQueues g c2 T 2'],
  );
  fixture.server.stop();
});

test('a member that has lost its lock cannot move the offset of the group', (t) => {
  const fixture = withTopic();
  for (let i = 0; i < 20; i += 1) fixture.send({ properties: '' });
  const connections = ['c1', 'c2'].map((clientId) => {
    const connection = new RecordingConnection();
    fixture.heartbeat('g', ['T'], { clientId, connection });
    return connection;
  });
  const commit = (client: number, commitOffset: number): number | undefined => {
    const fields = { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: String(commitOffset) };
    fixture.request(15, fields, undefined, {}, connections[client]);
    return fixture.group.offsetTable.get('g|T|0');
  };
  lock(fixture, 'c1', [0]);
  t.is(commit(0, 5), 5);
  fixture.clock.advance(MINUTE + 1);
  t.is(commit(0, 6), 6, 'nobody else has the queue');
  lock(fixture, 'c2', [0]);
  t.is(commit(0, 10), 6);
  t.is(commit(1, 7), 7);
  t.is(fixture.ask(15, { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '3' }).code, 0);
  t.is(fixture.group.offsetTable.get('g|T|0'), 3, 'administrators can');
});
