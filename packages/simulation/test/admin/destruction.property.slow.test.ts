import type * as Admin from '@ledgermq/admin';
import {
  cancelByKey,
  changeRetention,
  deleteGroup,
  deleteLetters,
  deleteTopic,
  dropFilter,
  dropTopic,
  endWait,
  execute,
  GrownError,
  purgeTopic,
  resetGroup,
  retireBrokerGroup,
  updateGroup,
  updateTopic,
  type Change,
} from '@ledgermq/admin';
import type * as Backup from '@ledgermq/admin/backup';
import type { GroupReplica } from '@ledgermq/broker';
import type { Administration } from '@ledgermq/client/internal';
import { dlqTopicOf, MessageProperty, retryTopicOf } from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { AdminCluster, type AdminClusterOptions } from './admin-cluster.ts';
import { HOUR_MS, Shop } from './grown-topic.ts';
import { stock, type Stock } from './stocked-topic.ts';

const SEED = Number(process.env['DESTRUCTION_SEED'] ?? 1);

const EVERY_HOUR = Array.from({ length: 24 }, (_, hour) => String(hour).padStart(2, '0')).join(';');

function run(
  program: (shop: Shop, masters: () => GroupReplica[]) => Promise<void>,
  options: AdminClusterOptions = {},
): Promise<void> {
  return AdminCluster.run(
    (cluster) => {
      const masters = (): GroupReplica[] =>
        cluster.world.groups.flatMap((name) => cluster.master(name) ?? []);
      return cluster.command((session) => program(new Shop(session), masters));
    },
    { founders: 1, groups: 2, logBytesMax: 0, ...options },
  );
}

interface Held {
  /** Whether a consumer could read it, now or later. */
  readonly isReadable: boolean;
  /** Whether the group is still to get it. */
  readonly isOwed: boolean;
  readonly form: 'message' | 'retry' | 'letter' | 'waiting';
  readonly brokerName: string;
  /** Of one that is in its queue. */
  readonly ageMs?: number;
}

/** The messages of a topic, and the retries and dead letters of its group, read from the tables of a broker. */
async function* census(
  admin: Administration,
  replica: GroupReplica,
  own: string,
  group: string,
): AsyncGenerator<Held> {
  const { tables, queues, offsets, timers, brokerName } = replica;
  const topics = [own, retryTopicOf(group), dlqTopicOf(group)].filter((name) => tables.topics.get(name));
  for (const topic of topics) {
    const usual = topic === own ? 'message' : topic === dlqTopicOf(group) ? 'letter' : 'retry';
    for (const { queueId, number } of tables.topics.topic(topic)?.queues.all() ?? []) {
      const { minOffset = 0, maxOffset = 0 } = queues.bounds(topic, queueId) ?? {};
      const isReadable = queueId < (tables.topics.get(topic)?.readQueueNums ?? 0);
      const leased = tables.leases.of(group, topic, queueId);
      const next = offsets.get(group, topic, queueId) ?? (topic === retryTopicOf(group) ? 0 : Infinity);
      for (let offset = 0; offset < maxOffset; offset += 1) {
        // Leased messages outlast the others of their queue.
        const isLeased = (leased?.rows.find(offset) ?? -1) >= 0;
        if (offset < minOffset && !isLeased) continue;
        const form = isLeased ? 'retry' : usual;
        const ageMs =
          admin.cluster.ports.clock.now() - (queues.storeTimestampAt(topic, queueId, offset) ?? 0);
        const isOwed =
          topic === dlqTopicOf(group) ||
          (leased === undefined || offset >= leased.next ? offset >= next : leased.rows.find(offset) >= 0);
        if (tables.deletedLetters.of(number)?.has(offset) !== true)
          yield { isReadable, isOwed, form, brokerName, ageMs };
      }
    }
  }
  const waiting = [...tables.transactions.open(), ...tables.transactions.parked()].map(
    ({ storedAt }) => storedAt,
  );
  timers.visit(0, Infinity, (_due, address) => waiting.push(address) > 0);
  const from = Math.min(...topics.map((name) => tables.topics.incarnationOf(name) ?? 0));
  for (const address of waiting.filter((at) => at >= from)) {
    const message = await admin.messages.at(replica.brokerName, address);
    const topic = message?.properties.get(MessageProperty.REAL_TOPIC) ?? '';
    if (topics.includes(topic))
      yield {
        isReadable: true,
        isOwed: topic !== own,
        form: topic === own ? 'waiting' : 'retry',
        brokerName,
      };
  }
}

