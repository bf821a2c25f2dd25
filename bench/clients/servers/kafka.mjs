import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Kafka, logLevel } from 'kafkajs';
import { freePorts } from '@ledgermq/protocol/net';
import { prepareKafka } from '../../dist/src/java/kafka.js';
import { Processes, requireProgram, until } from './processes.mjs';

/** Until every broker knows the topic; kafkajs does not start before. */
const PROPAGATION_MS = 5000;
const JARS = fileURLToPath(new URL('../kafka-jars', import.meta.url));

/** Three brokers that are controllers too, and a topic with three replicas. */
export async function start() {
  requireProgram('java');
  if (!existsSync(JARS)) throw new Error('Kafka is not installed');
  const servers = new Processes();
  const brokers = await prepareKafka(servers.directory, `${JARS}/*`, await freePorts('127.0.0.1', 6));
  for (const { id, args } of brokers) servers.start(`${id}`, 'java', ['-Xmx512m', ...args]);
  const address = brokers.map((broker) => broker.address);
  const admin = new Kafka({ brokers: address, logLevel: logLevel.NOTHING }).admin();
  await until('Kafka', async () => {
    await admin.connect();
    return (await admin.describeCluster()).brokers.length === 3;
  });
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: 1, replicationFactor: 3 }],
    waitForLeaders: false,
  });
  const findPartition = async () => {
    const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] });
    return topics[0].partitions[0];
  };
  await until('the topic', async () => (await findPartition()).isr.length === 3);
  await delay(PROPAGATION_MS);
  return {
    address,
    killMaster: async () => servers.kill(`${(await findPartition()).leader}`),
    async stop() {
      servers.stop();
      await admin.disconnect().catch(() => undefined);
    },
  };
}
