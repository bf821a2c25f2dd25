import { createPushConsumer } from '@ledgermq/client/ports';
import test, { type ExecutionContext } from 'ava';
import { PageCache } from '../../src/machines/page-cache.ts';
import { isReplicated } from '../../src/world/convergence.ts';
import { doctorWarnings } from '../../src/world/doctor.ts';
import { AdminCluster } from './admin-cluster.ts';
import { HOUR_MS, Shop } from './grown-topic.ts';

const NODES = ['n1', 'n2', 'n3'];
const MIB = 2 ** 20;
const COUNT = 2_400;
/** Larger bodies would be compressed. */
const BODY_BYTES = 3_900;
/** A segment has some 1,000 entries, so a walk through their headers blocks for long. */
const SIZES = {
  preferredLeader: true,
  segmentBytes: 4 * MIB,
  logBytesMax: 0,
  snapshotIntervalBytes: 1_024 * MIB,
  tailCacheBytes: 65_536,
  coldBlockBytes: 262_144,
  coldCacheBytes: 8 * MIB,
  coldReadBytesPerSecond: 1_024 * MIB,
};

class Backlog {
  readonly caches = new Map<string, PageCache>();
  readonly ids: string[] = [];
  readonly cluster: AdminCluster;
  #coldAt = 0;
  #directory = '';

  constructor(cluster: AdminCluster) {
    this.cluster = cluster;
    for (const id of NODES) this.useCache(id, new PageCache(1, 125 * MIB));
  }

  useCache(id: string, cache: PageCache): void {
    this.caches.set(id, cache);
    this.cluster.world.node(id).usePageCache(cache);
  }

  /** Deletes this folder of each replica. */
  drop(folder: string): void {
    const { world } = this.cluster;
    for (const id of NODES) world.node(id).disk.drop(`${this.#directory}/${folder}`);
  }

