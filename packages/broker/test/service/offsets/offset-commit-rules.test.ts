import test from 'ava';
import { COMMIT_PACE_MS } from '../../../src/service/offsets/paced-commits.ts';
import { pullFields, withTopic, type ServerFixture } from '../../server-fixture.ts';
import { RecordingConnection } from '../../recording-connection.ts';

const place = { consumerGroup: 'g', topic: 'T', queueId: '0' };
const COMMIT = 1;
const SUBSCRIPTION = 4;
const ONEWAY = 2;

/** A queue of 20 messages and a group that has consumed 10 of them. */
function consumed(stored = 10): ServerFixture {
  const fixture = withTopic();
  for (let i = 0; i < 20; i += 1) fixture.send({ properties: '' });
  fixture.group.offsetTable.set('g|T|0', stored);
  return fixture;
}

function member(fixture: ServerFixture, clientId: string): RecordingConnection {
  const connection = new RecordingConnection();
  fixture.heartbeat('g', ['T'], { clientId, connection });
  return connection;
}

/** The stored offset after a request. */
function after(
  fixture: ServerFixture,
  code: 11 | 15,
  fields: Record<string, string>,
  connection = fixture.connection,
  flag = 0,
): number | undefined {
  const all = code === 11 ? pullFields(fields) : { ...place, ...fields };
  fixture.request(code, all, undefined, { flag }, connection);
  fixture.clock.endTurn();
  return fixture.group.offsetTable.get('g|T|0');
}

test('a commit beyond the end of the queue is rejected, and the group continues', (t) => {
  const fixture = consumed();
  const answer = fixture.ask(15, { ...place, commitOffset: '1000' });
  t.is(answer.code, 29);
  t.is(answer.remark, 'commitOffset [1000] is beyond the end of the queue [20]');
  t.is(fixture.ask(14, place).extFields['offset'], '10');
  t.is(fixture.ask(15, { ...place, commitOffset: '20' }).code, 0, 'the end itself is no fault');
  t.is(fixture.ask(15, { ...place, queueId: '3', commitOffset: '1' }).code, 29, 'nobody wrote there');
});

test('a pull with a commit beyond the end succeeds without the commit', (t) => {
  for (const commitOffset of ['1000', '9007199254740993', '9223372036854775807']) {
    const fixture = consumed();
    const connection = member(fixture, 'c1');
    t.is(after(fixture, 11, { sysFlag: String(COMMIT), commitOffset }, connection), 10);
    t.is(connection.written.findLast(({ flag }) => (flag & 1) === 1)?.code, 0);
  }
});

/** Pulls have committed 11, 12 and 13 in quick succession. */
function hurried(): { fixture: ServerFixture; connection: RecordingConnection } {
  const fixture = consumed();
  const connection = member(fixture, 'c1');
  member(fixture, 'c2');
  for (const commitOffset of ['11', '12', '13'])
    after(fixture, 11, { sysFlag: String(COMMIT), commitOffset }, connection);
  return { fixture, connection };
}

test('of the commits of pulls in quick succession the first is stored at once, and the last after a pause', (t) => {
  const { fixture, connection } = hurried();
  t.is(fixture.group.offsetTable.get('g|T|0'), 11);
  fixture.clock.advance(COMMIT_PACE_MS);
  t.is(fixture.group.offsetTable.get('g|T|0'), 13);
  fixture.clock.advance(COMMIT_PACE_MS);
  t.is(after(fixture, 11, { sysFlag: String(COMMIT), commitOffset: '14' }, connection), 14);
});

test('the held commits of all queues share one entry', (t) => {
  const { fixture, connection } = hurried();
  const { group } = fixture;
  fixture.send({ queueId: 1, properties: '' });
  group.offsetTable.set('g|T|1', 0);
  const before = group.proposalCount;
  after(fixture, 11, { sysFlag: String(COMMIT), queueId: '1', commitOffset: '1' }, connection);
  fixture.clock.advance(COMMIT_PACE_MS);
  t.deepEqual([group.offsetTable.get('g|T|0'), group.offsetTable.get('g|T|1')], [13, 1]);
  t.is(group.proposalCount - before, 1);
});

test('the member that takes over a queue is told the last commit of a member that has crashed', (t) => {
  const { fixture, connection } = hurried();
  fixture.server.onClose(connection);
  fixture.clock.endTurn();
  t.is(fixture.ask(14, place).extFields['offset'], '13');
});

