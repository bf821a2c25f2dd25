// One or more tests for each line of "Retried sends" in docs/reference/differences.md, named after its verdict.
import test, { type ExecutionContext } from 'ava';
import {
  CommandFlag,
  createRequest,
  DeadLetterResend,
  encodeBatch,
  encodeSendHeaderV2,
  isUnknownOutcome,
  RELAY_NOTE_FLAG,
  RequestCode,
  withRelayNote,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import { sendHeader } from '../server-fixture.ts';
import { ServedCluster, type TestClient } from './served-cluster.ts';

const KEYED = { properties: 'UNIQ_KEY\u0001AC110001000118B4AAC27C1E2B3C0000\u0002' };
const KEYLESS = { properties: '' };
const BODY = Buffer.from('hello');

/** All requests have one born timestamp. */
function request(opaque: number, change: Partial<SendHeader>, body: Buffer = BODY): RemotingCommand {
  const code = change.batch === true ? RequestCode.SEND_BATCH_MESSAGE : RequestCode.SEND_MESSAGE_V2;
  return createRequest(code, encodeSendHeaderV2(sendHeader(change)), body, opaque);
}

const repeated = (command: RemotingCommand) => ({ ...command, flag: CommandFlag.repeated });

/** As a node of 0.3.0 forwards it. */
const forwarded = (opaque: number, message = KEYED): RemotingCommand => {
  const command = request(opaque, message);
  return { ...command, serializeType: 1, extFields: { ...command.extFields, forwardedFor: '10.0.0.1:5' } };
};

async function offsetOf(
  served: ServedCluster,
  client: TestClient,
  command: RemotingCommand,
): Promise<number> {
  return Number((await served.answer(client, served.deliver(client, command))).extFields['queueOffset']);
}

/** Kills the master, and returns the next one. */
async function failOver(served: ServedCluster): Promise<string> {
  await served.loseMaster();
  return (await served.cluster.leader()).id;
}

/** After `failOver`: starts n1 again, and kills its successor. */
async function failOverAgain(served: ServedCluster): Promise<string> {
  const { id } = await served.cluster.leader();
  served.kill(id);
  await served.open('n1');
  return (await served.cluster.leader()).id;
}

/** The ways in which a client of n1 can lose a response. Each returns its next connection. */
const BREAKS = [
  async (served: ServedCluster, client: TestClient) => {
    served.disconnect(client);
    return served.connect('n1');
  },
  async (served: ServedCluster) => served.connect(await failOver(served)),
];

/** The offset of a send after a break, which follows the sends of these bodies. */
async function afterBreaks(
  bodies: readonly string[],
  first: Partial<SendHeader>,
  again = first,
): Promise<number[]> {
  const offsets = [];
  for (const broken of BREAKS) {
    const served = await ServedCluster.start();
    const client = served.connect('n1');
    for (const body of bodies) await served.send(client, first, body);
    offsets.push(await served.send(await broken(served, client), again, bodies.at(-1)));
  }
  return offsets;
}

test('other-content: a send with other properties, flags or another producer group is stored', async (t) => {
  for (const change of [
    { properties: `${KEYED.properties}span\u00012\u0002` },
    { flag: 7 },
    { producerGroup: 'other' },
  ])
    t.deepEqual(await afterBreaks(['a'], KEYED, { ...KEYED, ...change }), [1, 1]);
});

test('same-request: of equal sends of one millisecond, each repetition finds only its own copy', async (t) => {
  for (const message of [KEYED, KEYLESS]) {
    for (const wasStored of [true, false]) {
      const served = await ServedCluster.start();
      const client = served.connect('n2');
      await offsetOf(served, client, request(1, message));
      if (wasStored) await offsetOf(served, client, request(2, message));
      const moved = served.relink(client, await failOver(served));
      t.is(await offsetOf(served, moved, repeated(request(2, message))), 1);
      t.is((await served.stored()).length, 2);
    }
  }
});

test('same-request: each of several pending sends of one object finds its own copy', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  for (const opaque of [0, 1, 2]) await offsetOf(served, client, request(opaque, KEYED));
  const moved = served.relink(client, await failOver(served));
  const opaques = [0, 1, 2, 3].map((opaque) => served.deliver(moved, repeated(request(opaque, KEYED))));
  for (const opaque of opaques)
    t.is((await served.answer(moved, opaque)).extFields['queueOffset'], String(opaque));
});

