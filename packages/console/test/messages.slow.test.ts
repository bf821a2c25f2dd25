import { DefaultMQProducer, TransactionMQProducer } from '@ledgermq/client';
import { layoutOnFreePorts, type LocalCluster } from '@ledgermq/cluster';
import test from 'ava';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { SCAN_LIMITS } from '../src/api/messages/scan.ts';
import type * as Api from '../src/api/types.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

const HOUR = 3_600_000;
const CHECKS = { transactionTimeOut: 100, transactionCheckInterval: 200, transactionCheckMax: 1 };

let cluster: LocalCluster;
let api: TestConsole;

test.before(async () => {
  ({ cluster } = await startCluster({ nodes: 1, groups: 2 }, { broker: CHECKS }));
  api = await TestConsole.start(cluster);
  for (const topic of ['orders', 'bulk', 'mail', 'later', 'pay'])
    await api.ok('POST /topics', { topic, queues: 4 });
});
test.after.always(async () => {
  await api.close();
  await cluster.stop();
});

function send(topic: string, message: Partial<Api.NewMessage> = {}): Promise<Required<Api.SentMessage>> {
  return api.ok(`POST /topics/${topic}/messages`, { body: 'x', ...message });
}

async function receive(
  group: string,
  topic: string,
  count: number,
  from: TestConsole = api,
): Promise<Api.ReceivedMessage[]> {
  const all: Api.ReceivedMessage[] = [];
  return until(async () => {
    const wish = { max: 100, waitMs: 200 };
    all.push(
      ...(await from.ok<Api.ReceivedMessages>(`POST /groups/${group}/topics/${topic}/receive`, wish)).items,
    );
    return all.length >= count && all;
  });
}

async function stateOf(id: string, topic: string): Promise<string | undefined> {
  return (await api.ok<Api.Explanations>(`GET /messages/${id}/explanations?topic=${topic}&group=g`)).items[0]
    ?.state;
}

/** Follows `next` to the end. */
async function allPages<Item>(line: string): Promise<Item[]> {
  const items: Item[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: { items: Item[]; next: string | null } = await api.ok(line + (cursor && `&cursor=${cursor}`));
    items.push(...page.items);
    cursor = page.next;
  }
  return items;
}

test.serial('a message is found by its key or either id, shown and explained', async (t) => {
  const { msgId, offsetMsgId } = await send('orders', {
    body: '{"order":7}',
    keys: ['o-7'],
    properties: { p: '<b>' },
  });
  const summary = { id: offsetMsgId, msgId, topic: 'orders', body: { kind: 'json', content: '{"order":7}' } };
  for (const text of ['o-7', msgId, offsetMsgId])
    t.like(await api.ok(`GET /message-search?text=${text}`), { items: [summary], unsearchedTopics: 0 });
  t.deepEqual((await api.ok<Api.FoundMessages>('GET /message-search?text=o-7&topic=mail')).items, []);
  const message = await api.ok<Api.Message>(`GET /messages/${msgId}?topic=orders`);
  t.like(message, { ...summary, journey: [{ place: 'topic' }] });
  t.deepEqual(
    message.properties.filter(({ system }) => !system),
    [{ name: 'p', value: '<b>', system: false, masked: false }],
  );
  t.like(await api.ok(`GET /messages/${msgId}`), { msgId });
  t.is(await api.outcome(`GET /messages/${msgId}?topic=mail`), 'not-found');
  await receive('billing', 'orders', 1);
  t.like(await api.ok(`GET /messages/${offsetMsgId}/explanations`), {
    total: 1,
    items: [{ group: 'billing', state: 'in-flight' }],
  });
});

