import { resolve } from 'node:path';
import type { Cluster } from '@ledgermq/client/internal';
import { TopicPerm, type ClusterInfo } from '@ledgermq/protocol';
import { sleep, type Clock } from '@ledgermq/platform';
import { CommandError, UsageError } from '../errors.ts';
import { migrationLock } from '../locks/locks.ts';
import type { Lock } from '../task/execute.ts';
import { brokerPermissionOf, remember, type ConfigChange, type Stages } from './moves.ts';
import { readBroker } from './read-broker.ts';
import { NameServers, Side } from './side.ts';
import type { MigrationState, StateFile } from './state.ts';
import type { BrokerSurvey, ClusterSurvey, Survey } from './survey.ts';

const ROUTE_POLL_MS = 50;
const DETACH_POLL_MS = 500;
/** Brokers register at once after a change, and otherwise every 30 s. */
const ROUTE_WAIT_MS = 40_000;
const READ_WRITE = TopicPerm.read | TopicPerm.write;

export interface MigrationParts {
  readonly rocketmq: Cluster;
  readonly ledgermq: Cluster;
  readonly file: StateFile;
  /** How often clients ask for their routes. */
  readonly routeRefreshMs: number;
}

/** Both clusters, and the state of the migration between them. */
export class Migration {
  readonly rocketmq: Side;
  readonly ledgermq: Side;
  readonly routeRefreshMs: number;
  readonly clock: Clock;
  readonly lock: Lock;
  readonly #namesrvs: NameServers;
  readonly #file: StateFile;
  /** Reaches the file only with `save`, so a dry run leaves no trace. */
  state: MigrationState;

  constructor({ rocketmq, ledgermq, file, routeRefreshMs }: MigrationParts, state: MigrationState) {
    this.rocketmq = new Side('RocketMQ', rocketmq);
    this.ledgermq = new Side('LedgerMQ', ledgermq);
    this.routeRefreshMs = routeRefreshMs;
    this.#namesrvs = new NameServers(rocketmq, state.namesrvs);
    this.clock = ledgermq.ports.clock;
    this.lock = migrationLock(ledgermq, resolve(file.path));
    this.#file = file;
    this.state = state;
  }

  save(changes: Partial<MigrationState> = {}): void {
    this.state = { ...this.state, ...changes };
    this.#file.write(this.state);
  }

  /** Reads both clusters, and adds what is new to the state. */
  async surveyAll(): Promise<Survey> {
    const survey = await this.survey(true);
    this.state = remember(this.state, survey);
    return survey;
  }

  /** @throws CommandError if a broker of the migration is missing, or if the clusters have a broker name in common. */
  async survey(thorough: boolean = false): Promise<Survey> {
    const [theirs, ours] = await Promise.all([freshInfo(this.rocketmq), freshInfo(this.ledgermq)]);
    const names = brokerNames(this.state, theirs, ours);
    const isInternal = internalNames([theirs, ours]);
    const read = async (side: Side, brokers: readonly string[]): Promise<ClusterSurvey> => ({
      name: side.name,
      brokers: await Promise.all(brokers.map((name) => readBroker(side, name, { isInternal, thorough }))),
    });
    const [rocketmq, ledgermq, orderConfs] = await Promise.all([
      read(this.rocketmq, names.rocketmq),
      read(this.ledgermq, names.ledgermq),
      this.#namesrvs.orderConfs(),
    ]);
    this.state = { ...this.state, cluster: names.cluster };
    return { rocketmq, ledgermq, orderConfs };
  }

  /** As if LedgerMQ had no brokers. */
  async surveyRocketMQ(): Promise<Survey> {
    const options = { isInternal: (): boolean => false, thorough: false };
    const brokers = this.state.brokers.rocketmq.map((name) => readBroker(this.rocketmq, name, options));
    return {
      rocketmq: { name: 'RocketMQ', brokers: await Promise.all(brokers) },
      ledgermq: { name: 'LedgerMQ', brokers: [] },
      orderConfs: await this.#namesrvs.orderConfs(),
    };
  }