test('same-request: a request that its repetition has overtaken is stored once', async (t) => {
  for (const message of [KEYED, KEYLESS]) {
    const served = await ServedCluster.start();
    const client = served.connect('n2');
    t.is(await offsetOf(served, served.relink(client, 'n1'), repeated(request(1, message))), 0);
    t.is(await offsetOf(served, client, request(1, message)), 0);
  }
});

test('same-request: an overtaken request is not stored, however many equal sends have followed', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  await offsetOf(served, client, repeated(request(0, KEYED)));
  for (let opaque = 1; opaque < 70; opaque += 1) await offsetOf(served, client, request(opaque, KEYED));
  await offsetOf(served, served.relink(client, 'n2'), request(0, KEYED));
  t.is((await served.stored()).length, 70);
});

test('same-request: batches of equal bodies without keys are each stored once, in full', async (t) => {
  const served = await ServedCluster.start();
  const body = encodeBatch([1, 2, 3].map(() => ({ flag: 0, body: BODY, properties: '' })));
  const batch = (opaque: number) => request(opaque, { ...KEYLESS, batch: true }, body);
  const client = served.connect('n1');
  for (const opaque of [0, 1]) await offsetOf(served, client, batch(opaque));
  const moved = served.relink(client, await failOver(served));
  for (const opaque of [0, 1, 2]) t.is(await offsetOf(served, moved, repeated(batch(opaque))), 3 * opaque);
  t.is((await served.stored()).length, 9);
});

test('same-request: a node of 0.3.0 passes no opaque on, and one copy answers only one of its repetitions', async (t) => {
  const served = await ServedCluster.start();
  await offsetOf(served, served.connect('n1'), forwarded(1));
  const link = served.connect(await failOver(served));
  t.is(await offsetOf(served, link, repeated(forwarded(7))), 0);
  t.is(await offsetOf(served, link, repeated(forwarded(8))), 1);
});

test('same-request: without an opaque, a send with a reused key or none does not take the copy of its neighbour', async (t) => {
  for (const message of [KEYED, KEYLESS]) {
    const served = await ServedCluster.start();
    const link = served.connect('n1');
    for (const opaque of [1, 2]) await offsetOf(served, link, forwarded(opaque, message));
    t.is(await offsetOf(served, served.connect(await failOver(served)), repeated(forwarded(3, message))), 2);
  }
});

test('a gateway that reports no addresses names the port once for each link', async (t) => {
  const named = (command: RemotingCommand) => ({
    ...withRelayNote(command, [], 7),
    flag: command.flag | RELAY_NOTE_FLAG,
  });
  for (const node of ['n1', 'n2']) {
    for (const [message, next, offset] of [
      [KEYED, request(3, KEYED), 2],
      [KEYLESS, repeated(request(2, KEYLESS)), 1],
    ] as const) {
      const served = await ServedCluster.start();
      const link = served.connect(node);
      await offsetOf(served, link, named(request(1, KEYLESS)));
      await offsetOf(served, link, request(2, message));
      t.is(await offsetOf(served, served.connect(await failOver(served)), named(next)), offset);
    }
  }
});

test('reused-key: a new master knows a message that its predecessor has acknowledged', async (t) => {
  const served = await ServedCluster.start();
  await served.send(served.connect('n1'), KEYED);
  await served.cluster.pass(1_000);
  const client = served.connect(await failOver(served));
  t.is(await served.send(client, KEYED), 1);
  served.disconnect(client);
  t.is(await served.send(served.connect(client.node), KEYED), 2);
});

