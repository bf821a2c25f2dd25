import { electionsOf, groupActivity, recentChanges } from '@ledgermq/admin';
import test, { type ExecutionContext } from 'ava';
import {
  MessageSelector,
  UnrecoverableError,
  type DefaultMQAdmin,
  type Explanation,
  type MessageInit,
  type MessageState,
  type SendResult,
} from '@ledgermq/client';
import {
  Administration,
  askReplicas,
  Cluster,
  Gaps,
  resetTotals,
  resetWords,
  type StoredMessage,
} from '@ledgermq/client/internal';
import {
  createAdmin,
  createLitePullConsumer,
  createProducer,
  createPushConsumer,
  createSimpleConsumer,
  createTransactionProducer,
  createWorker,
} from '@ledgermq/client/ports';
import { decodeKvTable, decodeResetOffsetBody, RequestCode } from '@ledgermq/protocol';
import { Applications, TOPIC, type Environment } from './applications.ts';
import { GROUP, never } from './lease-programs.ts';

const HOUR = 3_600_000;
/** Consumers that pull commit every 5 s. */
const COMMITTED = 6_000;
const FIRST = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;

/** One application that sends, consumes and administers. */
class Scene {
  readonly environment: Environment;
  readonly sleep: Environment['sleep'];
  readonly admin: DefaultMQAdmin;
  readonly tools: Administration;
  readonly producer: ReturnType<typeof createProducer>;
  readonly #t: ExecutionContext;

  constructor(t: ExecutionContext, environment: Environment) {
    const { options, ports, sleep } = environment;
    this.#t = t;
    this.environment = environment;
    this.sleep = sleep;
    this.admin = createAdmin(options, ports);
    this.tools = new Administration(new Cluster([options.namesrvAddr], ports));
    this.producer = createProducer('shop', options, ports);
  }

  send(body: string, more: Partial<MessageInit> = {}): Promise<SendResult> {
    return this.producer.send({ topic: TOPIC, body, ...more });
  }

  /** Both ids of a send must get the same answer. Without `doubts` in `details`, it must be certain. */
  async expect(
    { msgId, offsetMsgId }: Pick<SendResult, 'msgId' | 'offsetMsgId'>,
    state: MessageState,
    details: Partial<Omit<Explanation, 'doubts'>> & { readonly says?: RegExp; readonly doubts?: RegExp } = {},
  ): Promise<Explanation> {
    const { says = /./, doubts = /^$/, group = GROUP, ...fields } = details;
    const found = await this.admin.explain(msgId, group, { topic: TOPIC });
    this.#t.like(found, { state, ...fields }, found.answer);
    this.#t.regex(found.answer, says);
    this.#t.regex(found.doubts.join(' '), doubts);
    this.#t.is((await this.admin.explain(offsetMsgId, group, { topic: TOPIC })).state, state);
    return found;
  }

  async copy({ copyId }: Explanation): Promise<StoredMessage> {
    const copy = await this.tools.messages.findByOffsetId(copyId ?? '');
    if (copy === null) throw new Error(`there is no copy ${copyId}`);
    return copy;
  }

  async resendAll(): Promise<void> {
    const { deadLetters, messages } = this.tools;
    const options = { toTopic: false, force: false, dryRun: false };
    for await (const { result } of deadLetters.resend(
      GROUP,
      await messages.ranges(`%DLQ%${GROUP}`),
      {},
      options,
    ))
      this.#t.is(result, 'resent');
  }

  async pull(
    handle: (body: string) => unknown,
    subscription = {},
    more = {},
  ): Promise<{ shutdown(): Promise<void> }> {
    const { options, ports } = this.environment;
    const consumer = createPushConsumer(GROUP, { ...options, ...FIRST, ...more }, ports);
    consumer.subscribe(TOPIC, subscription, async ({ body }) => void (await handle(body.toString())));
    await consumer.start();
    return consumer;
  }

  async work(
    handle: (body: string) => unknown,
    subscription = {},
    more = {},
  ): Promise<{ shutdown(): Promise<void> }> {
    const { options, ports } = this.environment;
    const worker = createWorker(GROUP, { ...options, ...more }, ports);
    worker.subscribe(TOPIC, subscription, async ({ body }) => void (await handle(body.toString())));
    await worker.start();
    return worker;
  }
}