test.serial(
  'a message arrives as it was sent, and a selector that cannot be meant takes nothing',
  async (t) => {
    const message = {
      body: '{"id":1234567890123456789}',
      tag: 'a,b',
      properties: { id: '1234567890123456789' },
    };
    await send('ids', message);
    const [taking, sending] = ['POST /groups/exact/topics/ids/receive', 'POST /topics/ids/messages'];
    for (const tags of ['a,b', 'a | b', 'order.*', "region = 'EU'", '||']) {
      t.is(await api.outcome(taking, { tags }), 'invalid-request', tags);
      t.is(
        await api.outcome(`GET /messages?topic=ids&tag=${encodeURIComponent(tags)}`),
        'invalid-request',
        tags,
      );
    }
    for (const wrong of [{ keys: ['a b'] }, { body: 'QUJDR', encoding: 'base64' }])
      t.is(await api.outcome(sending, { body: 'x', ...wrong }), 'invalid-request');
    const latin1 = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: Buffer.from('{"body":"é"}', 'latin1'),
    };
    t.is((await fetch(`${api.url}/api/v1/topics/ids/messages`, latin1)).status, 400);
    for (const line of ['POST /topics/ids/purge', 'DELETE /topics/ids']) {
      const [method = '', path] = line.split(' ');
      t.is(
        (await fetch(`${api.url}/api/v1${path}`, { ...latin1, method, body: '{"dryRun":true}' })).status,
        400,
      );
    }
    t.is((await api.ok<Api.Messages>('GET /messages?topic=ids&tag=a,b&exactTags=true')).items.length, 1);
    t.like(await api.ok(taking, { tags: 'a,b', exactTags: true, waitMs: 5_000 }), { items: [message] });
  },
);

test.serial('pages list every message once, although many have the same store time', async (t) => {
  await using producer = new DefaultMQProducer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
  await producer.start();
  const ids: string[] = [];
  for (let round = 0; round < 5; round += 1) {
    const sends = Array.from({ length: 30 }, (_, i) =>
      producer.send({ topic: 'bulk', body: 'x', keys: ['k'], tags: i % 3 === 0 ? 'rare' : 'usual' }),
    );
    ids.push(...(await Promise.all(sends)).map(({ msgId }) => msgId));
  }
  for (const query of ['limit=7', 'key=k&limit=200']) {
    const listed = await allPages<Api.MessageSummary>(`GET /messages?topic=bulk&${query}`);
    t.deepEqual(listed.map(({ msgId }) => msgId).sort(), ids.toSorted(), query);
    t.deepEqual(
      listed,
      listed.toSorted((a, b) => b.storedAt - a.storedAt),
    );
  }
  t.is((await allPages('GET /messages?topic=bulk&tag=rare&limit=20')).length, 50);
  t.deepEqual(await allPages('GET /messages?topic=bulk&until=1000000000000'), []);
  t.is(await api.outcome('GET /messages?topic=none'), 'not-found');
});

test.serial(
  'a scan finds each message that meets an SQL92 condition once, and says how far it got',
  async (t) => {
    await using producer = new DefaultMQProducer('shop', { namesrvAddr: cluster.namesrvAddr, logger: false });
    for (let n = 0; n < 900; n += 100) {
      const numbers = Array.from({ length: 100 }, (_, i) => String(n + i));
      await Promise.all(
        numbers.map((one) => producer.send({ topic: 'bulk', body: one, properties: { n: one } })),
      );
    }
    const line = (condition: string): string =>
      `GET /message-scan?topic=bulk&condition=${encodeURIComponent(condition)}`;
    const found = await allPages<Api.ScannedMessage>(`${line('n < 40 OR n >= 860')}&limit=9`);
    t.deepEqual(
      found.map(({ properties }) => Number(properties['n'])).sort((a, b) => a - b),
      Array.from({ length: 80 }, (_, i) => (i < 40 ? i : 820 + i)),
    );
    t.true(found.every(({ storedAt }, at) => storedAt <= (found[at - 1]?.storedAt ?? Infinity)));
    t.like(await api.ok(line('n = 1000')), { items: [], examined: 1_050, backTo: null, next: null });
    const first = await api.ok<Api.ScannedMessages>(`${line('n >= 0')}&limit=5`);
    t.true(first.examined < 900, 'it stops when the page is full');
    t.is(first.backTo, first.items[4]?.storedAt ?? 0);

    const { messages } = SCAN_LIMITS;
    t.teardown(() => void (SCAN_LIMITS.messages = messages));
    SCAN_LIMITS.messages = 1;
    const bounded = await api.ok<Api.ScannedMessages>(line('n = 0'));
    t.deepEqual([bounded.items, bounded.next], [[], `${(bounded.backTo ?? 0) - 1}.0`]);
    t.is((await allPages(line('n >= 0 AND n < 10'))).length, 10);
    t.is(await api.outcome('GET /message-scan?topic=pay&condition=n%3D%3D'), 'invalid-request');
  },
);

