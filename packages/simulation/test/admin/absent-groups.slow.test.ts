import {
  changeCluster,
  createGroup,
  createTopic,
  deleteGroup,
  deleteLetters,
  deleteTopic,
  execute,
  resendLetters,
  resetGroup,
  updateGroup,
  updateTopic,
} from '@ledgermq/admin';
import type { MessageQueueSelector } from '@ledgermq/client';
import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

/** broker-b is on n2 alone. `narrow` is only on broker-a, `far` only on broker-b, and `wide` on both. */
function withTwoGroups(scenario: (cluster: AdminCluster) => Promise<void>): Promise<void> {
  const prepared = async (cluster: AdminCluster): Promise<void> => {
    await cluster.start('n2');
    await cluster.command(({ ports }) =>
      changeCluster(ports, 'POST', '/groups', { brokerName: 'broker-b', members: ['n2'] }),
    );
    await cluster.pass(5_000);
    await cluster.command(async ({ admin }) => {
      await execute(createTopic(admin, 'narrow', { queues: 2 }, { broker: 'broker-a' }));
      await execute(createTopic(admin, 'far', { queues: 2 }, { broker: 'broker-b' }));
      await execute(createTopic(admin, 'wide', { queues: 3 }));
      await execute(createGroup(admin, 'billing', {}));
    });
    await cluster.pass(500);
    await scenario(cluster);
  };
  return AdminCluster.run(prepared, { founders: 1 });
}

/** A new producer sends 20 keys. Returns the queue of each, or "failed". */
function sendKeys(cluster: AdminCluster, topic: string, selector?: MessageQueueSelector): Promise<string[]> {
  return cluster.command(({ options, client }) => {
    const producer = createProducer('shop', options, client);
    const sends = Array.from({ length: 20 }, (_, key) =>
      producer
        .send(
          { topic, body: 'a', shardingKey: `k${key}` },
          { timeout: 2_000, ...(selector && { messageQueueSelector: selector }) },
        )
        .then(
          ({ messageQueue }) => `${messageQueue.brokerName}/${messageQueue.queueId}`,
          () => 'failed',
        ),
    );
    return Promise.all(sends);
  });
}

async function loseB(cluster: AdminCluster, restartsAll: boolean): Promise<void> {
  const { world } = cluster;
  world.node('n2').kill('kill');
  for (const host of restartsAll ? [world.node('n1'), ...world.nameServers] : []) {
    host.kill('kill');
    host.start();
  }
  await cluster.pass(6_000);
}

for (const restartsAll of [false, true]) {
  const when = restartsAll ? ', after a restart of all other servers' : '';

  test.serial(`a broker group that is down stops only its own keys${when}`, (t) =>
    withTwoGroups(async (cluster) => {
      const [narrow, wide] = [await sendKeys(cluster, 'narrow'), await sendKeys(cluster, 'wide')];
      await loseB(cluster, restartsAll);
      t.deepEqual(await sendKeys(cluster, 'narrow'), narrow);
      t.deepEqual(
        await sendKeys(cluster, 'wide'),
        wide.map((queue) => (queue.startsWith('broker-b') ? 'failed' : queue)),
      );
      t.deepEqual([...new Set(await sendKeys(cluster, 'far'))], ['failed']);
      t.false((await sendKeys(cluster, 'new')).includes('failed'));
      let turn = 0;
      t.false(
        (await sendKeys(cluster, 'wide', (queues) => queues[turn++ % queues.length]!)).includes('failed'),
      );
      t.deepEqual([...new Set(await sendKeys(cluster, 'wide', (queues) => queues.at(-1)!))], ['failed']);
    }),
  );

  test.serial(`a broker group that is down stops no task for other topics${when}`, (t) =>
    withTwoGroups(async (cluster) => {
      await sendKeys(cluster, 'narrow');
      await loseB(cluster, restartsAll);
      await cluster.command(async ({ admin }) => {
        for await (const { brokerName, record } of admin.messages.read(
          await admin.messages.ranges('narrow'),
        )) {
          const header = { group: 'billing', offset: String(record.physicalOffset), delayLevel: '-1' };
          await admin.cluster.call(brokerName, RequestCode.CONSUMER_SEND_MSG_BACK, header);
        }
        await execute(resetGroup(admin, { group: 'billing', topic: 'narrow', to: 'end' }));
        t.like(await execute(resendLetters(admin, 'billing', {}, { toTopic: false, force: false })), {
          facts: { resent: 20 },
        });
        await execute(deleteLetters(admin, 'billing', 'all'));
        await execute(updateTopic(admin, 'narrow', { queues: 5, deduplicationWindow: 60_000 }));
        const pause = await execute(updateGroup(admin, 'billing', { consumeEnable: false }));
        t.regex(pause.warnings?.[0] ?? '', /^broker-b is down, and is left out/);
        await execute(createTopic(admin, 'mail', {}));
        await execute(createGroup(admin, 'post', {}));
        await execute(deleteGroup(admin, 'billing'));
        await execute(deleteTopic(admin, 'narrow'));
        await t.throwsAsync(execute(updateTopic(admin, 'wide', { queues: 5 })), {
          message: /broker-b .* has queues of wide/,
        });
      });
    }),
  );
}

test.serial('a round-robin selector loses no send when a broker group stops under its producer', (t) =>
  withTwoGroups((cluster) =>
    cluster.command(async ({ options, client }) => {
      const producer = createProducer('shop', options, client);
      let turn = 0;
      const messageQueueSelector: MessageQueueSelector = (queues) => queues[turn++ % queues.length]!;
      const send = (): Promise<unknown> =>
        producer.send({ topic: 'wide', body: 'a' }, { messageQueueSelector });
      for (let left = 6; left > 0; left -= 1) await send();
      cluster.world.node('n2').kill('kill');
      await sleep(client.clock, 100);
      for (let left = 20; left > 0; left -= 1) await t.notThrowsAsync(send);
    }),
  ),
);