test('commits that are held back still tell that a consumer which can seek may have skipped messages', (t) => {
  const fixture = consumed();
  const subscription = { sysFlag: String(COMMIT | SUBSCRIPTION), subscription: '*' };
  for (const commitOffset of ['11', '12', '19']) after(fixture, 11, { ...subscription, commitOffset });
  fixture.clock.advance(COMMIT_PACE_MS);
  const last = fixture.group.tables.offsets.jumpsOf('g', 'T', 0).at(-1);
  t.deepEqual([last?.from, last?.to], [10, 19]);
});

test('a commit that is held back does not undo what follows it', (t) => {
  const cases: Record<string, [(all: ReturnType<typeof hurried>) => unknown, number | undefined]> = {
    'a seek back': [({ fixture, connection }) => after(fixture, 15, { commitOffset: '5' }, connection), 5],
    'a seek to the stored offset': [
      ({ fixture, connection }) => after(fixture, 15, { commitOffset: '11' }, connection),
      11,
    ],
    'a commit that is rejected': [({ fixture }) => after(fixture, 15, { commitOffset: '1000' }), 13],
    'a reset': [
      ({ fixture }) => fixture.request(222, { group: 'g', topic: 'T', timestamp: '0', isForce: 'true' }),
      0,
    ],
    'the deletion of the group': [
      ({ fixture }) => fixture.request(207, { groupName: 'g', cleanOffset: 'true' }),
      undefined,
    ],
    'the deletion of the group without its offsets': [
      ({ fixture }) => fixture.request(207, { groupName: 'g', cleanOffset: 'false' }),
      11,
    ],
    'the deletion of the topic': [({ fixture }) => fixture.request(215, { topic: 'T' }), undefined],
    'another term as master': [({ fixture }) => [fixture.lead('n2'), fixture.lead('n1', 3)], 11],
  };
  for (const [name, [follow, expected]] of Object.entries(cases)) {
    const all = hurried();
    follow(all);
    all.fixture.clock.endTurn();
    all.fixture.clock.advance(COMMIT_PACE_MS);
    t.is(all.fixture.group.offsetTable.get('g|T|0'), expected, name);
  }
});

test('an offset that is not a safe integer is rejected with a message that names the field', (t) => {
  const fixture = consumed();
  for (const commitOffset of ['9007199254740992', '9223372036854775807', '-9223372036854775808']) {
    const { code, remark } = fixture.ask(15, { ...place, commitOffset });
    t.is(code, 1);
    t.is(remark, `HEADER_INVALID: commitOffset is ${commitOffset}; offsets are below 2^53`);
  }
  t.is(fixture.group.offsetTable.get('g|T|0'), 10);
});

test('a group whose stored offset is beyond the end resumes at the end', (t) => {
  const fixture = consumed(1_000);
  const connection = member(fixture, 'c1');
  t.is(fixture.ask(14, place).extFields['offset'], '20');
  t.is(after(fixture, 15, { commitOffset: '20' }, connection, ONEWAY), 20);
  const byPull = consumed(Number.MAX_SAFE_INTEGER);
  t.is(after(byPull, 11, { sysFlag: String(COMMIT), commitOffset: '20' }, member(byPull, 'c1')), 20);
});

test('a new master corrects offsets beyond the end before their queues grow', (t) => {
  const fixture = consumed(1_000);
  fixture.lead('n2');
  fixture.group.offsetTable.set('g|T|1', 7);
  fixture.group.offsetTable.set('g|T|2', 0);
  fixture.lead('n1', 3);
  t.deepEqual([...fixture.group.offsetTable.values()], [20, 0, 0]);
});

/** The queue had 20 messages when this replica became master, and has 30 now. */
function continued(promoted: boolean): ServerFixture {
  const fixture = consumed();
  fixture.lead('n2');
  fixture.group.promoted = promoted;
  fixture.lead('n1', 3);
  for (let i = 0; i < 10; i += 1) fixture.send({ properties: '' });
  member(fixture, 'c0');
  return fixture;
}

test('a promoted master sends back consumers whose position is in messages that it lacked', (t) => {
  const fixture = continued(true);
  const connection = member(fixture, 'c1');
  t.is(after(fixture, 15, { commitOffset: '25' }, connection, ONEWAY), 10);
  t.is(
    after(fixture, 11, { queueOffset: '25', sysFlag: String(COMMIT), commitOffset: '25' }, connection),
    10,
  );
  const moved = { code: 21, extFields: { nextBeginOffset: '10' } };
  t.like(fixture.ask(11, pullFields({ queueOffset: '25' })), moved, 'again, because responses can be lost');
  t.is(fixture.ask(11, pullFields({ queueOffset: '10' })).code, 0);
  t.is(fixture.ask(11, pullFields({ queueOffset: '25' })).code, 0);
  t.is(after(fixture, 15, { commitOffset: '25' }, connection, ONEWAY), 25);
});