function scenario(
  title: string,
  story: (scene: Scene, t: ExecutionContext, apps: Applications) => Promise<void>,
  { queues = 1, nodes = 1 } = {},
): void {
  test.serial(title, (t) =>
    Applications.run(
      queues,
      async (apps) => {
        let ended: Promise<void> | null = null;
        apps.launch((environment) => ({
          async start() {
            const scene = new Scene(t, environment);
            const told = scene.producer.start().then(() => story(scene, t, apps));
            await told.catch(() => undefined);
            ended = told;
          },
          stop: () => Promise.resolve(),
        }));
        for (const until = apps.now + 600_000; ended === null && apps.now < until;) await apps.pass(500);
        await (ended ?? Promise.reject(new Error('the story does not end')));
      },
      nodes,
    ),
  );
}

/** Succeeds, hangs or fails as the body says. */
function obey(body: string): unknown {
  if (body === 'hang') return never();
  if (body === 'fail') throw new Error('no stock');
  if (body === 'reject') throw new UnrecoverableError('no such account');
  return undefined;
}

for (const kind of ['pull', 'work'] as const) {
  const consumers = kind === 'pull' ? 'consumers that pull' : 'workers';

  scenario(`a message goes through every state of ${consumers}`, async (scene, t) => {
    const { admin, tools, sleep } = scene;
    const [fine, other] = [
      await scene.send('fine', { tags: 'paid' }),
      await scene.send('fine', { tags: 'sent' }),
    ];
    await scene.expect(fine, 'not-reached', { says: /knows no such group/ });
    await admin.ensureGroup(GROUP, { retryPolicy: { type: 'CUSTOMIZED', next: [HOUR] } });
    await scene.expect(fine, 'not-reached', { says: /No consumer is connected/, doubts: /no offset/ });

    let isFixed = false;
    await scene[kind]((body) => isFixed || obey(body), { selector: MessageSelector.byTag('paid') });
    const failing = await scene.send('fail', { tags: 'paid' });
    const rejected = await scene.send('reject', { tags: 'paid' });
    await sleep(COMMITTED);
    await scene.expect(fine, 'handled');
    await scene.expect(other, 'filtered', { expression: 'paid' });
    const retry = await scene.expect(failing, 'waiting-for-retry', {
      attempt: 2,
      says: /due in (59|60) min/,
    });
    const letter = await scene.expect(rejected, 'dead-letter', { says: /rejected: .*no such account/ });
    t.deepEqual(
      letter.journey.map(({ place }) => place),
      ['topic', 'dead-letter'],
    );

    const hanging = await scene.send('hang', { tags: 'paid' });
    const later = await scene.send('fine', { tags: 'paid' });
    await sleep(2 * COMMITTED);
    const { client } = await scene.expect(hanging, 'in-flight', { attempt: 1 });
    t.deepEqual(
      [client],
      (await tools.groups.members(GROUP)).connections.map(({ clientId }) => clientId),
    );
    if (kind === 'work') await scene.expect(later, 'handled');
    else
      await scene.expect(later, 'in-flight', { blockedBy: hanging.offsetMsgId, doubts: /may be finished/ });

    isFixed = true;
    await scene.resendAll();
    if (kind === 'pull') await tools.timers.end(await scene.copy(retry), 'deliver');
    await sleep(30_000);
    await scene.expect(rejected, 'handled', { says: /after it was resent/ });
    if (kind === 'pull') await scene.expect(failing, 'handled', { attempt: 2 });
    const { changes } = await recentChanges(tools.cluster);
    t.like(
      changes.find(({ action }) => action === 'resend dead letters'),
      { resource: `Topic:%DLQ%${GROUP}`, after: { resentLetters: 1 } },
    );
  });

  scenario(
    `resets tell what ${consumers} have skipped, also after a failover`,
    async (scene, t, apps) => {
      const { admin, tools, sleep } = scene;
      const [handled, rejected] = [await scene.send('fine'), await scene.send('reject')];
      const consumer = await scene[kind](obey);
      await sleep(COMMITTED);
      await consumer.shutdown();
      await sleep(11_000);
      const skipped = await scene.send('fine');
      await scene.expect(skipped, 'not-reached', { says: /No consumer/ });
      await admin.resetOffsets(GROUP, TOPIC, 'begin');
      await scene.expect(rejected, 'not-reached');
      await admin.resetOffsets(GROUP, TOPIC, 'end');
      await scene.expect(handled, 'handled');
      await scene.expect(rejected, 'dead-letter');
      await scene.expect(skipped, 'skipped', {
        doubts: /If the group pulls/,
        says: /A reset by 10\.0\.9\.\d+ /,
      });

      const master = apps.master();
      master.kill('kill');
      await sleep(10_000);
      await scene.expect(skipped, 'skipped', { doubts: /If the group pulls/ });
      // The filters of workers are replicated.
      const doubts = kind === 'work' ? /had the same filter before/ : /assumes that .* had no filter/;
      await scene.expect(handled, 'handled', { doubts });
      t.is(
        (await admin.explain(skipped.offsetMsgId, GROUP)).state,
        'skipped',
        'the id has the address of the dead node',
      );
      t.is((await tools.messages.findByOffsetId(skipped.offsetMsgId))?.msgId, skipped.msgId);
      const replicas = await askReplicas(tools.cluster, skipped.messageQueue.brokerName);
      const [before, after] = electionsOf(replicas).slice(-2);
      // mqadmin prints them, and there it would mean a missing value.
      for (const { facts } of replicas.answered) t.notRegex([...facts.values()].join(' '), /\bnull\b/);
      t.is(before?.master, master.id);
      t.true(after !== undefined && after.master !== master.id && (after.lostAt ?? Infinity) <= after.at);
      t.deepEqual((await recentChanges(tools.cluster)).missing, [
        { source: master.id, reason: 'no response' },
      ]);

      await admin.resetOffsets(GROUP, TOPIC, 'begin');
      await scene[kind](() => undefined);
      await sleep(COMMITTED);
      for (const sent of [skipped, rejected])
        await scene.expect(sent, 'handled', { doubts: /had the same filter/ });
    },
    { nodes: 3 },
  );

  scenario(`a message waits behind one of its key that ${consumers} do not finish`, async (scene) => {
    const hanging = await scene.send('hang', { shardingKey: 'a' });
    const behind = await scene.send('fine', { shardingKey: 'a' });
    await scene[kind](obey, { order: kind === 'pull' ? 'queue' : 'key' });
    await scene.sleep(2 * COMMITTED);
    await scene.expect(behind, 'not-reached', { blockedBy: hanging.offsetMsgId });
  });

  scenario(`a letter that was deleted stays the fate of its message for ${consumers}`, async (scene) => {
    const [one, other] = [await scene.send('reject'), await scene.send('reject')];
    await scene[kind](obey);
    await scene.sleep(COMMITTED);
    await scene.tools.deadLetters.delete([await scene.copy(await scene.expect(one, 'dead-letter'))]);
    await scene.expect(one, 'dead-letter', { says: /was deleted/, command: null });
    await scene.admin.deleteTopic(`%DLQ%${GROUP}`);
    await scene.expect(other, 'dead-letter', { says: /all dead letters/ });
  });
}