test.serial('a receipt names the log entry of a message, and that index leads back to it', async (t) => {
  const { offsetMsgId: id, brokerName } = await send('orders', { body: 'paid' });
  const { entry, bodySha256 } = await api.ok<Api.Receipt>(`GET /messages/${id}/receipt`);
  t.is(bodySha256, createHash('sha256').update('paid').digest('hex'));
  t.like(entry, { brokerName, replicas: [{ nodeId: 'n1', state: 'same' }] });
  const { items } = await api.ok<Api.LogEntries>(`GET /log-entries/${entry?.index}`);
  t.like(
    items.find((one) => one.brokerName === brokerName),
    { ...entry, kind: 'data', records: 1, messages: [{ id }] },
  );
  t.like(await api.ok('GET /log-entries/999999999'), { items: [], missing: [] });
});

test.serial('clients are found by their id or address, and brokers by their address', async (t) => {
  const options = { namesrvAddr: cluster.namesrvAddr, logger: false, instanceName: 'Till-7' } as const;
  await using producer = new DefaultMQProducer('tills', options);
  await producer.send({ topic: 'orders', body: 'x' });
  const find = (search = ''): Promise<Api.Clients> =>
    api.ok(`GET /clients?search=${encodeURIComponent(search)}`);
  const client = await until(async () => (await find('till-7')).items[0]);
  t.like(client, { role: 'producer', group: 'tills' });
  t.like((await find(client.addresses[0])).items, [{ clientId: client.clientId }]);
  t.is((await find('127.0.0.1')).servers.length, 2);
  t.like(await find('nobody'), { items: [], servers: [], more: false });
});

test.serial('dead letters are resent once by their reason, exported and discarded', async (t) => {
  for (const body of ['timeout', 'timeout', 'timeout', 'timeout 2']) await send('mail', { body });
  for (const { receipt, body: error } of await receive('post', 'mail', 4))
    await api.ok('POST /groups/post/topics/mail/settle', {
      receipts: [receipt],
      action: 'dead-letter',
      error,
    });
  await until(async () => (await api.ok<Api.LetterGroups>('GET /dead-letters')).items[0]?.letters === 4);
  const { items: reasons } = await api.ok<Api.LetterReasons>('GET /dead-letters/post/reasons');
  t.like(reasons, [
    { failure: 'rejected: timeout', letters: 3 },
    { failure: 'rejected: timeout 2', letters: 1 },
  ]);

  const body = { letters: { reason: 'rejected: timeout', exact: true } };
  const command = "ledgermq dlq resend post --reason 'rejected: timeout' --exact";
  t.like(await api.ok('POST /dead-letters/post/resend?dryRun=true', body), {
    resent: 3,
    dryRun: true,
    command,
  });
  const clicks = await Promise.all(
    [1, 2, 3].map(() => api.ask<Api.ResendResult>('POST /dead-letters/post/resend', body)),
  );
  const last = await api.ok<Api.ResendResult>('POST /dead-letters/post/resend', body);
  t.is(
    clicks.reduce((sum, { status, json }) => sum + (status === 200 ? json.resent : 0), last.resent),
    3,
  );
  t.is((await receive('post', 'mail', 3)).length, 3);
  const letters = await allPages<Api.Letter>('GET /dead-letters/post?limit=3');
  t.deepEqual(letters.map(({ body: { content }, resentAt }) => `${content} ${resentAt !== null}`).sort(), [
    'timeout 2 false',
    'timeout true',
    'timeout true',
    'timeout true',
  ]);

  const discard = { letters: { resent: true } };
  t.like(await api.ok('POST /dead-letters/post/discard?dryRun=true', discard), { discarded: 3 });
  t.like(await api.ok('POST /dead-letters/post/discard', discard), { discarded: 3 });
  const { text } = await api.ask('GET /dead-letters/post/export');
  t.like(JSON.parse(text), { group: 'post', originTopic: 'mail', body: 'timeout 2', error: 'timeout 2' });
});