test('other consumers and administrators do not notice a promotion, and nobody an election', (t) => {
  t.is(continued(true).ask(11, pullFields({ queueOffset: '20' })).code, 0);
  t.is(after(continued(true), 15, { commitOffset: '25' }), 25);
  t.is(continued(false).ask(11, pullFields({ queueOffset: '25' })).code, 0);
});

test('an administrator can decrease offsets, with or without members', (t) => {
  const fixture = consumed();
  t.is(after(fixture, 15, { commitOffset: '5' }), 5);
  const connection = member(fixture, 'c1');
  after(fixture, 11, {}, connection);
  t.is(after(fixture, 15, { commitOffset: '3' }), 3);
});

test('only the member that last pulled a queue can go back in it', (t) => {
  const fixture = consumed();
  const [former, owner] = [member(fixture, 'c1'), member(fixture, 'c2')];
  after(fixture, 11, { queueOffset: '10' }, former);
  t.is(after(fixture, 15, { commitOffset: '8' }, former, ONEWAY), 8, 'a consumer that seeks back');
  after(fixture, 11, { queueOffset: '8' }, owner);
  t.is(after(fixture, 15, { commitOffset: '12' }, owner), 12);
  t.is(after(fixture, 15, { commitOffset: '9' }, former), 12, 'a late commit');
  t.is(after(fixture, 15, { commitOffset: '9' }, former, ONEWAY), 12);
  t.is(after(fixture, 11, { sysFlag: String(COMMIT), commitOffset: '9' }, former), 12, 'a late pull');
  after(fixture, 11, {}, owner);
  t.is(after(fixture, 11, { sysFlag: String(COMMIT), commitOffset: '9' }, owner), 9);
});

test('a late pull of the former owner does not let it rewind the group', (t) => {
  const fixture = consumed();
  const [former, owner] = [member(fixture, 'c1'), member(fixture, 'c2')];
  after(fixture, 11, { queueOffset: '10' }, former);
  after(fixture, 11, { queueOffset: '10' }, owner);
  t.is(after(fixture, 15, { commitOffset: '15' }, owner, ONEWAY), 15);
  for (let round = 0; round < 2; round += 1) {
    after(fixture, 11, { queueOffset: '11' }, former);
    t.is(after(fixture, 15, { commitOffset: '12' }, former, ONEWAY), 15);
    after(fixture, 11, { queueOffset: '15' }, owner);
  }
  after(fixture, 11, { queueOffset: '5' }, former);
  after(fixture, 11, { queueOffset: '6' }, former);
  t.is(after(fixture, 15, { commitOffset: '7' }, former, ONEWAY), 7, 'it has the queue again, and went back');
});

test('a consumer without a heartbeat is recognised because it does not wait for a response', (t) => {
  const fixture = consumed();
  t.is(after(fixture, 15, { commitOffset: '5' }, new RecordingConnection(), ONEWAY), 10);
  t.is(after(fixture, 15, { commitOffset: '5', clientID: 'c9' }), 10, 'or by its name');
  t.is(after(fixture, 15, { commitOffset: '11' }, new RecordingConnection(), ONEWAY), 11);
});

test('a consumer without a heartbeat can go back in a queue that it pulled last', (t) => {
  const fixture = consumed();
  const [first, second] = [new RecordingConnection(), new RecordingConnection()];
  const subscription = { sysFlag: String(SUBSCRIPTION), subscription: '*' };
  after(fixture, 11, { ...subscription, queueOffset: '5' }, first);
  t.is(after(fixture, 15, { commitOffset: '6' }, second, ONEWAY), 10);
  t.is(after(fixture, 15, { commitOffset: '6' }, first, ONEWAY), 6);
  after(fixture, 11, { ...subscription, queueOffset: '6' }, second);
  t.is(after(fixture, 15, { commitOffset: '5' }, first, ONEWAY), 6);
});