  static run(
    use: (backlog: Backlog) => Promise<void>,
    { followerStopsAt = -1, slaveReadEnable = false } = {},
  ): Promise<void> {
    return AdminCluster.run(
      async (cluster) => {
        const backlog = new Backlog(cluster);
        await backlog.shop((shop) => backlog.#fill(shop, followerStopsAt));
        await cluster.pass(10_000);
        await use(backlog);
      },
      { ...SIZES, slaveReadEnable },
    );
  }

  shop<Result>(use: (shop: Shop) => Promise<Result>): Promise<Result> {
    return this.cluster.command((session) => use(new Shop(session)));
  }

  async restart(meanwhile: () => void = () => undefined): Promise<void> {
    const { cluster } = this;
    this.#directory = cluster.world.members()[0]!.directory;
    for (const id of NODES) if (cluster.world.node(id).state === 'up') cluster.world.node(id).kill('kill');
    meanwhile();
    await cluster.start(...NODES);
    // A node verifies its newest segments before it starts, and these are all that it has here.
    for (const cache of this.caches.values()) cache.empty();
    this.#coldAt = cluster.world.now + 1;
    await cluster.until(
      'n1 is master',
      () => isReplicated(cluster.world) && cluster.master()?.memberId === 'n1',
    );
  }

  /** The longest time for which a node has been blocked since the restart. */
  get blockedMs(): number {
    const pauses = NODES.flatMap((id) => this.cluster.world.node(id).pauses);
    return Math.max(0, ...pauses.map(({ fromMs, toMs }) => (fromMs < this.#coldAt ? 0 : toMs - fromMs)));
  }

  get missedBytes(): number {
    return [...this.caches.values()].reduce((sum, cache) => sum + cache.missedBytes, 0);
  }

  /** The numbers of the messages that a new group gets. */
  read(topic: string, count: number, group: string = topic): Promise<number[]> {
    return this.shop(async (shop) => {
      const got = await shop.consume(topic, group);
      await shop.until('all have come', () => got.length >= count);
      return got.map(Number).sort((a, b) => a - b);
    });
  }

  async #fill(shop: Shop, followerStopsAt: number): Promise<void> {
    for (const topic of ['common', 'rare']) await shop.admin.ensureTopic(topic, { queues: 1 });
    for (let at = 0; at < COUNT; at += 1) {
      if (at === followerStopsAt) this.cluster.world.node('n3').kill('kill');
      const message = { topic: at % 100 === 50 ? 'rare' : 'common', body: String(at).padEnd(BODY_BYTES) };
      this.ids.push((await shop.producer.send(message)).offsetMsgId);
      if (at % 70 === 0) await shop.producer.send({ ...message, delayTimeMs: HOUR_MS });
    }
  }
}

const RARE = Array.from({ length: COUNT / 100 }, (_, at) => 100 * at + 50);

async function bytesPerRareMessage(t: ExecutionContext, backlog: Backlog, group: string): Promise<number> {
  const before = backlog.missedBytes;
  t.deepEqual(await backlog.read('rare', RARE.length, group), RARE);
  return (backlog.missedBytes - before) / RARE.length;
}

test.serial('after a cold restart, nothing that reads old log blocks a node', (t) =>
  Backlog.run(async (backlog) => {
    const { cluster } = backlog;
    await backlog.restart();
    const term = cluster.master()?.status().term;
    await backlog.shop(async ({ session, admin }) => {
      await doctorWarnings(cluster.world, session);
      await admin.ensureGroup('billing');
      for (const at of [900, 1_900])
        t.not((await admin.explain(backlog.ids[at]!, 'billing')).state, 'unknown');
    });
    t.is((await backlog.read('common', COUNT - RARE.length)).length, COUNT - RARE.length);
    t.true(backlog.blockedMs <= 50, `${backlog.blockedMs} ms`);
    t.is(cluster.master()?.status().term, term);
  }),
);

function farBehind(t: ExecutionContext, hasHints: boolean): Promise<void> {
  return Backlog.run(
    async (backlog) => {
      await backlog.restart(() => hasHints || backlog.drop('log-hints'));
      t.true(backlog.blockedMs <= 50, `${backlog.blockedMs} ms`);
    },
    { followerStopsAt: 900 },
  );
}

test.serial('a follower that is far behind does not block a cold master', farBehind, true);
test.serial(
  'a follower that is far behind does not block a cold master whose hints are still missing',
  farBehind,
  false,
);

test.serial('a key index that is made again does not read the log on the event loop', (t) =>
  Backlog.run(async (backlog) => {
    // A slice of the indexer would block for a quarter of a second.
    for (const id of NODES) backlog.useCache(id, new PageCache(1, 4 * MIB));
    await backlog.restart(() => backlog.drop('key-index'));
    await backlog.cluster.pass(10_000);
    t.true(backlog.missedBytes > 3 * 8 * MIB);
    t.true(backlog.blockedMs <= 50, `${backlog.blockedMs} ms`);
  }),
);

test.serial('requests for many queues do not block a node whose queue index is cold', (t) =>
  Backlog.run(async (backlog) => {
    const { cluster } = backlog;
    const queues = 128;
    // The replay after a start leaves only a third of the queues on disk.
    for (const id of NODES) backlog.useCache(id, new PageCache(2, 125 * MIB));
    await backlog.shop(async (shop) => {
      await shop.admin.ensureTopic('wide', { queues });
      await shop.admin.ensureGroup('billing');
      for (let round = 0; round < 20; round += 1)
        await Promise.all(Array.from({ length: queues }, () => shop.send('wide', 1)));
      await shop.admin.resetOffsets('billing', 'wide', new Date(1));
    });
    const requests: Readonly<Record<string, (shop: Shop) => Promise<unknown>>> = {
      lag: async ({ admin }) => t.is((await admin.lag('billing', 'wide')).lag, 20 * queues),
      doctor: ({ session }) => doctorWarnings(cluster.world, session),
      reset: ({ admin }) => admin.resetOffsets('billing', 'wide', new Date(1)),
      purge: ({ admin }) => admin.purgeTopic('wide'),
    };
    for (const [name, request] of Object.entries(requests)) {
      await cluster.pass(10_000);
      await backlog.restart();
      await backlog.shop(request);
      t.true(backlog.blockedMs <= 50, `${name}: ${backlog.blockedMs} ms`);
    }
  }),
);

test.serial('scattered messages are read without their blocks', (t) =>
  Backlog.run(async (backlog) => {
    await backlog.restart();
    const bytes = await bytesPerRareMessage(t, backlog, 'billing');
    t.true(bytes <= 16_384, `${bytes} bytes each`);
  }),
);

for (const fault of ['missing', 'damaged'])
  test.serial(`hints that are ${fault} are made again in the background`, (t) =>
    Backlog.run(async (backlog) => {
      const { cluster } = backlog;
      const files = new Map<string, Buffer>();
      const { id, directory } = cluster.world.members().find(({ id }) => id === 'n1')!;
      const [{ disk }, hints] = [cluster.world.node(id), `${directory}/log-hints`];
      await backlog.restart(() => {
        for (const name of disk.list(hints)) files.set(name, disk.contentOf(`${hints}/${name}`));
        if (fault === 'missing') disk.drop(hints);
        else for (const name of files.keys()) disk.flipBits(`${hints}/${name}`, 100, 1);
      });
      await backlog.shop(({ session }) => doctorWarnings(cluster.world, session));
      await bytesPerRareMessage(t, backlog, 'billing');
      await cluster.pass(30_000);
      t.true(backlog.blockedMs <= 50, `${backlog.blockedMs} ms`);
      t.is(files.size, 2);
      for (const [name, bytes] of files) t.true(disk.contentOf(`${hints}/${name}`).equals(bytes), name);
    }),
  );

const SLAVE_FAULTS: Readonly<Record<string, (node: ReturnType<AdminCluster['world']['node']>) => void>> = {
  'stays healthy': () => undefined,
  'is killed': (node) => node.kill('kill'),
  freezes: (node) => node.pause(),
  'has a disk whose reads hang': ({ disk }) =>
    disk.addDelay({ operation: 'read', pathEnd: '.log', ms: 600_000 }),
  'has a disk whose reads are slow': ({ disk }) =>
    disk.addDelay({ operation: 'read', pathEnd: '.log', ms: 500 }),
};

for (const [name, strike] of Object.entries(SLAVE_FAULTS))
  test.serial(`a consumer reads a backlog from one slave, which ${name}`, (t) =>
    Backlog.run(
      async (backlog) => {
        const { cluster } = backlog;
        await backlog.restart();
        const got: number[] = [];
        const startedAt = cluster.world.now;
        let [struckAt, lastAt] = [0, 0];
        const before = NODES.map((id) => backlog.caches.get(id)!.missedBytes);
        await backlog.shop(async (shop) => {
          const { options, client } = shop.session;
          const own = {
            consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
            pullThresholdForQueue: 100,
            concurrency: 1,
          } as const;
          const consumer = createPushConsumer('billing', { ...options, ...own }, client);
          consumer.subscribe('common', ({ body }) => {
            lastAt = cluster.world.now;
            if (got.push(Number(body.toString())) !== 700) return;
            struckAt = lastAt;
            strike(cluster.world.node('n2'));
          });
          await consumer.start();
          await shop.until('all have come', () => got.length >= COUNT - RARE.length);
          t.is(consumer.health().state, 'running');
        });
        t.deepEqual(
          got,
          [...Array(COUNT).keys()].filter((at) => !RARE.includes(at)),
        );
        const [master = 0, slave = 0, other = 0] = NODES.map(
          (id, at) => backlog.caches.get(id)!.missedBytes - before[at]!,
        );
        t.true(cluster.world.now - startedAt < 10_000);
        t.true(lastAt - struckAt < 3_000, `${lastAt - struckAt} ms`);
        t.true(slave > 2 * MIB);
        t.is(master + other < 2 * MIB, name === 'stays healthy');
      },
      { slaveReadEnable: true },
    ),
  );