scenario(
  'delayed messages are not due, until they are recalled, cancelled or delivered early',
  async (scene, t) => {
    const { producer, tools, sleep } = scene;
    const received: string[] = [];
    await scene.work((body) => received.push(body));
    const [recalled, cancelled, early] = [
      await scene.send('recalled', { delayTimeMs: HOUR }),
      await scene.send('cancelled', { delayTimeMs: HOUR }),
      await scene.send('early', { delayTimeMs: 2 * HOUR }),
    ];
    const { time } = await scene.expect(early, 'not-due');
    t.true(Math.abs((time ?? 0) - scene.environment.ports.clock.now() - 2 * HOUR) < 1_000);
    const { counts, timers } = await tools.timers.earliest(2, new Gaps(tools.cluster));
    t.deepEqual([counts, timers.length], [[0, 0, 0, 2, 1, 0, 0, 0], 2]);

    await producer.recall(recalled.recallHandle ?? '');
    const toCancel = await scene.copy(await scene.expect(cancelled, 'not-due'));
    const toDeliver = await scene.copy(await scene.expect(early, 'not-due'));
    await tools.timers.end(toCancel, 'cancel');
    await tools.timers.end(toCancel, 'cancel');
    await Promise.allSettled([
      tools.timers.end(toDeliver, 'deliver'),
      tools.timers.end(toDeliver, 'deliver'),
    ]);
    await t.throwsAsync(producer.recall(early.recallHandle ?? ''), { message: /recall failed/ });
    await t.throwsAsync(tools.timers.end(toCancel, 'deliver'), { message: /no longer waits/ });
    await t.throwsAsync(tools.timers.end(toDeliver, 'cancel'), { message: /no longer waits/ });
    await scene.expect(await scene.send('by level', { delayTimeLevel: 3 }), 'not-due');
    await sleep(30_000);
    for (const sent of [recalled, cancelled]) await scene.expect(sent, 'recalled');
    await scene.expect(early, 'handled');
    t.deepEqual(received, ['early', 'by level']);
  },
);