interface Kind {
  readonly change: (
    admin: Administration,
    topic: string,
    group: string,
    shop: Shop,
    got: string[],
  ) => Change | Promise<Change>;
  /** Which messages its number is about; default: all. */
  readonly about?: 'isOwed' | 'isReadable';
  /** For a plan that names one message. */
  readonly destroys?: number;
  /** For a plan that describes the messages, and has no number. */
  readonly words?: Words;
  readonly needs?: Partial<Stock>;
  /** Runs before the topic is stocked. */
  readonly first?: (shop: Shop, topic: string, group: string) => Promise<void>;
  /** For a cluster of its own. */
  readonly alone?: AdminClusterOptions;
}

type Words = { readonly says: RegExp; readonly onlyWarns?: boolean } & (
  | {
      /** The messages that the words describe. They go within `withinMs`, and all others stay. */
      readonly mean: (held: Held) => boolean;
      readonly withinMs?: number;
      /** Retention deletes whole files, so some may stay. */
      readonly isPartial?: boolean;
    }
  | {
      /** The bodies that workers still get: those that `change` starts add them to `got`. The census does not know filters. */
      readonly leave: readonly string[];
    }
);

const RETRY_MS = 12_000;
const SMALL_FILES = {
  segmentBytes: 16_384,
  settings: {
    store: {
      segmentBytes: 16_384,
      snapshots: { intervalBytes: 16_384 },
      retention: { deleteWhen: EVERY_HOUR },
    },
  },
};

const fillFiles = (shop: Shop, topic: string): Promise<void> =>
  shop.send(topic, 40, () => ({ body: 'x'.repeat(3_000) }));

const isLeftBehind = ({ brokerName, form }: Held): boolean =>
  brokerName === 'broker-b' && (form === 'message' || form === 'retry');

async function retire(shop: Shop, choice: Admin.RetireChoice): Promise<Change> {
  await shop.sleep(RETRY_MS);
  return retireBrokerGroup({ ...shop.session, graceMs: 1_000 }, 'broker-b', choice);
}

type Exports = typeof Admin & typeof Backup;
type Plan = {
  [Name in keyof Exports]: Exports[Name] extends (...all: never[]) => Change | Promise<Change> ? Name : never;
}[keyof Exports];

const COPIES = 'changes which nodes have a copy, or their roles; the log of the broker group stays whole';
const ACCESS = 'changes who may send and read';
const MIGRATES =
  'changes routes and permissions, and copies dead letters; abandoned messages stay in the source';
const GONE = 'gives up what only lost nodes have, which no running node can count';

