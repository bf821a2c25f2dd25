import { Administration, Cluster } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import test from 'ava';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROUTES } from '../src/api/all-routes.ts';
import type * as Api from '../src/api/types.ts';
import { startCluster, TestConsole, until } from './test-console.ts';

const ROOT = { accessKey: 'root', secretKey: 'a secret of the first user' };
const SHOP = { accessKey: 'shop', secretKey: 'a secret of the shop' };
const VIEWER = { accessKey: 'viewer', secretKey: 'a secret of the viewer' };

let cluster: LocalCluster;
let dataDir: string;
let nobody: TestConsole;
let admin: Administration;

function grant(user: string, actions: string[], ...resources: string[]): Promise<void> {
  const entries = resources.map((resource) => ({ resource, actions, sourceIps: [], decision: 'Allow' }));
  return admin.users.putEntries(user, { policyType: 'Custom', entries });
}

function audited(): Record<string, unknown>[] {
  const logs = join(dataDir, 'logs');
  return readdirSync(logs)
    .flatMap((name) => readFileSync(join(logs, name), 'utf8').split('\n'))
    .flatMap((line) =>
      line.includes('"audit":"change"') ? [JSON.parse(line) as Record<string, unknown>] : [],
    );
}

test.before(async () => {
  ({ cluster, dataDir } = await startCluster({ nodes: 1, groups: 1 }, { accessControl: ROOT }));
  nobody = await TestConsole.start(cluster);
  admin = new Administration(new Cluster(cluster.layout.namesrvAddresses, undefined, ROOT));
  for (const { accessKey, secretKey } of [SHOP, VIEWER])
    await admin.users.create(accessKey, { password: secretKey });
  await grant('shop', ['Pub', 'Sub', 'Get'], 'Topic:orders', 'Group:shop');
  await grant('viewer', ['Get'], '*');
  for (const topic of ['orders', 'salaries']) await nobody.as(ROOT).ok('POST /topics', { topic });
});
test.after.always(async () => {
  admin.cluster.close();
  await nobody.close();
  await cluster.stop();
});

test.serial('every route needs a user', async (t) => {
  t.like(await nobody.ok('GET /session'), { signInRequired: true, user: null, clusterName: null });
  for (const { method, path } of ROUTES)
    t.is(await nobody.outcome(`${method} ${path.replaceAll(':', '')}`), 'sign-in-required', path);
});

test.serial('a user can do what its policies allow, and nothing else', async (t) => {
  const { headers, json } = await nobody.ask<Api.Session>('POST /session', SHOP);
  t.like(json, { user: 'shop', mayReadCluster: false });
  const [cookie = ''] = headers['set-cookie'] ?? [];
  t.regex(cookie, /; HttpOnly; SameSite=Strict$/);
  const shop = nobody.with({ cookie: cookie.split(';')[0] ?? '' });
  for (const line of ['GET /overview', 'GET /traffic', 'GET /findings', 'GET /groups', 'GET /cluster'])
    await nobody.as(ROOT).ok(line);
  const message = { body: 'x' };
  const { offsetMsgId: salary } = await nobody
    .as(ROOT)
    .ok<Api.SentMessage>('POST /topics/salaries/messages', message);
  await nobody.as(ROOT).ok('POST /groups/other-team/topics/orders/receive', {});
  for (const [line, body, outcome] of [
    ['POST /topics/orders/messages', message, 'ok'],
    ['POST /groups/shop/topics/orders/receive', {}, 'ok'],
    ['GET /topics/orders', undefined, 'ok'],
    ['GET /groups/shop', undefined, 'ok'],
    ['GET /topics/orders/traffic', undefined, 'ok'],
    ['GET /groups/shop/traffic', undefined, 'ok'],
    ['GET /topics/salaries/traffic', undefined, 'forbidden'],
    ['GET /groups/other-team/traffic', undefined, 'forbidden'],
    ['GET /groups/shop/traffic?topic=salaries', undefined, 'forbidden'],
    ['GET /messages/A1/explanations?topic=orders&group=shop', undefined, 'ok'],
    ['GET /messages/A1/explanations?topic=salaries&group=shop', undefined, 'forbidden'],
    ['GET /messages/A1/explanations?topic=orders&group=payroll', undefined, 'forbidden'],
    ['GET /messages?topic=salaries&key=k', undefined, 'forbidden'],
    ['GET /messages/A1/explanations?topic=orders', undefined, 'ok'],
    ['GET /message-scan?topic=orders&condition=n%3D1', undefined, 'ok'],
    ['GET /message-scan?topic=salaries', undefined, 'forbidden'],
    [`GET /messages/${salary}/receipt`, undefined, 'forbidden'],
    ['POST /topics/orders/messages', { ...message, copyOf: salary }, 'forbidden'],
    ['GET /log-entries/1', undefined, 'forbidden'],
    ['GET /clients?search=1', undefined, 'forbidden'],
    ['GET /timers', undefined, 'forbidden'],
    ['GET /changes', undefined, 'forbidden'],
    ['POST /topics/salaries/messages', message, 'forbidden'],
    ['POST /groups/shop/topics/salaries/receive', {}, 'forbidden'],
    ['GET /topics/salaries', undefined, 'forbidden'],
    ['DELETE /topics/orders', undefined, 'forbidden'],
    ['PATCH /groups/shop', { paused: true }, 'forbidden'],
    ['POST /groups/shop/reset', { topic: 'orders', to: 'end' }, 'forbidden'],
    ['POST /nodes/n1/kill', undefined, 'forbidden'],
    // Another user has just read these.
    ['GET /overview', undefined, 'forbidden'],
    ['GET /traffic', undefined, 'forbidden'],
    ['GET /findings', undefined, 'forbidden'],
    ['GET /groups', undefined, 'forbidden'],
    ['GET /cluster', undefined, 'forbidden'],
  ] as const)
    t.is(await shop.outcome(line, body), outcome, line);
  t.like(await shop.ok('GET /topics'), {
    items: [
      { topic: 'orders', messages: 1 },
      { topic: 'salaries', messages: null },
    ],
  });
  const [order] = (await shop.ok<Api.Messages>('GET /messages?topic=orders')).items;
  t.like(await shop.ok(`GET /messages/${order?.id}/receipt`), {
    entry: null,
    missing: [{ source: 'the log entry' }],
  });

  const { entry } = await nobody.as(ROOT).ok<Api.Receipt>(`GET /messages/${salary}/receipt`);
  await grant('shop', ['Get'], 'Cluster:*');
  t.like(await shop.ok(`GET /log-entries/${entry?.index}`), {
    items: [{ records: 1, messages: { length: 0 } }],
    missing: [{ source: 'topics that you may not read' }],
  });
  await shop.ok('DELETE /session');
  t.is(await shop.outcome('GET /topics'), 'sign-in-required');
});