  /** @param isRouted whether to wait until RocketMQ's name servers show each stage. */
  async apply(stages: Stages, survey: Survey, isRouted: boolean = true): Promise<void> {
    for (const stage of stages) {
      this.#file.requireUnchanged();
      await Promise.all(stage.map((change) => this.#change(change, survey, isRouted)));
    }
  }

  /** Waits until all of RocketMQ's name servers give clients this permission for a topic on a broker. */
  async untilRouted(broker: BrokerSurvey, topic: string, perm: number): Promise<void> {
    const wanted = perm & brokerPermissionOf(broker) & READ_WRITE;
    for (const deadline = this.clock.monotonic() + ROUTE_WAIT_MS; ; await sleep(this.clock, ROUTE_POLL_MS)) {
      const routes = await this.#namesrvs.routesOf(topic);
      const perms = routes.map((queues) => queues.find(({ brokerName }) => brokerName === broker.name)?.perm);
      if (perms.every((routed) => routed !== undefined && (routed & READ_WRITE) === wanted)) return;
      if (this.clock.monotonic() < deadline) continue;
      throw new CommandError(
        `the name servers ${this.state.namesrvs.join(';')} do not show ${topic} on ${broker.name} with permission ${wanted}; ` +
          'can that broker reach them at these addresses?',
      );
    }
  }

  /** A replica that is not master leaves RocketMQ's name servers in place of its next periodic registration. */
  async untilDetached(): Promise<void> {
    for (const deadline = this.clock.monotonic() + ROUTE_WAIT_MS; ; await sleep(this.clock, DETACH_POLL_MS)) {
      const { brokerAddrTable } = await freshInfo(this.rocketmq);
      const listed = this.state.brokers.ledgermq.filter((name) => brokerAddrTable.has(name));
      if (listed.length === 0) return;
      if (this.clock.monotonic() < deadline) continue;
      throw new CommandError(
        `RocketMQ's name servers still list ${listed.join(', ')}; are they in namesrvAddr of a node?`,
      );
    }
  }

  /** @throws CommandError if another command has taken over meanwhile. */
  async pause(ms: number): Promise<void> {
    await sleep(this.clock, ms);
    this.#file.requireUnchanged();
  }

  async #change(change: ConfigChange, survey: Survey, isRouted: boolean): Promise<void> {
    if (change.type === 'orderConf') return this.#namesrvs.putOrderConf(change.topic, change.value);
    for (const key of ['rocketmq', 'ledgermq'] as const) {
      const broker = survey[key].brokers.find(({ name }) => name === change.broker);
      if (broker === undefined) continue;
      await this[key].putTopic(broker, change.config);
      if (isRouted) await this.untilRouted(broker, change.config.topicName, change.config.perm);
    }
  }
}

function freshInfo({ cluster }: Side): Promise<ClusterInfo> {
  cluster.forgetInfo();
  return cluster.info();
}

/** Each broker and cluster has a topic with its name, and each cluster one for replies. */
function internalNames(infos: readonly ClusterInfo[]): (topic: string) => boolean {
  const names = new Set(
    infos
      .flatMap(({ brokerAddrTable }) => [...brokerAddrTable.values()])
      .flatMap(({ brokerName, cluster }) => [brokerName, cluster, `${cluster}_REPLY_TOPIC`]),
  );
  return (topic) => names.has(topic);
}

/**
 * Tells the brokers apart: once LedgerMQ's have registered with RocketMQ's name servers, those list both.
 *
 * @param theirs what RocketMQ's name servers list
 * @param ours what LedgerMQ's list
 */
export function brokerNames(
  { cluster, brokers, namesrvs }: MigrationState,
  theirs: ClusterInfo,
  ours: ClusterInfo,
): { readonly cluster: string; readonly rocketmq: readonly string[]; readonly ledgermq: readonly string[] } {
  const ledgermq = [...ours.brokerAddrTable.keys()].sort();
  if (ledgermq.length === 0)
    throw new CommandError('no broker is registered at the name servers of LedgerMQ');
  const clashes = ledgermq.filter((name) => {
    const own = new Set(ours.brokerAddrTable.get(name)?.brokerAddrs.values());
    const there = [...(theirs.brokerAddrTable.get(name)?.brokerAddrs.values() ?? [])];
    return !brokers.ledgermq.includes(name) && there.length > 0 && !there.some((address) => own.has(address));
  });
  if (clashes.length > 0) {
    throw new CommandError(
      `both clusters have a broker named ${clashes.join(', ')}; routes cannot hold both, so give LedgerMQ's broker groups other names`,
    );
  }
  const others = [...theirs.brokerAddrTable.values()].filter(
    ({ brokerName }) => !ledgermq.includes(brokerName) && !brokers.ledgermq.includes(brokerName),
  );
  const clusters = [...new Set(others.map((data) => data.cluster))].sort();
  if (cluster === '' && clusters.length > 1)
    throw new UsageError(
      `RocketMQ has several clusters; choose one with --from-cluster: ${clusters.join(', ')}`,
    );
  const chosen = cluster === '' ? (clusters[0] ?? '') : cluster;
  const rocketmq = others.flatMap((data) => (data.cluster === chosen ? data.brokerName : [])).sort();
  const missing = [
    ...brokers.rocketmq.filter((name) => !rocketmq.includes(name)),
    ...brokers.ledgermq.filter((name) => !ledgermq.includes(name)),
  ];
  if (missing.length > 0)
    throw new CommandError(
      `${missing.join(', ')}: not registered, but may hold messages of the migration; start it`,
    );
  if (rocketmq.length === 0) {
    const which = cluster === '' ? '' : ` of the cluster ${cluster}`;
    throw new CommandError(
      `${namesrvs.join(';')} lists no broker${which} apart from LedgerMQ's; --from takes RocketMQ's name servers, -n LedgerMQ's own`,
    );
  }
  return { cluster: chosen, rocketmq, ledgermq };
}