/** Each exported plan has its cases, or the reason why it removes no message of a running cluster. One that is missing is a type error. */
const PLANS: Readonly<Record<Plan, Readonly<Record<string, Kind>> | string>> = {
  deleteTopic: {
    'topics delete': { change: (admin, topic) => deleteTopic(admin, topic) },
    'topics delete with fewer queues': {
      async change(admin, topic, group) {
        await execute(deleteGroup(admin, group));
        await execute(updateTopic(admin, topic, { queues: 1 }));
        return deleteTopic(admin, topic);
      },
    },
  },
  purgeTopic: { 'topics purge': { change: (admin, topic) => purgeTopic(admin, topic) } },
  updateTopic: {
    'topics update': {
      about: 'isReadable',
      async change(admin, topic, group) {
        await execute(deleteGroup(admin, group));
        return updateTopic(admin, topic, { queues: 1 });
      },
    },
    'topics update --retention': {
      needs: { retried: 2 },
      words: {
        says: /older than 20s expire for good, consumed or not, except retries/,
        mean: ({ form, ageMs = 0 }) => form === 'message' && ageMs > 20_000,
        withinMs: 6_000,
      },
      async change(admin, topic, _, shop) {
        await shop.sleep(21_000);
        await shop.send(topic, 3);
        return updateTopic(admin, topic, { retention: '20s' });
      },
    },
  },
  deleteGroup: {
    'groups delete': { about: 'isOwed', change: (admin, _, group) => deleteGroup(admin, group) },
    'groups delete --dead-letters': {
      about: 'isOwed',
      change: (admin, _, group) => deleteGroup(admin, group, { deadLetters: true }),
    },
  },
  dropTopic: {
    'groups drop-topic': {
      about: 'isOwed',
      change: (admin, topic, group) => dropTopic(admin, group, { topic }),
    },
  },
  dropFilter: {
    'groups drop-filter': {
      alone: {},
      needs: { leases: true, retried: 2 },
      words: {
        says: /retries are not skipped[^]*skips the messages of \S+ that only "\*" accepts/,
        leave: ['mail', 'mail', 'retried', 'retried'],
      },
      async change(admin, topic, group, shop, got) {
        const workers = ['mail', 'pdf'].map((selector) =>
          shop
            .worker(group, { instanceName: selector })
            .subscribe(topic, { selector }, ({ body }) => void got.push(body.toString())),
        );
        for (const worker of workers) await worker.start();
        await workers[0]?.shutdown();
        await shop.send(topic, 2, () => ({ body: 'mail', tags: 'mail' }));
        await shop.send(topic, 2, () => ({ body: 'other', tags: 'other' }));
        await shop.sleep(RETRY_MS);
        return dropFilter(admin, group, { topic, filter: '*' });
      },
    },
  },
  resetGroup: {
    'groups reset': {
      about: 'isOwed',
      change: (admin, topic, group) => resetGroup(admin, { group, topic, to: 'end' }),
    },
  },
  updateGroup: {
    'groups update --temporary': {
      alone: SMALL_FILES,
      // Dead letters would keep the log behind them.
      needs: { dead: 0, unread: 9 },
      words: {
        says: /retention may delete messages that the group has not finished/,
        onlyWarns: true,
        mean: ({ form }) => form === 'message' || form === 'retry',
        withinMs: 70_000,
        isPartial: true,
      },
      async change(admin, topic, group, shop) {
        await fillFiles(shop, topic);
        await execute(changeRetention(admin, await admin.cluster.brokers(), 0));
        return updateGroup(admin, group, { temporary: true });
      },
    },
  },
  deleteLetters: {
    'dlq delete --all': { change: (admin, _, group) => deleteLetters(admin, group, 'all') },
    'dlq delete with a filter': { change: (admin, _, group) => deleteLetters(admin, group, { since: 1 }) },
  },
  cancelByKey: {
    'timers cancel --deduplication-key': {
      destroys: 1,
      first: async (shop, topic) =>
        void (await shop.admin.ensureTopic(topic, { deduplicationWindow: HOUR_MS })),
      async change(admin, topic, _, shop) {
        await shop.producer.send({ topic, body: 'delayed', delayTimeMs: HOUR_MS, deduplicationKey: 'key' });
        return cancelByKey(admin, topic, 'key');
      },
    },
  },
  endWait: {
    'transactions rollback': {
      destroys: 1,
      async change(admin, topic) {
        const open = await Array.fromAsync(admin.transactions.listOpen());
        return endWait(admin, 'transactions rollback', open.find((one) => one.topic === topic)?.id ?? '');
      },
    },
    'timers cancel': {
      destroys: 1,
      async change(admin, topic, _, shop) {
        const { offsetMsgId } = await shop.producer.send({ topic, body: 'delayed', delayTimeMs: HOUR_MS });
        return endWait(admin, 'timers cancel', offsetMsgId);
      },
    },
  },
  changeRetention: {
    'brokers update --retention': {
      alone: SMALL_FILES,
      needs: { leases: true },
      async first(shop, topic, group) {
        await shop.admin.ensureTopic(topic, { queues: 6 });
        await fillFiles(shop, topic);
        const worker = shop.worker(group).subscribe(topic, () => undefined);
        await worker.start();
        await shop.sleep(2_000);
        await worker.shutdown();
      },
      words: {
        says: /Finished messages older than 0 hours will be deleted/,
        mean: ({ form, isOwed }) => form === 'message' && !isOwed,
        withinMs: 70_000,
        isPartial: true,
      },
      async change(admin, topic, _, shop) {
        await fillFiles(shop, topic);
        return changeRetention(admin, await admin.cluster.brokers(), 0);
      },
    },
  },
  // It waits for transactions.
  retireBrokerGroup: {
    'brokers retire --ignore-group': {
      alone: {},
      needs: { half: 0, unread: 9 },
      words: { says: /group-\d+ will not get the messages that are left on broker-b/, mean: isLeftBehind },
      change: (_admin, _topic, group, shop) => retire(shop, { ignoreGroups: [group] }),
    },
    'brokers retire --ignore-unread': {
      alone: {},
      needs: { half: 0, unread: 9 },
      words: {
        says: /no consumer group reads topic-\d+; the messages on broker-b will be lost/,
        mean: isLeftBehind,
      },
      async change(admin, _, group, shop) {
        // For some seconds after a topic is created, its broker groups give each other its consumer groups.
        await shop.sleep(RETRY_MS);
        await execute(deleteGroup(admin, group));
        return retire(shop, { ignoreUnread: true });
      },
    },
  },

  createTopic: 'adds a topic',
  createGroup: 'adds a group',
  replayGroup: 'stores copies, and the offsets stay',
  resendLetters: 'sends copies, and the letters stay',
  addBrokerGroup: 'adds queues',
  spreadTopics: 'adds queues',
  cancelRetirement: 'finishes the moves that have begun, and keeps both broker groups',
  setSchedule: 'changes only what will be sent',
  pauseSchedule: 'changes only what will be sent',
  deleteSchedule: 'changes only what will be sent',
  addNodes: COPIES,
  replaceNode: COPIES,
  removeNodes: COPIES,
  drainNode: COPIES,
  resumeNode: COPIES,
  changeMembers: COPIES,
  changeMode: COPIES,
  transferMaster: COPIES,
  finalizeUpgrade: 'raises the cluster version',
  addUser: ACCESS,
  updateUser: ACCESS,
  rotateSecret: ACCESS,
  deleteUser: ACCESS,
  grantEntries: ACCESS,
  revokeEntries: ACCESS,
  revokeAll: ACCESS,
  startMigration: MIGRATES,
  finishMigration: MIGRATES,
  rollBackMigration: MIGRATES,
  detachMigration: 'changes where the brokers register',
  recoverChange: GONE,
  promoteChange: GONE,
  backupChange: 'deletes only copies in the backup',
  restoreChange: 'writes the directories of a node that does not run',
};

