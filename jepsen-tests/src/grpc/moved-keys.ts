import { until } from '@ledgermq/harness';
import assert from 'node:assert/strict';
import { TopicPerm } from '@ledgermq/protocol';
import { summaryOf } from '../history/traffic.ts';
import { finalLogs } from '../interop/stored-payloads.ts';
import { waitForRoute } from '../interop/topic-route.ts';
import type { Feature } from './features.ts';
import { SdkTraffic } from './sdk-traffic.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `key-${i}`);
const ROUNDS = [1, 2, 3, 4, 5, 6];
const RETIRED = 'broker-b';
const CONSUME_MS_MAX = 180_000;

/**
 * Message groups keep their order while their topic gains queues and a broker group retires. The consumer pauses until the end, so it
 * has a backlog in the old and the new queues. The cluster loses a broker group, so each SDK needs one of its own.
 */
export const movedKeys: Feature = async ({ application, arrangement, name }) => {
  const traffic = new SdkTraffic(name);
  const bodies: string[] = [];
  const send = async (rounds: readonly number[]): Promise<void> => {
    for (const round of rounds)
      for (const key of KEYS) {
        const body = `${key}.${round}`;
        await application.run('send', name, body, key, key, '');
        traffic.sent(body, key, true);
      }
  };
  const consumeUpTo = async (count: number): Promise<void> => {
    for (const deadline = Date.now() + CONSUME_MS_MAX; bodies.length < count;) {
      assert.ok(Date.now() < deadline, `only ${bodies.length} of ${count} messages have arrived`);
      for (const { body } of await application.receive(30)) {
        bodies.push(body);
        await application.run('ack', body);
      }
    }
  };
  const isReadOnly = async (): Promise<boolean> =>
    (await waitForRoute(arrangement.cluster, name)).queueDatas.every(
      ({ brokerName, perm }) => brokerName !== RETIRED || (perm & TopicPerm.write) === 0,
    );
  const finish = async (): Promise<void> => {
    await until(isReadOnly, `${RETIRED} takes no more keys`);
    await send(ROUNDS.slice(4));
    await consumeUpTo(KEYS.length * ROUNDS.length);
  };

  await application.run('producer', await arrangement.topic(name, 'FIFO'));
  await arrangement.group(name, { consumeMessageOrderly: true });
  await application.run('simple', name, name, 'TAG', '*');
  await send(ROUNDS.slice(0, 1));
  await consumeUpTo(KEYS.length);
  await send(ROUNDS.slice(1, 2));
  await arrangement.ledgermq('topics', 'update', name, '--queues', '7', '--yes');
  await send(ROUNDS.slice(2, 4));
  await Promise.all([arrangement.ledgermq('brokers', 'retire', RETIRED, '--grace', '8s', '--yes'), finish()]);
  const stored = await finalLogs(arrangement.cluster, name);
  const outcome = { consumed: { [name]: bodies }, stored, keepsMessages: false, isOrdered: true };
  assert.equal(summaryOf(traffic.anomalies(outcome)), null);
};
