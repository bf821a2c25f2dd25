import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClientProgram } from '../interop/client-program.ts';

const PROJECT = fileURLToPath(new URL('../../../interop-rocketmq', import.meta.url));
const JVM_OPTIONS = [
  '-Xmx256m',
  '-XX:MaxDirectMemorySize=256m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-XX:-UsePerfData',
  ...['java.nio', 'sun.nio.ch', 'jdk.internal.ref'].map(
    (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
  ),
  ...['-cp', 'target/lib/*:target/classes'],
];
const FILE = 'server.properties';
const HOST = '127.0.0.1';
/** The ports are fixed, because the run has a network of its own. */
export const ROCKETMQ_NAMESRV: string = `${HOST}:9876`;
export const ROCKETMQ_ADMIN = { accessKey: 'rocketmq', secretKey: 'secret-of-rocketmq' } as const;

type Properties = Readonly<Record<string, string | number | boolean>>;

/** Apart from sizes, limits of the disk and patience with a busy machine, brokers keep their defaults. */
const SMALL: Properties = {
  mappedFileSizeCommitLog: 16 * 1024 * 1024,
  mappedFileSizeConsumeQueue: 200_000,
  mappedFileSizeTimerLog: 4 * 1024 * 1024,
  maxHashSlotNum: 10_000,
  maxIndexNum: 100_000,
  diskMaxUsedSpaceRatio: 95,
  brokerFastFailureEnable: false,
  osPageCacheBusyTimeOutMills: 10_000,
};

const ACCESS_CONTROL: Properties = {
  authenticationEnabled: true,
  authenticationProvider: 'org.apache.rocketmq.auth.authentication.provider.DefaultAuthenticationProvider',
  authenticationMetadataProvider:
    'org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider',
  authorizationEnabled: true,
  authorizationProvider: 'org.apache.rocketmq.auth.authorization.provider.DefaultAuthorizationProvider',
  authorizationMetadataProvider:
    'org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider',
  initAuthenticationUser: JSON.stringify({
    username: ROCKETMQ_ADMIN.accessKey,
    password: ROCKETMQ_ADMIN.secretKey,
  }),
  innerClientAuthenticationCredentials: JSON.stringify(ROCKETMQ_ADMIN),
};

const LAYOUTS: Readonly<Record<RocketMQOptions['layout'], readonly Properties[]>> = {
  classic: [
    { brokerName: 'rocket-a', brokerRole: 'SYNC_MASTER' },
    { brokerName: 'rocket-a', brokerRole: 'SLAVE', brokerId: 1 },
    { brokerName: 'rocket-b', brokerRole: 'ASYNC_MASTER' },
  ],
  dledger: [0, 1, 2].map((member) => ({
    brokerName: 'rocket-a',
    enableDLegerCommitLog: true,
    dLegerGroup: 'rocket-a',
    dLegerPeers: [0, 1, 2].map((id) => `n${id}-${HOST}:${20_911 + id}`).join(';'),
    dLegerSelfId: `n${member}`,
  })),
};

export interface RocketMQOptions {
  readonly layout: 'classic' | 'dledger';
  /** ACL 2.0, with the user `ROCKETMQ_ADMIN`. */
  readonly accessControl: boolean;
  readonly orderMessageEnable: boolean;
}

/** @throws Error if RocketMQ cannot be downloaded, or the applications do not compile. */
export function fetchRocketMQ(): void {
  const args = ['-q', '-B', '-Dstyle.color=never', 'process-classes'];
  const { status } = spawnSync('mvn', args, { cwd: PROJECT, stdio: 'inherit' });
  if (status !== 0) throw new Error('RocketMQ could not be downloaded, or the applications compiled');
}

/** The Java applications, which keep their logs and local offsets in `home`. */
export function applications(home: string): ClientProgram {
  const args = [...JVM_OPTIONS, `-Duser.home=${home}`, 'org.ledgermq.interop.Applications'];
  return { client: 'Java 5.3.3', command: 'java', args, cwd: PROJECT };
}

/** A name server and three brokers of Apache RocketMQ, each a process with its own folder. */
export class RocketMQCluster {
  readonly #folder: string;
  readonly #namesrv: ChildProcess;
  #brokers: readonly ChildProcess[];

  constructor(folder: string, { layout, accessControl, orderMessageEnable }: RocketMQOptions) {
    this.#folder = folder;
    this.#namesrv = this.#start('namesrv', 'namesrv.NamesrvStartup', { orderMessageEnable });
    this.#brokers = LAYOUTS[layout].map((own, at) =>
      this.#start(`broker-${at}`, 'broker.BrokerStartup', {
        ...SMALL,
        ...(accessControl ? ACCESS_CONTROL : {}),
        ...own,
        namesrvAddr: ROCKETMQ_NAMESRV,
        brokerIP1: HOST,
        brokerIP2: HOST,
        listenPort: 10_911 + 10 * at,
      }),
    );
  }

  async stopBrokers(): Promise<void> {
    await Promise.all(this.#brokers.map(kill));
  }

  /** With the settings that they had last, which RocketMQ writes to their files. */
  restartBrokers(): void {
    this.#brokers = this.#brokers.map((_, at) => this.#launch(`broker-${at}`, 'broker.BrokerStartup'));
  }

  async stop(): Promise<void> {
    await Promise.all([this.#namesrv, ...this.#brokers].map(kill));
  }

  #start(name: string, mainClass: string, properties: Properties): ChildProcess {
    const home = join(this.#folder, name);
    mkdirSync(home, { recursive: true });
    const lines = Object.entries({ bindAddress: HOST, ...properties }).map(
      ([key, value]) => `${key}=${value}\n`,
    );
    writeFileSync(join(home, FILE), lines.join(''));
    return this.#launch(name, mainClass);
  }

  #launch(name: string, mainClass: string): ChildProcess {
    const home = join(this.#folder, name);
    const output = openSync(join(home, 'output.log'), 'a');
    const homes = [`-Duser.home=${home}`, `-Drocketmq.home.dir=${home}`];
    const args = [...JVM_OPTIONS, ...homes, `org.apache.rocketmq.${mainClass}`, '-c', join(home, FILE)];
    const child = spawn('java', args, { cwd: PROJECT, stdio: ['ignore', output, output] });
    closeSync(output);
    return child;
  }
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}