test.serial('timers are listed by due time, delivered and cancelled', async (t) => {
  const [first, second] = [
    await send('later', { delayMs: HOUR / 2 }),
    await send('later', { delayMs: 2 * HOUR, keys: ['soon'] }),
  ];
  const timers = await allPages<Api.Timer>('GET /timers?limit=1');
  t.like(timers, [{ msgId: first.msgId, topic: 'later', retryOf: null }, { msgId: second.msgId }]);
  t.deepEqual(
    (await api.ok<Api.Timers>('GET /timers')).buckets.map(({ count }) => count),
    [0, 0, 0, 1, 1, 0, 0, 0],
  );
  t.like(await api.ok('GET /message-search?text=soon'), { items: [{ msgId: second.msgId, topic: 'later' }] });
  await api.ok(`POST /timers/${first.offsetMsgId}/cancel?dryRun=true`);
  t.is(await stateOf(first.msgId, 'later'), 'not-due');
  await api.ok(`POST /timers/${first.offsetMsgId}/deliver`);
  await api.ok(`POST /timers/${second.offsetMsgId}/cancel`);
  t.is(await api.outcome(`POST /timers/${first.offsetMsgId}/cancel?dryRun=true`), 'refused');
  t.like(await receive('g', 'later', 1), [{ msgId: first.msgId }]);
  t.is(await stateOf(second.msgId, 'later'), 'recalled');
});

test.serial('abandoned transactions are checked again, committed and rolled back', async (t) => {
  let known: 'UNKNOW' | 'COMMIT_MESSAGE' = 'UNKNOW';
  const listener = { executeLocalTransaction: () => 'UNKNOW' as const, checkLocalTransaction: () => known };
  await using producer = new TransactionMQProducer('bank', listener, {
    namesrvAddr: cluster.namesrvAddr,
    logger: false,
  });
  await producer.start();
  for (let i = 0; i < 3; i += 1) await producer.sendMessageInTransaction({ topic: 'pay', body: 'x' });
  await until(async () => (await api.ok<Api.Transactions>('GET /transactions?state=open')).abandoned === 3);
  const abandoned = await allPages<Api.Transaction>('GET /transactions?state=abandoned&limit=1');
  t.is(new Set(abandoned.map(({ msgId }) => msgId)).size, 3);
  known = 'COMMIT_MESSAGE';
  for (const [at, { id, msgId }] of abandoned.entries()) {
    t.is(await stateOf(msgId, 'pay'), 'not-committed');
    await api.ok(`POST /transactions/${id}/${['rollback', 'commit', 'check'][at]}`);
  }
  await receive('g', 'pay', 2);
  t.deepEqual(await Promise.all(abandoned.map(({ msgId }) => stateOf(msgId, 'pay'))), [
    'rolled-back',
    'in-flight',
    'in-flight',
  ]);
});