test('no-key: equal bodies alone make no retry', async (t) => {
  t.deepEqual(await afterBreaks(['a'], KEYLESS), [1, 1]);
});

test('reused-key: a message object that was sent twice, changed or not, is stored after a break too', async (t) => {
  t.deepEqual(await afterBreaks(['a', 'a'], KEYED), [2, 2]);
  t.deepEqual(await afterBreaks(['b', 'a'], KEYED), [2, 2]);
});

/** A client of n2 whose send was stored by n1, which has failed. */
async function afterError(t: ExecutionContext): Promise<[ServedCluster, TestClient]> {
  const served = await ServedCluster.start();
  const client = served.connect('n2');
  served.stalls = 'responses';
  const first = served.post(client, KEYED);
  await served.cluster.pass(20);
  served.stalls = null;
  served.kill('n1');
  served.cluster.cut('n3');
  await served.cluster.pass(3_000);
  served.cluster.heal('n3');
  t.true(isUnknownOutcome((await served.answer(client, first)).remark));
  return [served, client];
}

test('after-error: the copy that has answered a retry does not answer another send at the next master', async (t) => {
  const [served, client] = await afterError(t);
  t.is(await served.send(client, KEYED), 0);
  const { id } = await served.cluster.leader();
  await served.open('n1');
  served.cluster.cut(id);
  await served.cluster.until('the master changes', () =>
    served.cluster.members.some((one) => one.id !== id && one.live.status().role === 'leader'),
  );
  served.cluster.heal(id);
  await served.cluster.pass(500);
  t.is(await served.send(client, KEYED), 1);
});

test('after-error: a retry is stored once after a node has reported an unknown outcome', async (t) => {
  const [served, client] = await afterError(t);
  t.deepEqual([await served.send(client, KEYED), await served.send(client, KEYED)], [0, 1]);
});

test('after-error: what a gateway reports counts only for the request that has failed', async (t) => {
  for (const [failed, offset] of [
    [1, 0],
    [2, 1],
  ] as const) {
    const served = await ServedCluster.start();
    const client = served.connect('n1');
    await offsetOf(served, client, request(1, KEYED));
    // The master logs its response as read.
    await served.cluster.pass(1_000);
    const retry = { ...withRelayNote(request(3, KEYED), [failed]), flag: RELAY_NOTE_FLAG };
    t.is(await offsetOf(served, served.relink(client, await failOver(served)), retry), offset);
  }
});

test('open-connection: one object goes to four queues three times, and the broker stalls in each round', async (t) => {
  for (const node of ['n1', 'n2']) {
    const served = await ServedCluster.start({}, 0, 'SYNC_MASTER');
    const client = served.connect(node);
    const places = new Set<string | undefined>();
    for (let i = 0; i < 12; i += 1) {
      const slaves = i % 4 === 0 ? ['n2', 'n3'] : [];
      for (const id of slaves) served.cluster.cut(id);
      const opaque = served.post(client, { ...KEYED, queueId: i % 4 });
      if (slaves.length > 0) await served.cluster.pass(1_300);
      for (const id of slaves) served.cluster.heal(id);
      const { code, extFields } = await served.answer(client, opaque);
      t.deepEqual([code, extFields['queueId']], [0, String(i % 4)]);
      places.add(extFields['msgId']);
    }
    t.is(places.size, 12);
  }
});

test('open-connection: behind a gateway, an equal send is stored by the next master', async (t) => {
  for (const second of [request(2, KEYED), repeated(request(2, KEYED))]) {
    const served = await ServedCluster.start();
    const client = served.connect('n1');
    await offsetOf(served, client, request(1, KEYED));
    t.is(await offsetOf(served, served.relink(client, await failOver(served)), second), 1);
  }
});

