import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { propertiesText, type Properties } from './processes.ts';

const CLUSTER_ID = 'AAAAAAAAAAAAAAAAAAAAAA';
const IDS = [1, 2, 3];

export interface KafkaServer {
  readonly id: number;
  readonly address: string;
  /** The arguments of `java` that start it. */
  readonly args: readonly string[];
}

/**
 * Formats the directories of three brokers that are controllers too.
 *
 * @param ports six of the loopback address
 */
export function prepareKafka(
  directory: string,
  classPath: string,
  ports: readonly number[],
  settings: Properties = {},
): Promise<KafkaServer[]> {
  const controllerOf = (id: number): string => `127.0.0.1:${ports[id + 2]}`;
  return Promise.all(
    IDS.map(async (id) => {
      const address = `127.0.0.1:${ports[id - 1]}`;
      const file = join(directory, `${id}.properties`);
      const properties = {
        'process.roles': 'broker,controller',
        'node.id': id,
        'controller.quorum.voters': IDS.map((voter) => `${voter}@${controllerOf(voter)}`).join(','),
        'controller.listener.names': 'CONTROLLER',
        listeners: `PLAINTEXT://${address},CONTROLLER://${controllerOf(id)}`,
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
        'log.dirs': join(directory, String(id)),
        'offsets.topic.replication.factor': 3,
        'min.insync.replicas': 2,
        ...settings,
      };
      writeFileSync(file, propertiesText(properties));
      const format = ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file];
      await promisify(execFile)('java', ['-XX:TieredStopAtLevel=1', '-cp', classPath, ...format]);
      return { id, address, args: ['-cp', classPath, 'kafka.Kafka', file] };
    }),
  );
}