scenario('a half message is not committed, until it is rolled back or committed', async (scene, t) => {
  const { options, ports } = scene.environment;
  const listener = {
    executeLocalTransaction: () => 'UNKNOW' as const,
    checkLocalTransaction: () => 'UNKNOW' as const,
  };
  const producer = createTransactionProducer('bank', listener, options, ports);
  await producer.start();
  await scene.work(obey);
  const begin = (more = {}): Promise<SendResult> =>
    producer.sendMessageInTransaction({ topic: TOPIC, body: 'fine', ...more });
  const [dropped, kept, delayed] = [await begin(), await begin(), await begin({ delayTimeMs: HOUR })];
  await scene.sleep(3_000);
  for (const [sent, decision] of [
    [dropped, 'rollback'],
    [kept, 'commit'],
    [delayed, 'commit'],
  ] as const) {
    const open = await scene.expect(sent, 'not-committed', { says: /bank have been asked [1-9]/ });
    await scene.tools.transactions.decide(await scene.copy(open), decision);
  }
  await scene.sleep(1_000);
  await scene.expect(dropped, 'rolled-back');
  await scene.expect(kept, 'handled');
  await scene.expect(delayed, 'not-due');
  const { changes } = await recentChanges(scene.tools.cluster);
  t.deepEqual(
    changes.filter(({ action }) => action === 'decide transaction').map(({ after }) => after),
    [{ state: 'committed' }, { state: 'committed' }, { state: 'cancelled' }],
  );
});

