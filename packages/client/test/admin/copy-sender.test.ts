import {
  createRequest,
  decodeSendHeaderV2,
  encodeProperties,
  encodeTopicRoute,
  MessageProperty,
  readRecords,
  RequestCode,
  ResponseCode,
  STORED_COPIES,
  TopicPerm,
  type RemotingCommand,
} from '@ledgermq/protocol';
import test from 'ava';
import { Cluster, type RequestOptions } from '../../src/admin/cluster.ts';
import { CopySender, FAILED_KEYS_MAX, type CopyOptions } from '../../src/admin/messages/copy-sender.ts';
import type { StoredMessage } from '../../src/admin/messages/stored-message.ts';
import { RemotingConnectException } from '../../src/errors.ts';
import { messageWith } from './message-with.ts';

function letter(key: string, body: string): StoredMessage {
  const properties = encodeProperties(
    new Map([
      [MessageProperty.SHARDING_KEY, key],
      [MessageProperty.RETRY_TOPIC, 'orders'],
    ]),
  );
  return messageWith({ topic: '%DLQ%billing', body: Buffer.from(body), properties });
}

function answer(code: number, body: Buffer = Buffer.alloc(0)): RemotingCommand {
  return createRequest(code, { msgId: 'id', queueId: '0', queueOffset: '0' }, body);
}

function routeOn(brokerName: string): RemotingCommand {
  const perm = TopicPerm.write;
  const queueDatas = [{ brokerName, perm, readQueueNums: 4, writeQueueNums: 4, topicSysFlag: 0 }];
  const route = { orderTopicConf: null, queueDatas, brokerDatas: [], filterServerTable: new Map() };
  return answer(ResponseCode.SUCCESS, encodeTopicRoute(route));
}

/** Refuses the body "refused", loses the response to a request with the body "lost", and stores all others. */
class FakeCluster extends Cluster {
  readonly stored: { readonly body: string; readonly queueId: number }[] = [];
  asked = 0;
  route: RemotingCommand | Error | null = routeOn('broker-a');
  readonly #takesMany: boolean;

  constructor(takesMany: boolean = true) {
    super([]);
    this.#takesMany = takesMany;
    this.nameServers.lookUp = () => {
      const { route } = this;
      this.route = routeOn('broker-a');
      return route instanceof Error
        ? Promise.reject(route)
        : Promise.resolve(route ?? answer(ResponseCode.TOPIC_NOT_EXIST));
    };
  }