test('open-connection: the copy that has answered a retry answers no other send of its connection at the next master', async (t) => {
  for (const [at, broken] of BREAKS.entries()) {
    for (const [next, isSameConnection, offset] of [
      [request(3, KEYED), true, 1],
      [repeated(request(3, KEYED)), true, 1],
      [repeated(request(2, KEYED)), true, 0],
      [request(3, KEYED), false, 0],
    ] as const) {
      const served = await ServedCluster.start();
      const first = served.connect('n1');
      await offsetOf(served, first, request(1, KEYED));
      const client = await broken(served, first);
      t.is(await offsetOf(served, client, request(2, KEYED)), 0);
      const master = await (at === 0 ? failOver : failOverAgain)(served);
      t.is(
        await offsetOf(
          served,
          isSameConnection ? served.relink(client, master) : served.connect(master),
          next,
        ),
        offset,
      );
    }
  }
});

test('after-break: a retry is stored once, unless detection is off', async (t) => {
  t.deepEqual(await afterBreaks(['a'], KEYED), [0, 0]);
  t.deepEqual(await afterBreaks(['a'], { properties: `${KEYED.properties}DEDUP\u0001false\u0002` }), [1, 1]);
});

test('after-break: the retry is expected for some seconds, also if the master fails later', async (t) => {
  for (const [node, laterMs, offset] of [
    ['n1', 2_000, 0],
    ['n2', 2_000, 0],
    ['n1', 5_000, 1],
  ] as const) {
    const served = await ServedCluster.start();
    const client = served.connect(node);
    served.post(client, KEYED);
    served.disconnect(client);
    await served.cluster.pass(laterMs);
    t.is(await served.send(served.connect(await failOver(served)), KEYED), offset);
  }
});

test('after-break: an asynchronous Java retry is stored once, however and whenever its connection has ended', async (t) => {
  for (const node of ['n1', 'n2']) {
    for (const [close, unreadMs] of [
      ['end', 10],
      ['disconnect', 4_000],
    ] as const) {
      const served = await ServedCluster.start();
      for (const opaque of [2 ** 31 - 9, 2 ** 31 - 1, -(2 ** 31)]) {
        const client = served.connect(node);
        t.is(await offsetOf(served, client, request(opaque, KEYED)), 0);
        await served.cluster.pass(unreadMs);
        served[close](client);
        await served.cluster.pass(1);
      }
    }
  }
});

test('no-evidence: after a normal close, a later send, that of an equal program and a second resend are stored', async (t) => {
  const resent = { ...KEYED, producerGroup: DeadLetterResend.PRODUCER_GROUP };
  for (const [first, second] of [
    [KEYED, request(2, { ...KEYED, bornTimestamp: sendHeader().bornTimestamp + 1 })],
    [KEYED, request(1, KEYED)],
    [resent, request(2, resent)],
  ] as const) {
    const served = await ServedCluster.start();
    const client = served.connect('n1');
    await offsetOf(served, client, request(1, first));
    served.end(client);
    t.is(await offsetOf(served, served.connect('n1'), second), 1);
  }
});

test('no-evidence: two producers send one object at once, and the first then shuts down', async (t) => {
  const served = await ServedCluster.start();
  const [first, second] = [served.connect('n1'), served.connect('n1')];
  await offsetOf(served, first, request(1, KEYED));
  served.deliver(second, request(2, KEYED));
  await served.cluster.pass(10);
  served.end(first);
  t.is((await served.answer(second, 2)).extFields['queueOffset'], '1');
});

test('no-evidence: a retry over another connection is stored again while the first is open', async (t) => {
  const served = await ServedCluster.start();
  served.stalls = 'responses';
  served.post(served.connect('n2'), KEYED);
  await served.cluster.pass(3_000);
  t.is(await served.send(served.connect('n1'), KEYED), 1);
});

test('a node forwards each send once, and nothing besides', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n2');
  for (let i = 0; i < 3; i += 1) {
    await served.send(client, KEYED);
    await served.cluster.pass(100);
  }
  t.is(served.forwarded, 3);
});
