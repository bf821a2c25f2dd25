import { createGroup, deleteGroup, execute } from '@ledgermq/admin';
import { json, topic, type DeadLetterSelection } from '@ledgermq/client';
import type { Cluster } from '@ledgermq/client/internal';
import {
  createRequest,
  createResponse,
  DeadLetterResend,
  RequestCode,
  RESENT_MARKS,
  ResponseCode,
  STORE_COPIES,
  STORED_COPIES,
  type RemotingCommand,
} from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';
import { Shop } from './grown-topic.ts';

const GROUP = 'billing';
const RETRIES = '%RETRY%billing';
const LETTERS = '%DLQ%billing';
const ALL = { all: true } as const;
const OPTIONS = { toTopic: false, force: false, dryRun: false };

/** Runs a test with the dead letters "0", "1", ... of `orders`, whose sharding keys are a and b in turn. */
function withLetters(count: number, program: (shop: Shop) => Promise<void>): Promise<void> {
  const fill = async (shop: Shop): Promise<Shop> => {
    const { cluster, messages } = shop.session.admin;
    await shop.admin.ensureTopic('orders', { queues: 1 });
    await shop.admin.ensureGroup(GROUP);
    await Promise.all(
      numbers(count).map((body, at) =>
        shop.producer.send({ topic: 'orders', body, shardingKey: 'ab'[at % 2] }),
      ),
    );
    const stored = await Array.fromAsync(messages.read(await messages.ranges('orders')));
    for (const { brokerName, record } of stored.sort((a, b) => Number(a.body) - Number(b.body))) {
      const header = { group: GROUP, offset: String(record.physicalOffset), delayLevel: '-1' };
      await cluster.call(brokerName, RequestCode.CONSUMER_SEND_MSG_BACK, header);
    }
    return shop;
  };
  return AdminCluster.run(
    (cluster) => cluster.command(async (session) => program(await fill(new Shop(session)))),
    { founders: 1 },
  );
}

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}

async function bodiesIn({ session }: Shop, name: string): Promise<string[]> {
  const { messages } = session.admin;
  return Array.fromAsync(messages.read(await messages.ranges(name)), ({ body }) => String(body));
}

async function resendAll({ session }: Shop): Promise<string[]> {
  const { deadLetters, messages } = session.admin;
  const results = deadLetters.resend(GROUP, await messages.ranges(LETTERS), {}, OPTIONS);
  return Array.fromAsync(results, ({ result }) => result);
}

type Ask = () => Promise<RemotingCommand>;

/** Lets `handle` answer the requests of the tools, until the result is called. */
function intercept(cluster: Cluster, handle: (code: number, ask: Ask) => ReturnType<Ask>): () => void {
  const ask = cluster.askBroker.bind(cluster);
  cluster.askBroker = (name, code, ...rest) => handle(code, () => ask(name, code, ...rest));
  return () => void (cluster.askBroker = ask);
}

test('letters are resent in their order, and stay resent if their group is deleted and returns', (t) =>
  withLetters(6, async (shop) => {
    const { admin, session } = shop;
    t.deepEqual(await admin.resendDeadLetters(GROUP, ALL, { dryRun: true }), {
      resent: 6,
      resentBefore: 0,
      failed: 0,
    });
    const ids = (await admin.deadLetters(GROUP, { key: 'a' })).map(({ id }) => id);
    t.like(await admin.resendDeadLetters(GROUP, { ids: ids.toReversed() }), { resent: 3 });
    t.deepEqual(await bodiesIn(shop, RETRIES), ['0', '2', '4']);
    const before = await admin.deadLetters(GROUP);

    await execute(deleteGroup(session.admin, GROUP));
    await execute(createGroup(session.admin, GROUP, {}));
    t.deepEqual(await admin.deadLetters(GROUP), before);
    t.like(await admin.deadLetters(GROUP, { resent: false, limit: 1 }), [
      { body: Buffer.from('5'), topic: 'orders', shardingKey: 'b', reason: 'rejected', resentAt: null },
    ]);
    t.deepEqual(await admin.deleteDeadLetters(GROUP, { resent: true }, { dryRun: true }), { deleted: 3 });
    t.like(await admin.resendDeadLetters(GROUP, ALL), { resent: 3, resentBefore: 3 });
    t.deepEqual(await bodiesIn(shop, RETRIES), ['1', '3', '5']);
    t.deepEqual(await admin.deleteDeadLetters(GROUP, { key: 'a' }), { deleted: 3 });
    t.deepEqual(await admin.deleteDeadLetters(GROUP, { ids }), { deleted: 0 });
    t.deepEqual(await bodiesIn(shop, LETTERS), ['1', '3', '5']);
  }));