  override askBroker(
    _name: string,
    code: number,
    header: Readonly<Record<string, string>> = {},
    { body = Buffer.alloc(0) }: RequestOptions = {},
  ): Promise<RemotingCommand> {
    const isSingle = code === RequestCode.SEND_MESSAGE_V2;
    if (!isSingle && !this.#takesMany)
      return Promise.resolve(answer(ResponseCode.REQUEST_CODE_NOT_SUPPORTED));
    this.asked += 1;
    const records = isSingle ? [{ body, queueId: decodeSendHeaderV2(header).queueId }] : readRecords(body);
    const copies = records.map((one) => ({ body: one.body.toString(), queueId: one.queueId }));
    if (copies.some((one) => one.body === 'lost'))
      return Promise.reject(new RemotingConnectException('no response', { outcome: 'unknown' }));
    const obstacles = copies.flatMap((one, at) =>
      one.body === 'refused' ? { at, code: ResponseCode.MESSAGE_ILLEGAL, remark: 'refused' } : [],
    );
    if (obstacles.length === 0) this.stored.push(...copies);
    if (!isSingle)
      return Promise.resolve(
        createRequest(ResponseCode.SUCCESS, STORED_COPIES.encode({ obstacles, ids: [] })),
      );
    return Promise.resolve(answer(obstacles[0]?.code ?? ResponseCode.SUCCESS));
  }

  get bodies(): string[] {
    return this.stored.map(({ body }) => body);
  }
}

function senderOf(cluster: Cluster, options: Partial<CopyOptions> = {}): CopySender {
  return new CopySender(cluster, { group: 'billing', letters: 'once', ...options });
}

/** The result of each letter, or its error. */
function send(sender: CopySender, ...letters: readonly StoredMessage[]): Promise<string[]> {
  return Array.fromAsync(sender.send(letters.map((message) => ({ message }))), (one) =>
    one.result === 'failed' ? one.error.message : one.result,
  );
}

const HELD_BACK = /an earlier dead letter/;

for (const takesMany of [true, false]) {
  const how = takesMany ? 'in bulk' : 'singly';

  test(`${how}, a refused letter holds back only the later letters of its key`, async (t) => {
    const cluster = new FakeCluster(takesMany);
    const sender = senderOf(cluster);
    const results = await send(
      sender,
      letter('a', 'earlier'),
      letter('a', 'refused'),
      letter('a', 'waiting'),
      letter('b', 'other'),
    );
    t.deepEqual(
      [results[0], results[1], results[3]],
      ['stored', 'broker-a: ' + (takesMany ? 'refused' : 'response code 13'), 'stored'],
    );
    t.regex(results[2] ?? '', HELD_BACK);
    t.regex((await send(sender, letter('a', 'later'))).join(), HELD_BACK);
    t.deepEqual(cluster.bodies, ['earlier', 'other']);
  });

  test(`${how}, a letter whose outcome is unknown holds back the later letters of its key`, async (t) => {
    const cluster = new FakeCluster(takesMany);
    const sender = senderOf(cluster);
    t.deepEqual(await send(sender, letter('a', 'lost')), ['no response']);
    t.regex((await send(sender, letter('a', 'later'), letter('b', 'other'))).join(), HELD_BACK);
    t.deepEqual(cluster.bodies, ['other']);
  });

  test(`${how}, no letter with a key is sent after too many keys have failed`, async (t) => {
    const cluster = new FakeCluster(takesMany);
    const sender = senderOf(cluster);
    await send(
      sender,
      ...Array.from({ length: FAILED_KEYS_MAX + 1 }, (_, key) => letter(`${key}`, 'refused')),
    );
    t.regex((await send(sender, letter(`${FAILED_KEYS_MAX}`, 'later'))).join(), /sharding keys failed/);
    t.deepEqual(cluster.bodies, []);
  });

  test(`${how}, nothing more is sent after the lock is lost`, async (t) => {
    const cluster = new FakeCluster(takesMany);
    const lost = new Error('the lock is lost');
    const check = (): void => {
      if (cluster.asked > 0) throw lost;
    };
    const letters = Array.from({ length: 600 }, () => letter('a', 'one'));
    await t.throwsAsync(send(senderOf(cluster, { check }), ...letters), { is: lost });
    t.is(cluster.asked, 1);
  });
}

test('the letters of one key are stored in their order, with few requests', async (t) => {
  const cluster = new FakeCluster();
  const bodies = Array.from({ length: 1_100 }, (_, i) => String(i));
  await send(senderOf(cluster), ...bodies.map((body) => letter('a', body)));
  t.deepEqual(cluster.bodies, bodies);
  t.is(cluster.asked, 3);
});

for (const [name, route, message] of [
  [
    'does not respond',
    new RemotingConnectException('no name server responds', { outcome: 'unavailable' }),
    /no name server/,
  ],
  ['has no route', null, /no route for orders/],
  ['does not list the broker', routeOn('broker-b'), /no writable queue on broker-a/],
] as const) {
  test(`if the name server ${name}, the letter fails and the next one asks again`, async (t) => {
    const cluster = new FakeCluster();
    cluster.route = route;
    const [first = ''] = await send(
      senderOf(cluster, { toTopic: true }),
      letter('a', 'first'),
      letter('b', 'second'),
    );
    t.regex(first, message);
    t.deepEqual(cluster.stored, [{ body: 'second', queueId: 2 }]);
  });
}

test('a request waits for the send quota of its user, but not for ever', async (t) => {
  for (const [refusals, expected] of [
    [3, /^stored$/],
    [Infinity, /over its quota/],
  ] as const) {
    const cluster = new FakeCluster();
    const store = cluster.askBroker.bind(cluster);
    const refusal = { ...answer(ResponseCode.SYSTEM_BUSY), remark: '[QUOTA]user alice is over its quota' };
    let asked = 0;
    cluster.askBroker = (...request) => (asked++ < refusals ? Promise.resolve(refusal) : store(...request));
    t.regex((await send(senderOf(cluster, { toTopic: true }), letter('a', 'one'))).join(), expected);
  }
});
