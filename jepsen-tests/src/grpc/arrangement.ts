import type { Administration } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { runCli } from '@ledgermq/harness';
import {
  defaultSubscriptionGroup,
  plainTopic,
  TopicPerm,
  type Credentials,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { Application } from './application.ts';
import type { Proxy } from './nginx.ts';
import type { Sdk } from './sdks.ts';
import { administer, environmentOf } from '../cluster/first-user.ts';

/** A cluster with a gRPC endpoint, and what an operator does to it. */
export class Arrangement implements AsyncDisposable {
  readonly cluster: LocalCluster;
  readonly admin: Administration;
  /** Programs that start later connect to it. */
  proxy: Proxy | null = null;
  readonly #brokerNames: readonly string[];

  constructor(cluster: LocalCluster) {
    this.cluster = cluster;
    this.admin = administer(cluster);
    this.#brokerNames = cluster.layout.groups.map(({ brokerName }) => brokerName);
  }

  /** @param credentials default: those of the first user, if there are users */
  start(sdk: Sdk, credentials: Credentials | undefined = this.cluster.credentials): Application {
    const { layout, tlsFiles } = this.cluster;
    const proxied = sdk.usesTls === true ? this.proxy?.tlsAddress : this.proxy?.plainAddress;
    const address = proxied ?? layout.grpcAddress ?? '';
    const endpoint = sdk.needsHostName === true ? address.replace('127.0.0.1', 'localhost') : address;
    return new Application(sdk, endpoint, credentials, tlsFiles?.ca);
  }

  /** Runs the command line as the first user. Rejects if it fails. */
  async ledgermq(...args: string[]): Promise<void> {
    const { code, stderr } = await runCli(args, { env: environmentOf(this.cluster) });
    if (code !== 0) throw new Error(`ledgermq ${args.join(' ')}: ${stderr}`);
  }

  /** Creates a topic in all broker groups, and returns its name. */
  async topic(name: string, messageType: string): Promise<string> {
    const config = {
      ...plainTopic(name, 4, TopicPerm.read | TopicPerm.write),
      attributes: { 'message.type': messageType },
    };
    await this.admin.topics.put(
      this.#brokerNames.map((brokerName) => ({ brokerName, config })),
      ['message.type'],
    );
    return name;
  }

  /** Creates a consumer group in all broker groups, and returns its name. */
  async group(name: string, settings: Partial<SubscriptionGroupConfig> = {}): Promise<string> {
    const config = { ...defaultSubscriptionGroup(name), ...settings };
    await Promise.all(
      this.#brokerNames.map((brokerName) => this.admin.groups.replace({ brokerName, config })),
    );
    return name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.admin.cluster.close();
    await this.proxy?.[Symbol.asyncDispose]();
    await this.cluster.stop();
  }
}