test.serial('every change is listed, also after a restart of its node', async (t) => {
  const actions = async (): Promise<string[]> => [
    ...new Set((await api.ok<Api.Changes>('GET /changes?limit=200')).items.map(({ action }) => action)),
  ];
  const made = [
    'check transaction again',
    'decide transaction',
    'end the wait of a message',
    'discard dead letters',
    'resend dead letters',
    'create topic',
  ];
  t.deepEqual(await actions(), made);
  t.like(await api.ok('GET /changes?search=topic:MAIL'), {
    ...{ total: 2, completeSince: null },
    items: [{ user: null, address: '127.0.0.1', nodeId: 'n1', before: null, after: { topicName: 'mail' } }],
  });
  await cluster.node('n1').stop();
  await api.ok('POST /nodes/n1/start');
  await until(async () => (await api.ask<Api.Changes>('GET /changes')).json.total > 1);
  t.deepEqual(await actions(), ['start node', ...made]);
});

test.serial('a dead letter is resent to its group with a corrected body, and only once', async (t) => {
  await api.ok('POST /topics', { topic: 'typos', queues: 1 });
  await api.ok('POST /topics/typos/messages', { body: 'wrong '.repeat(2_000), keys: ['k'] });
  const receipts = (await receive('reader', 'typos', 1)).map(({ receipt }) => receipt);
  await api.ok('POST /groups/reader/topics/typos/settle', { receipts, action: 'dead-letter' });
  const ids = (await api.ok<Api.Letters>('GET /dead-letters/reader')).items.map(({ id }) => id);
  const path = 'POST /dead-letters/reader/resend';
  t.is(await api.outcome(path, { letters: {}, body: 'right' }), 'invalid-request');
  t.like(await api.ok(path, { letters: { ids }, body: 'right' }), { resent: 1, command: null });
  t.like(await api.ok(path, { letters: { ids }, body: 'again' }), { resent: 0, resentBefore: 1 });
  t.like(await receive('reader', 'typos', 1), [{ body: 'right', keys: ['k'] }]);
});

test.serial('a console that cannot reach the cluster says so to other machines', async (t) => {
  const [free] = (await layoutOnFreePorts({ nodes: 1, groups: 1, dataDir: '.' })).namesrvAddresses;
  const lost = await TestConsole.start(cluster, { namesrvs: [free ?? ''] });
  t.teardown(() => lost.close());
  const { json } = await lost.with({ via: 'proxy' }).ask('GET /session');
  t.regex(`${json.code}: ${json.detail}`, /^unavailable: the console cannot reach the cluster/);
});

test.serial('a change may take longer than a client may be silent', async (t) => {
  const impatient = await TestConsole.start(cluster, { silenceMs: 300 });
  t.teardown(() => impatient.close());
  const path = 'POST /groups/patient/topics/mail/receive';
  t.is(await impatient.outcome(path, { start: 'last', waitMs: 900 }), 'ok');
  const { hostname, port } = new URL(impatient.url);
  await once(connect(Number(port), hostname).resume(), 'close');
});

test.serial('an idle connection is kept for more than a minute', async (t) => {
  const response = await fetch(`${api.url}/livez`);
  t.deepEqual([response.headers.get('keep-alive'), await response.text()], ['timeout=72', 'ok\n']);
});

test.serial(
  'a search covers all topics for a key; for an id it says how many it has left out, and can go on',
  async (t) => {
    const names = Array.from({ length: 256 }, (_, at) => `a-${at}`);
    for (let at = 0; at < names.length; at += 64)
      await Promise.all(
        names.slice(at, at + 64).map((topic) => api.ok('POST /topics', { topic, queues: 1 })),
      );
    const { msgId } = await send('mail', { keys: ['far'] });
    t.like(await api.ok('GET /message-search?text=far'), { items: [{ msgId }], unsearchedTopics: 0 });
    const { items, unsearchedTopics, next } = await api.ok<Api.FoundMessages>(
      `GET /message-search?text=${msgId}`,
    );
    t.true(items.length === 0 && unsearchedTopics > 0);
    t.like(await api.ok(`GET /message-search?text=${msgId}&after=${next}`), {
      ...{ items: [{ topic: 'mail' }], unsearchedTopics: 0, next: null },
    });
  },
);

