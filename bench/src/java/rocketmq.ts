import { Administration, Cluster } from '@ledgermq/client/internal';
import { defaultSubscriptionGroup, plainTopic, TopicPerm } from '@ledgermq/protocol';
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import {
  kill,
  librariesOf,
  mavenProject,
  propertiesText,
  SERVER_JVM_OPTIONS,
  type Properties,
} from './processes.ts';

export const ROCKETMQ_PROJECT: string = mavenProject('grpc');
export const HOST = '127.0.0.1';
/** The ports are fixed, because the benchmark has a network of its own. */
export const NAMESRV: string = `${HOST}:9876`;
export const BROKER_NAME = 'broker-a';
const READY_MS_MAX = 60_000;
const JVM_OPTIONS = [
  ...SERVER_JVM_OPTIONS,
  ...['-cp', librariesOf(ROCKETMQ_PROJECT)],
  ...['java.lang', 'java.nio', 'sun.nio.ch', 'jdk.internal.ref'].map(
    (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
  ),
];
const BROKER = {
  ...{ brokerName: BROKER_NAME, namesrvAddr: NAMESRV, brokerIP1: HOST, brokerIP2: HOST },
  ...{ totalReplicas: 3, inSyncReplicas: 2 },
  // A busy machine or a full disk must slow it down, not make it refuse.
  ...{ brokerFastFailureEnable: false, osPageCacheBusyTimeOutMills: 10_000, diskMaxUsedSpaceRatio: 95 },
};

/** The servers of RocketMQ 5.3.3 for one broker group, which acknowledges what two of three replicas have. */
export class RocketMQServers implements AsyncDisposable {
  /** By name. */
  readonly pids: Map<string, number> = new Map();
  readonly #directory: string;
  readonly #children: ChildProcess[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  startNamesrv(settings: Properties): Promise<void> {
    return this.#start('namesrv', 'namesrv.NamesrvStartup', 'namesrv.properties', propertiesText(settings));
  }

  startBroker(ordinal: number, settings: Properties): Promise<void> {
    const text = propertiesText({ ...BROKER, ...settings, listenPort: 10_911 + 10 * ordinal });
    return this.#start(`broker-${ordinal}`, 'broker.BrokerStartup', 'broker.properties', text);
  }

  startProxy(settings: Properties): Promise<void> {
    return this.#start('proxy', 'proxy.ProxyStartup', 'conf/rmq-proxy.json', JSON.stringify(settings));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map(kill));
  }

  async #start(name: string, mainClass: string, file: string, text: string): Promise<void> {
    const home = join(this.#directory, name);
    const path = join(home, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    const args = [`-Duser.home=${home}`, `org.apache.rocketmq.${mainClass}`, name === 'proxy' ? '-pc' : '-c'];
    const child = spawn('java', [...JVM_OPTIONS, ...args, path], {
      cwd: home,
      env: { ...process.env, ROCKETMQ_HOME: home, RMQ_PROXY_HOME: home },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#children.push(child);
    this.pids.set(name, child.pid ?? Number.NaN);
    for await (const line of createInterface({ input: child.stdout }))
      if (/boot success|startup successfully/.test(line)) return void child.stdout.resume();
    throw new Error(`the ${name} of RocketMQ did not start`);
  }
}

/** Creates a topic and a consumer group of the same name, in RocketMQ or LedgerMQ. Waits for the broker groups to register. */
export async function createTopicAndGroup(
  namesrvAddr: string,
  name: string,
  queuesPerGroup: number,
  brokerNames: readonly string[] = [BROKER_NAME],
): Promise<void> {
  const { cluster, topics, groups } = new Administration(new Cluster(namesrvAddr.split(';')));
  const plain = plainTopic(name, queuesPerGroup, TopicPerm.read | TopicPerm.write);
  const config = { ...plain, attributes: { 'message.type': 'NORMAL' } };
  const deadline = performance.now() + READY_MS_MAX;
  try {
    for (; ; await delay(200)) {
      try {
        await topics.put(
          brokerNames.map((brokerName) => ({ brokerName, config })),
          ['message.type'],
        );
        for (const brokerName of brokerNames)
          await groups.replace({ brokerName, config: defaultSubscriptionGroup(name) });
        return;
      } catch (error) {
        if (performance.now() > deadline) throw error;
      }
    }
  } finally {
    cluster.close();
  }
}
