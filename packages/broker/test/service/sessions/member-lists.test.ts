import test from 'ava';
import { settle } from '@ledgermq/harness';
import {
  createResponse,
  decodeConsumerList,
  encodeHeartbeat,
  RequestCode,
  ResponseCode,
  SHARED_QUEUES,
  tagSubscription,
} from '@ledgermq/protocol';
import { RecordingConnection } from '../../recording-connection.ts';
import { ServerFixture } from '../../server-fixture.ts';

interface Client {
  readonly topics?: readonly string[];
  readonly subVersion?: number;
  readonly messageModel?: 'CLUSTERING' | 'BROADCASTING';
  readonly sharedQueues?: string;
  readonly localAddress?: string;
}

const STEP_MS = 10;
const ARRIVAL_MS = 65_000;

/** The replica n1 with the consumer group g. The test says what the two other replicas report. */
class Replica {
  readonly fixture = new ServerFixture();
  /** The members that the others know, with their ages in ms; null if they give no report. */
  known: Record<string, number> | null = {};
  /** What n2 reports; null unless it vouches for the notices. */
  backlogMs: number | null = null;
  /** The requests that the others have got. */
  inquiries = 0;

  /** @param ageMs the time since its start */
  constructor(master: string, ageMs: number = ARRIVAL_MS) {
    this.fixture.lead(master);
    this.fixture.clock.advance(ageMs);
  }

  /** Sends a heartbeat over a new connection. */
  connect(clientID: string, client: Client = {}): RecordingConnection {
    const connection = new RecordingConnection();
    connection.localAddress = client.localAddress ?? connection.localAddress;
    this.heartbeat(connection, clientID, client);
    return connection;
  }

  heartbeat(connection: RecordingConnection, clientID: string, client: Client): void {
    const { topics = ['T'], subVersion = 1, messageModel = 'CLUSTERING', sharedQueues } = client;
    const consumer = {
      groupName: 'g',
      consumeType: 'CONSUME_PASSIVELY',
      messageModel,
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      subscriptionDataSet: topics.map((topic) => tagSubscription(topic, '*', subVersion)),
      unitMode: false,
    } as const;
    const rest = { producerDataSet: [], heartbeatFingerprint: 0, withoutSub: false };
    const body = encodeHeartbeat({ clientID, consumerDataSet: [consumer], ...rest });
    const fields = sharedQueues === undefined ? {} : { [SHARED_QUEUES]: sharedQueues };
    this.fixture.request(RequestCode.HEART_BEAT, fields, body, {}, connection);
  }

  close(connection: RecordingConnection, error?: Error): void {
    connection.close(error);
    this.fixture.server.onClose(connection, error ?? null);
  }

  async list(): Promise<string[]> {
    const opaque = this.fixture.request(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { consumerGroup: 'g' });
    await this.pass(4 * STEP_MS);
    return decodeConsumerList(this.fixture.connection.answer(opaque)?.body ?? Buffer.alloc(0)).sort();
  }

  /** Lets time pass, and returns the number of notices that each of these connections has got since the last call. */
  async pass(ms: number, ...connections: RecordingConnection[]): Promise<number[]> {
    const { clock } = this.fixture;
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      for (let round = 0; round < 4; round += 1) {
        clock.endTurn();
        this.#answer();
        await settle();
      }
      clock.advance(STEP_MS);
    }
    const counts = connections.map(({ requests }) => requests.length);
    for (const { written } of connections) written.length = 0;
    return counts;
  }

  #answer(): void {
    for (const request of this.fixture.master.forwarded.splice(0)) {
      const { address, command } = request;
      this.inquiries += 1;
      if (this.known === null) {
        request.answer(createResponse(command, ResponseCode.REQUEST_CODE_NOT_SUPPORTED));
        continue;
      }
      const ages = Object.entries(this.known);
      const questions = JSON.parse(command.body.toString()) as [string, string | null][];
      const groups = questions.map(([, wanted]) => ages.filter(([id]) => id === (wanted ?? id)));
      const backlogMs = address.endsWith(':10921') ? this.backlogMs : null;
      const body = Buffer.from(JSON.stringify({ backlogMs, groups }));
      request.answer(createResponse(command, ResponseCode.SUCCESS, { body }));
    }
  }
}

const OLD = 600_000;

test('a follower keeps quiet if the master has notified, and notifies if the master fails before that', async (t) => {
  const follower = new Replica('n2');
  follower.known = { a: 0, b: 0 };
  follower.backlogMs = 0;
  const a = follower.connect('a');
  t.deepEqual(await follower.pass(2_000, a), [0]);
  follower.backlogMs = 5_000;
  follower.connect('b');
  t.deepEqual(await follower.pass(2_000, a), [0], 'the notices wait at the master');
  follower.backlogMs = null;
  t.deepEqual(await follower.pass(2_000, a), [1]);
});