test('after a change of master one of two members can go back once it has pulled', (t) => {
  const fixture = consumed();
  member(fixture, 'c2');
  const connection = member(fixture, 'c1');
  after(fixture, 11, {}, connection);
  fixture.lead('n2');
  fixture.lead('n1', 3);
  t.is(after(fixture, 15, { commitOffset: '5' }, connection), 10);
  after(fixture, 11, {}, connection);
  t.is(after(fixture, 15, { commitOffset: '5' }, connection), 5);
});

test('a forwarded request contains the id of its consumer, by which the master identifies it', (t) => {
  const follower = consumed();
  follower.lead('n2');
  const connection = member(follower, 'c1');
  follower.request(15, { ...place, commitOffset: '5' }, undefined, {}, connection);
  follower.request(11, pullFields(), undefined, {}, connection);
  follower.request(15, { ...place, commitOffset: '5' });
  const [commit, pull, administrator] = follower.master.forwarded.map(({ command }) => command.extFields);
  t.is(commit?.['clientID'], 'c1');
  t.is(pull?.['clientID'], 'c1');
  t.is(administrator?.['clientID'], undefined);

  const master = consumed();
  const peer = new RecordingConnection();
  const direct = member(master, 'c1');
  member(master, 'c3');
  const binary = { serializeType: 1 as const };
  master.request(15, commit, undefined, binary, peer);
  t.is(master.group.offsetTable.get('g|T|0'), 10, 'nobody has pulled');
  after(master, 11, {}, direct);
  master.request(15, commit, undefined, binary, peer);
  t.is(master.group.offsetTable.get('g|T|0'), 5, 'it pulls over one connection and commits over another');
  master.group.offsetTable.set('g|T|0', 10);
  after(master, 11, { queueOffset: '10' }, member(master, 'c2'));
  master.request(15, commit, undefined, binary, peer);
  t.is(master.group.offsetTable.get('g|T|0'), 10);
  for (let pulls = 0; pulls < 2; pulls += 1) master.request(11, pull, undefined, binary, peer);
  t.is(after(master, 15, { commitOffset: '4' }, direct), 4);
  t.is(after(master, 15, { ...administrator, commitOffset: '3' }, peer), 3);
});

test('the start offset is stored with the first pull, so that the next owner of the queue skips nothing', (t) => {
  const fixture = consumed();
  fixture.group.offsetTable.clear();
  const connection = new RecordingConnection();
  fixture.heartbeat('g', ['T'], { clientId: 'c1', connection, messageModel: 'BROADCASTING' });
  t.is(after(fixture, 11, { queueOffset: '12' }, connection), undefined, 'it keeps its offsets itself');
  fixture.heartbeat('g', ['T'], { clientId: 'c1', connection });
  t.is(after(fixture, 11, { queueOffset: '12' }, connection), 12);
  t.is(after(fixture, 11, { queueOffset: '15' }, connection), 12);
});

test('the first messages of a queue are returned when the start is stored', (t) => {
  const fixture = consumed();
  fixture.group.offsetTable.clear();
  const connection = member(fixture, 'c1');
  const answers = (): number => connection.written.filter(({ flag }) => (flag & 1) === 1).length;
  const before = answers();
  fixture.group.holdProposals = true;
  t.is(after(fixture, 11, { queueOffset: '12' }, connection), undefined);
  t.is(answers(), before, 'the next pull might otherwise look like the first one');
  for (const finish of fixture.group.held.splice(0)) finish();
  fixture.clock.endTurn();
  t.is(answers(), before + 1);
  t.is(fixture.group.offsetTable.get('g|T|0'), 12);
});

test('a start that cannot be stored is stored later, not that of a later pull', (t) => {
  const fixture = consumed();
  fixture.group.offsetTable.clear();
  const connection = member(fixture, 'c1');
  fixture.group.outcome = { type: 'refused', reason: 'disk-full', leader: null };
  t.is(after(fixture, 11, { queueOffset: '12' }, connection), undefined);
  t.is(connection.written.findLast(({ flag }) => (flag & 1) === 1)?.code, 0, 'the messages can be read');
  fixture.group.outcome = null;
  t.is(after(fixture, 11, { queueOffset: '15' }, connection), 12);
});

test('held commits go with the entry of a send near the end of their interval', (t) => {
  const { fixture } = hurried();
  const storedWithSend = (ms: number) => {
    fixture.clock.advance(ms);
    fixture.send({ properties: '' });
    return fixture.group.offsetTable.get('g|T|0');
  };
  t.deepEqual([storedWithSend(0.5 * COMMIT_PACE_MS), storedWithSend(0.3 * COMMIT_PACE_MS)], [11, 13]);
});