scenario('a group that is paused, starts late or is overtaken by expiry', async (scene) => {
  const { tools, sleep } = scene;
  const early = await scene.send('fine');
  await scene.work(obey, {}, { consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET' });
  await sleep(1_000);
  await scene.expect(early, 'before-start');
  const brokers = await tools.cluster.brokers();
  await tools.groups.put(GROUP, { consumeEnable: false }, brokers);
  await sleep(2_000);
  const missed = await scene.send('fine');
  await scene.expect(missed, 'not-reached', { says: /paused/ });
  const places = (await tools.topics.require(TOPIC)).map(({ brokerName, config }) => {
    return { brokerName, config: { ...config, attributes: { 'reserve.time': '10s' } } };
  });
  await tools.topics.put(places, ['reserve.time']);
  await sleep(20_000);
  await scene.expect(missed, 'expired', { says: /before billing had finished/ });
});

scenario(
  'a message waits for a worker that is busy in another broker group',
  async (scene) => {
    await scene.work(obey, {}, { concurrency: 1 });
    await scene.send('hang');
    await scene.sleep(45_000);
    await scene.expect(await scene.send('fine'), 'not-reached', { says: /It is next/ });
  },
  { queues: 2 },
);

scenario('a lease that has run out waits for its next attempt', async (scene) => {
  const { options, ports } = scene.environment;
  const sent = await scene.send('fine');
  const consumer = createSimpleConsumer(GROUP, { ...options, leaseTime: 2_000 }, ports).subscribe(TOPIC);
  await consumer.start();
  await consumer.receive({ max: 1 });
  await scene.expect(sent, 'in-flight', { attempt: 1 });
  await scene.sleep(3_000);
  await scene.expect(sent, 'waiting-for-retry', { attempt: 2, says: /lease ran out/ });
});

scenario(
  'a message that a consumer seeks past, or that a tool commits past, is not handled',
  async (scene, _t, apps) => {
    const { options, ports } = scene.environment;
    const read = async (seeks: boolean): Promise<void> => {
      const reader = createLitePullConsumer(GROUP, { ...options, ...FIRST }, ports);
      // Otherwise it would fetch the message before the seek.
      reader.assign([queue]).pause([queue]);
      await reader.start();
      if (seeks) await reader.seek(queue, 'end');
      reader.resume([queue]);
      await scene.send('fine');
      await reader.poll(3_000);
      await reader.commit();
      await reader.shutdown();
    };
    const polled = await scene.send('fine');
    const queue = polled.messageQueue;
    const body = Buffer.from('slaveReadEnable=false\n');
    await scene.tools.cluster.call(queue.brokerName, RequestCode.UPDATE_BROKER_CONFIG, {}, { body });
    await read(false);
    // Its last pull may still wait, and would get the message.
    await scene.sleep(35_000);
    const sought = await scene.send('fine');
    await read(true);
    await scene.expect(polled, 'handled', { doubts: /can seek/ });
    await scene.expect(sought, 'skipped', { says: /never delivered/ });

    const passed = await scene.send('fine');
    const commit = {
      consumerGroup: GROUP,
      topic: TOPIC,
      queueId: '0',
      commitOffset: `${passed.queueOffset + 1}`,
    };
    await scene.tools.cluster.call(queue.brokerName, RequestCode.UPDATE_CONSUMER_OFFSET, commit);
    await scene.expect(passed, 'skipped', { says: /no member of billing/ });

    apps.master().kill('kill');
    await scene.sleep(10_000);
    await scene.expect(sought, 'handled', { doubts: /can seek, and may have passed over it/ });
    await scene.expect(passed, 'unknown', { says: /cannot tell whether a consumer had received it/ });
  },
  { nodes: 3 },
);

scenario('brokers say what they cannot know', async (scene) => {
  const { options, ports } = scene.environment;
  const sent = await scene.send('fine', { tags: 'paid' });
  await scene.expect({ msgId: 'A'.repeat(32), offsetMsgId: 'none' }, 'unknown', { says: /never stored/ });

  const screens = createPushConsumer(
    'screens',
    { ...options, ...FIRST, messageModel: 'BROADCASTING' },
    ports,
  );
  screens.subscribe(TOPIC, () => undefined);
  await screens.start();
  const reader = createLitePullConsumer('reader', { ...options, ...FIRST }, ports);
  await reader.subscribe(TOPIC).start();
  await reader.poll(3_000);
  await reader.commit();
  await scene.sleep(COMMITTED);
  await scene.expect(sent, 'unknown', { group: 'screens', says: /broadcasting/ });
  await scene.expect(sent, 'handled', { group: 'reader', doubts: /was delivered, but .* can seek/ });

  for (const selector of [MessageSelector.bySql("TAGS = 'sent'"), MessageSelector.byTag('paid')]) {
    const worker = await scene.work(obey, { selector });
    await scene.sleep(1_000);
    if (selector.type === 'SQL92') await scene.expect(sent, 'filtered', { expression: "TAGS = 'sent'" });
    await worker.shutdown();
  }
  await scene.expect(sent, 'unknown', { says: /different filters/ });
});

scenario(
  'each broker group answers for its own messages',
  async (scene, t) => {
    await scene.work(obey);
    const sent = [await scene.send('reject'), await scene.send('reject')];
    t.is(new Set(sent.map(({ messageQueue }) => messageQueue.brokerName)).size, 2);
    await scene.sleep(1_000);
    for (const one of sent) {
      const { journey } = await scene.expect(one, 'dead-letter');
      t.true(journey.every(({ brokerName }) => brokerName === one.messageQueue.brokerName));
    }
  },
  { queues: 2 },
);

scenario(
  'messages behind a key wait and count as lag, and a reset says that it skips them',
  async (scene, t) => {
    await scene.work((body) => (body === 'first' ? Promise.reject(new Error('no')) : null), { order: 'key' });
    const first = await scene.send('first', { shardingKey: 'ä' });
    await scene.sleep(500);
    const sent: SendResult[] = [];
    for (const shardingKey of ['ä', 'b', 'ä', 'b', 'ä'])
      sent.push(await scene.send('later', { shardingKey }));
    await scene.sleep(500);
    for (const [i, one] of sent.entries()) {
      if (i % 2 === 1) await scene.expect(one, 'handled');
      else await scene.expect(one, 'not-reached', { says: /same key/, blockedBy: first.offsetMsgId });
    }
    t.like(await scene.admin.lag(GROUP), { lag: 4 });
    const brokers = [first.messageQueue.brokerName];
    const { queues } = await groupActivity(scene.tools.cluster, GROUP, brokers, [TOPIC]);
    t.like(queues, [{ lag: 4, leases: { inFlight: 0, waitingForRetry: 1, waitingForKey: 3 } }]);
    const preview = async (offset: number): Promise<string> =>
      resetWords(
        resetTotals(
          await scene.tools.offsets.planReset({ group: GROUP, topic: TOPIC, to: { offset } }, brokers),
        ),
      );
    t.is(await preview(6), 'skips 4 messages');
    t.is(await preview(1), 'consumes 2 messages again and skips 1 message');
    t.regex(await preview(3), /skips about 2 messages/);
  },
);

scenario('a message that one member rejects waits for the member that accepts it', async (scene, t) => {
  const { options, ports } = scene.environment;
  const idle = createSimpleConsumer(GROUP, { ...options, instanceName: 'new' }, ports).subscribe(
    TOPIC,
    'a || b',
  );
  await idle.receive({ timeout: 100 });
  await scene.work(obey, { selector: 'a' });
  // Until its request has ended at the broker.
  await scene.sleep(30_000);
  // Without an order, an earlier message of its key is not what it waits for.
  await scene.send('x', { tags: 'b', shardingKey: 'k' });
  const [wanted, unwanted] = [
    await scene.send('x', { tags: 'b', shardingKey: 'k' }),
    await scene.send('x', { tags: 'c' }),
  ];
  await scene.sleep(70_000);
  await scene.expect(wanted, 'not-reached', { says: /different filters/, expression: 'a || b' });
  await scene.expect(unwanted, 'filtered');
  t.like(await scene.admin.lag(GROUP), { lag: 2 });
  const { body } = await scene.tools.cluster.call(
    wanted.messageQueue.brokerName,
    RequestCode.GET_BROKER_RUNTIME_INFO,
    {},
  );
  t.is(decodeKvTable(body).get('subscriptionConflicts'), '');
});

for (const [order, offset] of [
  ['none', 3],
  ['key', 0],
] as const) {
  scenario(`a reset without force skips nothing, with the order ${order}`, async (scene, t) => {
    await scene.work((body) => (body === 'a' ? Promise.reject(new Error('no')) : null), { order });
    const { messageQueue } = await scene.send('a', { shardingKey: 'a' });
    for (const body of ['b', 'c']) await scene.send(body, { shardingKey: body });
    await scene.sleep(500);
    const header = { group: GROUP, topic: TOPIC, timestamp: '-1', isForce: 'false' };
    const { body } = await scene.tools.cluster.call(
      messageQueue.brokerName,
      RequestCode.INVOKE_BROKER_TO_RESET_OFFSET,
      header,
    );
    t.like(decodeResetOffsetBody(body), [[messageQueue, offset]]);
    await scene.sleep(2_000);
    t.like(await scene.admin.lag(GROUP), { lag: 1 });
  });
}