test.serial(
  'a search by key shows only what the user may read, and does not tell whether there is more',
  async (t) => {
    const [root, shop] = [nobody.as(ROOT), nobody.as(SHOP)];
    await root.ok('POST /topics/orders/messages', { body: 'order', keys: ['shared', 'own'] });
    for (const more of [{}, { delayMs: 3_600_000 }])
      await root.ok('POST /topics/salaries/messages', {
        body: 'salary',
        keys: ['shared', 'hidden'],
        ...more,
      });
    t.like(await root.ok('GET /timeline?key=shared'), { items: { length: 3 }, missing: { length: 0 } });
    for (const path of ['timeline?key=', 'message-search?text=']) {
      const answerTo = async (key: string): Promise<string> =>
        (await shop.ask(`GET /${path}${key}`)).text.replaceAll(
          new RegExp(`(text|key)":"${key}"|timeline ${key}`, 'g'),
          '',
        );
      t.like(await shop.ok(`GET /${path}shared`), { items: { length: 1 }, missing: { length: 1 } });
      t.notRegex(await answerTo('shared'), /salar|other-team/);
      t.is(await answerTo('hidden'), await answerTo('absent'));
    }
    t.like(await shop.ok('GET /timeline?key=own'), {
      items: [{ topic: 'orders', groups: [{ group: 'shop' }] }],
    });
    t.is(await shop.outcome('GET /timeline?key=shared&topic=salaries'), 'forbidden');
    t.is(await shop.outcome('GET /timeline?key=shared&cursor=nonsense'), 'invalid-request');
  },
);

test.serial('figures that were read for a user are withheld once it loses the permission', async (t) => {
  const viewer = nobody.as(VIEWER);
  t.is(await viewer.outcome('POST /nodes/n1/pause'), 'forbidden');
  await viewer.ok('GET /findings');
  await admin.users.removeEntries('viewer', null);
  t.is(await viewer.outcome('GET /findings'), 'forbidden');
  await admin.users.delete('viewer');
  await until(async () => (await viewer.outcome('GET /topics?namesOnly=true')) === 'sign-in-required');
});

test.serial('changes are audited under the name of the user, also while no node runs', async (t) => {
  const root = nobody.as(ROOT);
  await root.ok('DELETE /topics/salaries');
  await root.ok('POST /nodes/n1/kill');
  t.like(await root.ok('GET /cluster'), { nodes: [{ nodeId: 'n1', process: 'killed' }] });
  t.is(await nobody.as(SHOP).outcome('POST /nodes/n1/start'), 'forbidden');
  t.is(await nobody.as({ ...ROOT, secretKey: 'wrong' }).outcome('POST /nodes/n1/start'), 'sign-in-required');
  await root.ok('POST /nodes/n1/start');
  for (const [request, resource] of [
    ['DELETE_TOPIC_IN_BROKER', 'Topic:salaries'],
    ['LEDGERMQ_ANNOUNCE_NODE_ACTION', 'Node:n1/kill'],
    ['LEDGERMQ_ANNOUNCE_NODE_ACTION', 'Node:n1/start'],
  ]) {
    const entry = await until(async () =>
      audited().find((one) => one['request'] === request && one['resource'] === resource),
    );
    t.like(entry, { user: 'root', outcome: 'done' });
  }
});

test.serial('keys are refused over plain HTTP from elsewhere, and cannot be guessed quickly', async (t) => {
  t.is(await nobody.with({ via: 'proxy' }).outcome('POST /session', ROOT), 'foreign-request');
  t.is(await nobody.as(ROOT).with({ via: 'proxy' }).outcome('GET /topics'), 'foreign-request');
  const guesses = Array.from({ length: 20 }, (_, i) =>
    nobody.outcome('POST /session', { ...ROOT, secretKey: `${i}` }),
  );
  t.deepEqual(new Set(await Promise.all(guesses)), new Set(['sign-in-required', 'too-many-requests']));
  t.is(await nobody.outcome('POST /session', ROOT), 'too-many-requests', 'the right guess is not told apart');
  t.is(await nobody.outcome('POST /session', SHOP), 'ok', 'others behind the same proxy are not locked out');
});
