import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import test from 'ava';
import { DefaultMQAdmin, DefaultMQProducer, DefaultMQPushConsumer } from '@ledgermq/client';
import { processesOf, Program, testIf, until } from '@ledgermq/harness';
import { startTestCluster } from '../src/index.ts';

const onUnix = testIf(test.serial, process.platform !== 'win32', 'signals');

const GONE_MS_MAX = 20_000;

test.serial('one node: sends and delivers, and leaves nothing behind', async (t) => {
  let logDir = '';
  {
    await using mq = await startTestCluster();
    logDir = mq.logDir;
    const { namesrvAddr } = mq;
    await using producer = new DefaultMQProducer('shop', { namesrvAddr });
    await producer.send({ topic: 'orders', body: 'order 7' });
    await using consumer = new DefaultMQPushConsumer('billing', {
      namesrvAddr,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
    const received = new Promise((resolve) => {
      consumer.subscribe('orders', async ({ body }) => resolve(body.toString()));
    });
    await consumer.start();
    t.is(await received, 'order 7');
    await using admin = new DefaultMQAdmin({ namesrvAddr });
    await t.notThrowsAsync(admin.lag('billing'));
    const missing = { code: 'ERR_MQ_BAD_OPTIONS', message: 'the consumer group biling does not exist' };
    await t.throwsAsync(admin.lag('biling'), missing);
    await t.throwsAsync(admin.resetOffsets('biling', 'orders', 'begin'), missing);
  }
  t.false(existsSync(dirname(logDir)));
  if (existsSync('/proc/self/cmdline')) t.deepEqual(processesOf(dirname(logDir)), []);
});

onUnix('three nodes: sends succeed while masters are killed and suspended', async (t) => {
  await using mq = await startTestCluster({ nodes: 3 });
  await using producer = new DefaultMQProducer('shop', {
    namesrvAddr: mq.namesrvAddr,
    retryDeadline: 60_000,
  });
  await producer.send({ topic: 'orders', body: '1' });

  const killed = await mq.kill('broker-a');
  await producer.send({ topic: 'orders', body: '2' });
  t.not(await mq.master('broker-a'), killed);
  await mq.restart(killed);

  const suspended = await mq.pause('broker-a');
  await producer.send({ topic: 'orders', body: '3' });
  mq.resume(suspended);
  await producer.send({ topic: 'orders', body: '4' });
});

/** The processes are found in /proc. */
const withProc = testIf(test.serial, existsSync('/proc/self/cmdline'), '/proc');

withProc('a killed test process leaves nothing behind, not even a suspended node', async (t) => {
  const program = `
    import { startTestCluster } from ${JSON.stringify(new URL('../src/index.js', import.meta.url).href)};
    const mq = await startTestCluster();
    await mq.pause('n1');
    console.log(mq.logDir);`;
  const tests = new Program(process.execPath, ['--input-type=module', '--eval', program], {}, t);
  const [line] = await tests.printed(/.+/);
  const dataDir = dirname(line);
  t.is(processesOf(dataDir).length, 3);
  await tests.stop('SIGKILL');
  await until(() => !existsSync(dataDir) && processesOf(dataDir).length === 0, 'all is gone', GONE_MS_MAX);
  t.false(existsSync(dataDir));
  t.deepEqual(processesOf(dataDir), []);
});

test('an unknown option is an error', async (t) => {
  await t.throwsAsync(startTestCluster({ node: 3 } as object), {
    message: 'node is unknown; did you mean nodes?',
  });
});