test('a follower notifies if the master fails before it has seen the change', async (t) => {
  const follower = new Replica('n2');
  follower.known = { a: 0 };
  follower.backlogMs = 0;
  const a = follower.connect('a');
  await follower.pass(200);
  follower.connect('b');
  t.deepEqual(await follower.pass(500, a), [0]);
  follower.backlogMs = null;
  t.deepEqual(await follower.pass(500, a), [1]);
});

test('beside replicas that give no report, every change counts', async (t) => {
  for (const master of ['n1', 'n2']) {
    const replica = new Replica(master, 0);
    replica.known = null;
    const a = replica.connect('a');
    await replica.pass(200, a);
    const b = replica.connect('b');
    t.deepEqual(await replica.pass(200, a, b), [1, 1], master);
    replica.close(b);
    t.deepEqual(await replica.pass(200, a), [1], master);
  }
});

test('a follower notifies the members that take their list from it, until they stop asking', async (t) => {
  const follower = new Replica('n2');
  follower.known = { a: 0, b: 0, c: 0 };
  follower.backlogMs = 0;
  const a = follower.connect('a');
  await follower.pass(200);
  await follower.list();
  follower.connect('b');
  t.deepEqual(await follower.pass(200, a), [1]);
  follower.fixture.clock.advance(30_000);
  follower.connect('c');
  t.deepEqual(await follower.pass(200, a), [0]);
});

test('a new master lists the members that are on their way, and drops those that never arrive', async (t) => {
  const master = new Replica('n1', 0);
  master.known = { a: OLD, b: OLD, lost: OLD };
  const a = master.connect('a');
  t.deepEqual(await master.list(), ['a', 'b', 'lost']);
  const b = master.connect('b');
  t.deepEqual(await master.pass(200, a, b), [0, 0]);
  master.fixture.clock.advance(ARRIVAL_MS);
  t.deepEqual(await master.pass(200, a, b), [1, 1]);
  t.deepEqual(await master.list(), ['a', 'b']);
});

test('members that arrive in a steady stream share their inquiries', async (t) => {
  const master = new Replica('n1', 0);
  const ids = Array.from({ length: 300 }, (_, at) => `c${at}`);
  master.known = Object.fromEntries(ids.map((id) => [id, OLD]));
  const members: RecordingConnection[] = [];
  while (ids.length > 0) {
    members.push(...ids.splice(0, 10).map((id) => master.connect(id)));
    await master.pass(STEP_MS);
  }
  await master.pass(100);
  t.true(members.every(({ requests }) => requests.length === 0));
  t.true(master.inquiries <= 2 * 12, `${master.inquiries} requests to two replicas in 300 ms`);
});

for (const isListed of [true, false]) {
  test(`a member that arrives after a change gets its notice (${isListed ? 'after' : 'before'} the first list)`, async (t) => {
    const master = new Replica('n1', 0);
    master.known = { a: OLD, late: OLD, newcomer: 0 };
    const a = master.connect('a');
    master.connect('newcomer');
    t.deepEqual(await master.pass(200, a), [1]);
    if (isListed) t.deepEqual(await master.list(), ['a', 'late', 'newcomer']);
    t.deepEqual(await master.pass(200, a, master.connect('late')), [0, 1]);
  });
}

test('a member that has left a new master is not taken from the others', async (t) => {
  const master = new Replica('n1', 0);
  master.known = { a: OLD, b: OLD };
  const a = master.connect('a');
  master.connect('b');
  await master.pass(200);
  master.fixture.request(RequestCode.UNREGISTER_CLIENT, { clientID: 'b', consumerGroup: 'g' });
  t.deepEqual(await master.pass(STEP_MS, a), [1]);
  t.deepEqual(await master.list(), ['a']);
});

test('a former master keeps listing the members whose connections move away', async (t) => {
  const replica = new Replica('n1');
  replica.known = { a: OLD, b: OLD, c: OLD };
  const [a, b, c] = [replica.connect('a'), replica.connect('b'), replica.connect('c')];
  await replica.pass(200, a);
  replica.fixture.lead('n2', 3);
  replica.close(b);
  t.deepEqual(await replica.list(), ['a', 'b', 'c']);
  replica.close(c);
  t.deepEqual(await replica.list(), ['a', 'b', 'c']);
  t.deepEqual(await replica.pass(2_000, a), [0]);
});

