import test from 'ava';
import { DefaultMQProducer, DefaultMQPushConsumer, SimpleConsumer, type MessageExt } from '@ledgermq/client';
import { MessageMover } from '@ledgermq/client/internal';
import { until } from '@ledgermq/harness';
import { parseOffsetMsgId, RequestCode } from '@ledgermq/protocol';
import { CheckedLoad } from './checked-load.ts';
import { startOperated } from './operator.ts';

/** More than one batch. */
const TIMERS = 300;
/** The retirement must be called off within this time, also on a busy machine. */
const DELAY_MS = 90_000;

test('a broker group retires under load, after it was interrupted and called off', async (t) => {
  const { cluster, admin, run, attempt } = await startOperated(t, { nodes: 3, groups: 3 });
  const { namesrvAddr } = cluster;
  // Its routes stay stale until a send is refused.
  const load = await CheckedLoad.start(t, { namesrvAddr });

  // Only broker-b has this topic, with delayed messages, dead letters, and a consumer group that is behind.
  await run('topics', 'create', 'reminders', '--queues', '1', '--broker', 'broker-b');
  await admin.offsets.begin('mailer', { topic: 'reminders', brokerName: 'broker-b', queueId: 0 });
  await using producer = new DefaultMQProducer('calendar', { namesrvAddr });
  for (const body of ['failed', 'resent']) {
    const { msgId, offsetMsgId } = await producer.send({ topic: 'reminders', body });
    const offset = String(parseOffsetMsgId(offsetMsgId).offset);
    await admin.cluster.call('broker-b', RequestCode.CONSUMER_SEND_MSG_BACK, {
      group: 'mailer',
      offset,
      delayLevel: '-1',
    });
    if (body === 'resent') await run('dlq', 'resend', 'mailer', msgId, '--yes');
  }
  // It also has a message in flight, before one that is acknowledged.
  await run('topics', 'create', 'jobs', '--queues', '1', '--broker', 'broker-b');
  await producer.send([
    { topic: 'jobs', body: 'slow' },
    { topic: 'jobs', body: 'quick' },
  ]);
  await using worker = new SimpleConsumer('payroll', { namesrvAddr, leaseTime: 600_000 });
  const [slow, quick] = await worker.subscribe('jobs').receive();
  await quick?.ack();
  const failedBy = new Date(Date.now() + 1).toISOString();
  const dueAt = Date.now() + DELAY_MS;
  const delayed = await Promise.all(
    Array.from({ length: TIMERS }, (_, i) =>
      producer.send({
        topic: 'reminders',
        body: `delayed-${i}`,
        deliverTimeMs: dueAt,
        properties: { note: `n${i}` },
      }),
    ),
  );

  const retire = ['brokers', 'retire', 'broker-b', '--grace', '1s', '--yes'];
  t.regex(
    (await run(...retire, '--dry-run')).stdout,
    /300 delayed messages; .*mailer to consume 2 in reminders.*payroll to consume 1 in jobs/,
  );
  await attempt(retire, /for producers/);
  t.regex((await run('topics', 'create', 'invoices')).stdout, /on broker-a, broker-c:/);

  // A run ends after another group has accepted a batch, and before this one has released it.
  await admin.brokers.setClosed('broker-b', true);
  const call = admin.cluster.call.bind(admin.cluster);
  admin.cluster.call = (name, code, ...rest) =>
    code === RequestCode.LEDGERMQ_RELEASE_MOVED
      ? Promise.reject(new Error('interrupted'))
      : call(name, code, ...rest);
  const routes = { others: ['broker-a'], targetsOf: () => Promise.resolve(['broker-a']) };
  await t.throwsAsync(new MessageMover(admin.cluster, 'broker-b', routes).moveTimers(), {
    message: 'interrupted',
  });
  const refusalOf = async (name: string): Promise<string> =>
    (await attempt(['brokers', 'retire', name, '--yes'])).stderr;
  t.regex(await refusalOf('broker-a'), /broker-b is retiring too/, 'it has the receipts of that batch');
  await run('brokers', 'retire', 'broker-b', '--cancel');
  const [kept, moved] = [
    await admin.brokers.retirement('broker-b'),
    await admin.brokers.retirement('broker-a'),
  ];
  t.like(kept, { retiring: false, timers: TIMERS - moved.timers });

  const waiting = await attempt(retire, /waiting for .*mailer to consume/);
  t.is(waiting.code, null, waiting.stderr);
  // The command waits for consumers only after it has moved the delayed messages.
  const movedBy = Date.now();
  const received: MessageExt[] = [];
  await using consumer = new DefaultMQPushConsumer('mailer', { namesrvAddr });
  consumer.subscribe('reminders', '*', (message) => void received.push(message));
  await consumer.start();
  t.is((await attempt(retire, /waiting for payroll to consume 1/)).code, null);
  t.is((await admin.topics.stats('%DLQ%mailer', ['broker-b'])).messages, 0, 'letters move during the wait');
  // On a slow machine the messages that broker-b has kept are due before they can move.
  const unmoved = (await admin.topics.stats('reminders', ['broker-b'])).messages - 2;
  t.true(unmoved === 0 || movedBy >= dueAt, `${unmoved} were not moved, or delivered before their time`);
  t.log(`${unmoved} delayed messages were delivered by broker-b; ${dueAt - movedBy} ms were left`);
  await slow?.ack();
  t.like((await run(...retire, '--json')).json[0], { movedDeadLetters: 0 });
  t.deepEqual((await run(...retire, '--json')).json[0]?.['steps'], []);

  admin.cluster.forgetInfo();
  t.deepEqual(await admin.cluster.brokers(), ['broker-a', 'broker-c']);
  t.like((await run('dlq', 'list', 'mailer', '--until', failedBy, '--json')).json, [
    { body: 'failed', originTopic: 'reminders' },
  ]);
  t.like(await attempt(['brokers', 'retire', 'broker-z']), { code: 1 });
  await run('brokers', 'retire', 'broker-c', '--grace', '1s', '--yes');
  t.regex(await refusalOf('broker-a'), /last active/);
  admin.cluster.forgetInfo();
  await until(
    async () => (await admin.brokers.retirement('broker-a')).timers === 0,
    'all are delivered',
    Math.max(0, dueAt - Date.now()) + 60_000,
  );
  t.is((await admin.topics.stats('reminders')).messages, TIMERS - unmoved);
  await until(() => new Set(received.map(({ msgId }) => msgId)).size === TIMERS + 2, 'all are consumed');
  for (const [i, { msgId }] of delayed.entries()) {
    const message = received.find((one) => one.msgId === msgId);
    t.is(message?.properties.get('note'), `n${i}`);
    t.true((message?.storeTimestamp ?? 0) >= dueAt);
  }
  await load.finish({ isGone: (brokerName) => brokerName !== 'broker-a' });
});