const upTo = (max: number, min = 0): fc.Arbitrary<number> => fc.integer({ min, max });
const STOCK = fc.record({
  retried: upTo(4),
  dead: upTo(3, 1),
  unread: upTo(14),
  delayed: upTo(4),
  half: upTo(3, 1),
});

interface Case {
  readonly name: string;
  readonly kind: Kind;
  readonly wish: Stock;
  readonly at: number;
}

async function check(
  t: ExecutionContext,
  shop: Shop,
  masters: () => GroupReplica[],
  { name, kind: { change: changeOf, about, destroys, words, first }, wish, at }: Case,
): Promise<void> {
  const { admin } = shop.session;
  const [topic, group] = [`topic-${at}`, `group-${at}`];
  await first?.(shop, topic, group);
  await stock(shop, topic, group, wish);
  const held = async (): Promise<Held[]> =>
    (await Promise.all(masters().map((one) => Array.fromAsync(census(admin, one, topic, group)))))
      .flat()
      .filter((one) => about === undefined || one[about]);
  const got: string[] = [];
  const change = await changeOf(admin, topic, group, shop, got);
  const before = await held();
  const task = await execute(change);
  const text = `${name} with ${JSON.stringify(wish)}: ${task.question}`;
  if (words?.onlyWarns !== true) t.truthy(task.question, text);
  if (words === undefined) {
    t.is(task.destroys ?? destroys, before.length - (await held()).length, text);
    const said = (task.question?.match(/(?<![\w-]|keeps )\d+(?!\w)/g) ?? []).reduce<number>(
      (sum, one) => sum + Number(one),
      0,
    );
    t.is(said, task.destroys ?? 0, text);
    return;
  }
  t.regex([...(task.warnings ?? []), task.question].join('\n'), words.says, text);
  if ('leave' in words) {
    await shop.sleep(3_000);
    const bodies = await shop.consume(topic, group);
    await shop.sleep(RETRY_MS);
    t.deepEqual([...got, ...bodies].sort(), words.leave, text);
    return;
  }
  await shop.sleep(words.withinMs ?? 0);
  const after = await held();
  const spared = (all: Held[]): string[] => all.flatMap((one) => (words.mean(one) ? [] : one.form)).sort();
  t.deepEqual(spared(after), spared(before), text);
  const [was, is] = [before.filter(words.mean).length, after.filter(words.mean).length];
  t.true(is < was && (is === 0 || words.isPartial === true), `${text}: ${is} of ${was} are left`);
}