for (const [ageMs, awayMs, notices] of [
  [ARRIVAL_MS, 0, [0, 0]],
  [ARRIVAL_MS, 950, [0, 0]],
  [ARRIVAL_MS, 1_100, [2, 1]],
  [0, 4_900, [0, 0]],
  [0, 5_100, [2, 1]],
] as const) {
  test(`a member that is without a connection for ${awayMs} ms causes ${notices[0]} notices`, async (t) => {
    const master = new Replica('n1', ageMs);
    master.known = { a: OLD, b: OLD };
    const [a, b] = [master.connect('a'), master.connect('b')];
    await master.pass(200, a);
    master.heartbeat(b, 'b', {});
    master.close(b, new Error('reset'));
    await master.pass(awayMs);
    t.deepEqual(await master.pass(2_000, a, master.connect('b')), [...notices]);
  });
}

test('a member whose process has ended is announced at once', async (t) => {
  const master = new Replica('n1');
  master.known = { a: OLD };
  const [a, b] = [master.connect('a'), master.connect('b')];
  await master.pass(200, a);
  master.close(b);
  t.deepEqual(await master.pass(STEP_MS, a), [1]);
});

test('a new connection gets the notice that the old one may have lost, and only that', async (t) => {
  const master = new Replica('n1');
  master.connect('a');
  await master.pass(200);
  master.connect('b');
  await master.pass(200);
  t.deepEqual(await master.pass(200, master.connect('a')), [1]);
  t.deepEqual(await master.pass(200, master.connect('a')), [0]);
});

test('a new process with the id of a member is notified, as is a member with a new topic, but nobody else', async (t) => {
  const master = new Replica('n1');
  const [a, b] = [master.connect('a'), master.connect('b')];
  await master.pass(200, a, b);
  master.heartbeat(b, 'b', { subVersion: 2 });
  t.deepEqual(await master.pass(200, a, b), [0, 0]);
  const next = master.connect('b', { subVersion: 3 });
  t.deepEqual(await master.pass(200, a, next), [0, 1]);
  master.heartbeat(next, 'b', { subVersion: 3, topics: ['U'] });
  t.deepEqual(await master.pass(200, a, next), [0, 1]);
});

test('a broadcasting member is notified only of its own start', async (t) => {
  const master = new Replica('n1');
  const a = master.connect('a', { messageModel: 'BROADCASTING' });
  t.deepEqual(await master.pass(200, a), [1]);
  t.deepEqual(await master.pass(200, a, master.connect('b', { messageModel: 'BROADCASTING' })), [0, 1]);
});

test('a member that does not use this list is not notified, unless its field is invalid', async (t) => {
  const master = new Replica('n1');
  const fields = ['{"broker-b":8}', '{"broker-a":null}', '{"broker-a":-1}', '{"broker-a":"0"}', '[]', '{'];
  const members = fields.map((sharedQueues, i) => master.connect(`c${i}`, { sharedQueues }));
  await master.pass(200, ...members);
  master.connect('z', { sharedQueues: '{}' });
  t.deepEqual(await master.pass(200, ...members), [0, 1, 1, 1, 1, 1]);
});

test('a member with a direct connection and one through a gateway outlasts either, unless it breaks at the master', async (t) => {
  for (const [leader, error, members] of [
    ['n1', undefined, ['a', 'b']],
    ['n2', new Error('reset'), ['a', 'b']],
    ['n1', new Error('reset'), ['a']],
  ] as const) {
    const replica = new Replica(leader);
    replica.connect('a');
    replica.connect('b');
    replica.close(replica.connect('b', { localAddress: '10.0.0.9:10900' }), error);
    await replica.pass(200);
    t.deepEqual(await replica.list(), [...members]);
  }
});

test('a replica reports its members, and refuses questions that are invalid or too many', async (t) => {
  const master = new Replica('n1');
  master.connect('a');
  await master.pass(200);
  const ask = (body: string): [number, string] => {
    const fields = { forwardedFor: '127.0.0.1:10921' };
    const response = master.fixture.ask(RequestCode.LEDGERMQ_FIND_MEMBERS, fields, Buffer.from(body));
    return [response.code, response.body.toString()];
  };
  t.deepEqual(ask('[["g","a"],["g","b"],["g",null],["none",null]]'), [
    ResponseCode.SUCCESS,
    '{"backlogMs":0,"groups":[[["a",200]],[],[["a",200]],[]]}',
  ]);
  const tooMany = JSON.stringify(Array.from({ length: 21 }, () => ['g', null]));
  for (const body of ['', '{}', '[["g"]]', '[[1,null]]', tooMany])
    t.not(ask(body)[0], ResponseCode.SUCCESS, body);
});