test('a resend that ends after a lost response is run again without doubling or reordering', (t) =>
  withLetters(520, async (shop) => {
    const { cluster: tools } = shop.session.admin;
    const killed = new Error('killed');
    const restore = intercept(tools, async (code, ask) => {
      if (code !== RequestCode.LEDGERMQ_STORE_COPIES) return ask();
      await Promise.all([ask(), ask()]);
      throw killed;
    });
    await t.throwsAsync(resendAll(shop), { is: killed });
    restore();
    t.is(await shop.stored(RETRIES), 512);
    // As if the first request had still been on its way when the second run asked.
    intercept(tools, async (code, ask) => {
      const answer = await ask();
      const unmarked = RESENT_MARKS.encode({ times: [], markedFrom: 0 });
      return code === RequestCode.LEDGERMQ_GET_RESENT ? { ...answer, extFields: unmarked } : answer;
    });
    t.is((await resendAll(shop)).filter((result) => result === 'resent').length, 8);
    t.deepEqual(await bodiesIn(shop, RETRIES), numbers(520));
  }));

test('a letter that was resent before its broker group kept marks still counts as resent', (t) =>
  withLetters(2, async (shop) => {
    const { cluster } = shop.session.admin;
    const codes: readonly number[] = [RequestCode.LEDGERMQ_STORE_COPIES, RequestCode.LEDGERMQ_GET_RESENT];
    const restore = intercept(cluster, async (code, ask) =>
      codes.includes(code)
        ? createResponse(createRequest(code, {}), ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
        : ask(),
    );
    t.deepEqual(await resendAll(shop), ['resent', 'resent']);
    t.deepEqual(await resendAll(shop), ['resent-before', 'resent-before']);
    restore();
    intercept(cluster, async (code, ask) => {
      const answer = await ask();
      if (code !== RequestCode.LEDGERMQ_GET_RESENT) return answer;
      const marks = RESENT_MARKS.decode(answer.extFields);
      t.true(marks.markedFrom > 0);
      return { ...answer, extFields: RESENT_MARKS.encode({ ...marks, markedFrom: 2 ** 40 }) };
    });
    t.deepEqual(await resendAll(shop), ['resent-before', 'resent-before']);
    t.is(await shop.stored(RETRIES), 2);
  }));

test('a correction replaces the body once, and its copy says so', (t) =>
  withLetters(2, async (shop) => {
    const { admin, session } = shop;
    const [first = '', second = ''] = (await admin.deadLetters(GROUP)).map(({ msgId }) => msgId);
    const value = { amount: 5 };
    await t.throwsAsync(admin.correctDeadLetter(GROUP, first, { topic: topic('mail', json()), value }), {
      message: /is from orders, not from mail/,
    });
    await admin.correctDeadLetter(GROUP, first, { body: 'never' }, { dryRun: true });
    await admin.correctDeadLetter(GROUP, first, { topic: topic('orders', json<typeof value>()), value });
    await t.throwsAsync(admin.correctDeadLetter(GROUP, first, { body: 'late' }), {
      message: /resent before/,
    });
    await admin.correctDeadLetter(GROUP, first, { body: 'a\r\nb' }, { force: true });
    await admin.resendDeadLetters(GROUP, { ids: [second] });
    const { messages } = session.admin;
    t.deepEqual(
      await Array.fromAsync(messages.read(await messages.ranges(RETRIES)), ({ body, msgId, properties }) => [
        String(body),
        msgId,
        properties.has(DeadLetterResend.CORRECTED),
      ]),
      [
        ['{"amount":5}', first, true],
        ['a\r\nb', first, true],
        ['1', second, false],
      ],
    );
  }));

test('a letter is marked only with a copy in its retry topic or its own topic', (t) =>
  withLetters(1, async (shop) => {
    const { cluster, deadLetters } = shop.session.admin;
    await shop.admin.ensureTopic('other', { queues: 1 });
    const { id = '' } = (await shop.admin.deadLetters(GROUP))[0] ?? {};
    const { physicalOffset } = (await deadLetters.require(id, GROUP)).record;
    const { body } = await cluster.call('broker-a', RequestCode.VIEW_MESSAGE_BY_ID, {
      offset: `${physicalOffset}`,
    });
    for (const [name, address, remark] of [
      ['other', physicalOffset, 'the dead letter is not from topic[other]'],
      [RETRIES, physicalOffset + 1, 'the dead letter has been deleted'],
    ] as const) {
      const letters = { queueId: 0, places: [{ queueOffset: 0, physicalOffset: address }], again: false };
      const header = {
        topic: name,
        letterTopic: LETTERS,
        ...STORE_COPIES.encode({ attempt: name, letters }),
      };
      const answer = await cluster.call('broker-a', RequestCode.LEDGERMQ_STORE_COPIES, header, { body });
      t.like(STORED_COPIES.decode(answer.extFields).obstacles, [{ at: 0, remark }]);
    }
    t.like(await shop.admin.resendDeadLetters(GROUP, ALL, { toTopic: true }), { resent: 1 });
    t.deepEqual(await bodiesIn(shop, 'orders'), ['0', '0']);
  }));

test('no mistaken argument resends or deletes a letter', (t) =>
  withLetters(1, async (shop) => {
    const { admin } = shop;
    const refused = { code: 'ERR_MQ_BAD_OPTIONS' };
    const selections: unknown[] = [
      ...[
        undefined,
        null,
        'all',
        [],
        {},
        { all: false },
        { all: true, key: 'b' },
        { keys: 'b' },
        { dryRun: true },
      ],
      ...[
        { key: undefined },
        { key: undefined, since: '1h' },
        { key: '' },
        { reason: ' ' },
        { resent: false },
      ],
      ...[
        { since: null },
        { since: 'yesterday' },
        { until: new Date(NaN) },
        { ids: 'x' },
        { ids: [undefined] },
      ],
    ];
    for (const selection of selections as DeadLetterSelection[]) {
      await t.throwsAsync(admin.resendDeadLetters(GROUP, selection), refused);
      await t.throwsAsync(admin.deleteDeadLetters(GROUP, selection), refused);
    }
    const { id = '' } = (await admin.deadLetters(GROUP))[0] ?? {};
    for (const options of [true, { dryrun: true }, { dryRun: 'yes' }, { rate: 0 }] as object[]) {
      await t.throwsAsync(admin.resendDeadLetters(GROUP, ALL, options), refused);
      await t.throwsAsync(admin.deleteDeadLetters(GROUP, ALL, options), refused);
      await t.throwsAsync(admin.correctDeadLetter(GROUP, id, { body: 'b' }, options), refused);
    }
    for (const correction of [
      'b',
      {},
      { body: '' },
      { body: {} },
      { value: 1 },
      { topic: 'orders', value: 1 },
    ])
      await t.throwsAsync(admin.correctDeadLetter(GROUP, id, correction as { body: string }), refused);
    await t.throwsAsync(admin.resendDeadLetters(GROUP, { ids: [id, 'typo'] }), {
      message: /no dead letter typo/,
    });
    await t.throwsAsync(admin.deadLetters('typo'), { message: /does not exist/ });
    t.like(await admin.resendDeadLetters(GROUP, { ids: [] }), { resent: 0 });
    t.like(await admin.deadLetters(GROUP), [{ id, resentAt: null }]);
  }));