test.serial('each plan asks, and removes the messages that it says', async (t) => {
  const kinds = Object.values(PLANS)
    .flatMap((plan) => (typeof plan === 'string' ? [] : Object.entries(plan)))
    .flatMap(([name, kind], at) =>
      (kind.about === 'isOwed' ? [false, true] : [(SEED + at) % 2 === 0]).map((leases) => ({
        name,
        kind,
        leases,
      })),
    );
  const stocks = await fc.sample(STOCK, { seed: SEED, numRuns: kinds.length });
  const cases = kinds.map(({ name, kind, leases }, at) => ({
    name,
    kind,
    at,
    wish: { ...stocks[at]!, leases, ...kind.needs },
  }));
  for (const together of Map.groupBy(cases, ({ kind, at }) => kind.alone && at).values())
    await run(async (shop, masters) => {
      for (const one of together) await check(t, shop, masters, one);
    }, together[0]?.kind.alone);
});

test.serial('a plan that has more than doubled asks again, and steady traffic does not stop it', (t) =>
  run(async (shop) => {
    const { admin } = shop.session;
    await shop.admin.ensureTopic('orders');
    await shop.send('orders', 21);
    await t.throwsAsync(execute(deleteTopic(admin, 'orders'), { confirmed: 10 }), { instanceOf: GrownError });
    t.is(await shop.stored('orders'), 21);
    await shop.send('orders', 1);
    await execute(purgeTopic(admin, 'orders'), { confirmed: 11 });

    const asked: unknown[] = [];
    await execute(deleteTopic(admin, 'orders'), {
      grown: (text) => void asked.push(text),
      async planned({ question }) {
        asked.push(question);
        await shop.send('orders', 20);
      },
    });
    t.deepEqual(asked, [
      'Delete topic "orders" with 0 messages?',
      'the change now affects 20 messages, not 0',
      'Delete topic "orders" with 20 messages?',
    ]);
  }),
);