test.serial('no response has a masked value, and copies and corrected letters keep it', async (t) => {
  const masking = await TestConsole.start(cluster, { mask: ['card'] });
  t.teardown(() => masking.close());
  await api.ok('POST /topics', { topic: 'cards', queues: 1 });
  const [body, properties] = ['{"card":"SECRET","n":1}', { card: 'SECRET' }];
  const { offsetMsgId: id } = await send('cards', { body, properties, keys: ['m'] });
  await send('cards', { body: gzipSync(body).toString('base64'), encoding: 'base64' });
  await send('cards', { body, delayMs: HOUR });
  const shown = '{"card":"***masked-1***","n":1}';
  const take = async (from: TestConsole, count: number, action: string): Promise<Api.ReceivedMessage[]> => {
    const items = await receive('tills', 'cards', count, from);
    await api.ok('POST /groups/tills/topics/cards/settle', {
      receipts: items.map(({ receipt }) => receipt),
      action,
    });
    return items;
  };
  const seen = { body: shown, masked: true };
  t.like(await take(masking, 2, 'dead-letter'), [seen, seen]);
  const receipt = await masking.ok<Api.Receipt>(`GET /messages/${id}/receipt`);
  t.is(receipt.bodySha256, null);
  for (const path of [
    ...[
      `messages/${id}`,
      'messages?topic=cards',
      'messages?topic=cards&key=m',
      'message-search?text=m&topic=cards',
      'timeline?key=m',
    ],
    ...['message-scan?topic=cards&bodies=true', `log-entries/${receipt.entry?.index}`, 'timers'],
    ...['dead-letters/tills', 'dead-letters/tills/export', 'topics/cards/fields?paths=card'],
  ]) {
    const { text } = await masking.ask(`GET /${path}`);
    t.true(text.includes('***masked-1***') && !/SECRET|H4sI/.test(text), `${path}: ${text}`);
  }
  t.notRegex((await masking.ask('GET /dead-letters/tills/export')).text, /"body(Base64)?"/);
  const scanned = (condition: string) =>
    masking.ask(`GET /message-scan?topic=cards&condition=${encodeURIComponent(condition)}`);
  for (const condition of ["card='S'", "/* it's */ card > 'S'", "-- it's\ncard > 'S'", '--card > 1'])
    t.regex((await scanned(condition)).text, /card is masked/, condition);
  t.is((await scanned("kind = 'card'")).status, 200);

  const copy = { body: shown.replace('1}', '2}'), properties: { card: '***masked***' } };
  for (const refused of [copy, { ...copy, body: 'x' }, { body: shown }])
    t.is(await masking.outcome('POST /topics/cards/messages', refused), 'invalid-request');
  t.like(await masking.ok('POST /topics/cards/messages', { ...copy, copyOf: id }), { command: null });
  t.like(await take(api, 1, 'acknowledge'), [{ body: '{"card":"SECRET","n":2}', properties }]);

  const [letter] = (await masking.ok<Api.Letters>('GET /dead-letters/tills?key=m')).items;
  const resend = { letters: { ids: [letter?.id] }, body: shown.replace('1}', '3}') };
  t.is(await api.outcome('POST /dead-letters/tills/resend', resend), 'invalid-request');
  t.like(await masking.ok('POST /dead-letters/tills/resend', resend), { resent: 1 });
  t.like(await masking.ok('POST /dead-letters/tills/resend', resend), { resent: 0, resentBefore: 1 });
  t.like(await take(api, 1, 'acknowledge'), [{ body: '{"card":"SECRET","n":3}', properties }]);
});
