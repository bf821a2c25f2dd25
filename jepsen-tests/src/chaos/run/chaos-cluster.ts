import type { HistoryRecorder } from '@ledgermq/checker';
import {
  fetchClusterStatus,
  findLeader,
  LocalCluster,
  namesrvName,
  type ClusterLayout,
  type GroupMode,
  type NodeLayout,
  type ServerProcess,
} from '@ledgermq/cluster';
import { holdsWithin } from '@ledgermq/harness';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { postAdmin } from './admin-request.ts';
import { CLIENTS, type Network, type NetworkKind } from '../network/network.ts';
import { placeCluster, type PlacedCluster } from '../network/place-cluster.ts';
import { NodeControl } from '../nodes/node-control.ts';
import type { ServedClients } from './served-clients.ts';

export interface ChaosClusterOptions {
  readonly directory: string;
  readonly nodes: number;
  readonly groups: number;
  readonly namesrvs: number;
  readonly flushDiskType: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
  /** Default: raft. */
  readonly mode?: GroupMode;
  readonly network: NetworkKind;
  /** Default: false. */
  readonly gateway?: boolean;
  /** Whether disks and clocks can fail on request. Such disks do not wait for the real one. */
  readonly faultyNodes: boolean;
  /** Root of the earlier build that nodes run until they are upgraded; default: none. Needs `faultyNodes`. */
  readonly earlierBuild?: string | null;
  /** Root of a still earlier build that founds the cluster, before all nodes restart with `earlierBuild`; default: none. */
  readonly foundingBuild?: string | null;
  readonly broker?: Readonly<Record<string, unknown>>;
  readonly nodeArguments?: readonly string[];
  /** Default: there are no clients to wait for. */
  readonly served?: ServedClients;
  /** The name of RocketMQ's client, if the run uses one. */
  readonly officialClient?: string | null;
}

const READY_MS_MAX = 120_000;
const CAUGHT_UP_MS_MAX = 30_000;
const TRANSFER_MS_MAX = 2_000;
/** A supervisor restarts a node that ended by itself after this time. */
const RESTART_AFTER_MS = 500;

/** A cluster of real processes whose network, disks and clocks fail on request. Records what happens to the processes. */
export class ChaosCluster {
  readonly layout: ClusterLayout;
  readonly network: Network;
  readonly hasOfficialClients: boolean;
  readonly #served: ServedClients | undefined;
  readonly #cluster: LocalCluster;
  readonly #recorder: HistoryRecorder;
  readonly #controls: ReadonlyMap<string, NodeControl>;
  /** Nodes that a fault keeps down. */
  readonly #down = new Set<string>();
  #isFounded = false;
  /** Nodes that no longer run the earlier build. */
  readonly #upgraded = new Set<string>();
  readonly #starting = new Map<string, Promise<void>>();
  readonly #adminToken = randomBytes(16).toString('hex');
  #stopping = false;

  private constructor(
    { layout, network }: PlacedCluster,
    options: ChaosClusterOptions,
    recorder: HistoryRecorder,
  ) {
    this.layout = layout;
    this.network = network;
    this.hasOfficialClients = typeof options.officialClient === 'string';
    this.#served = options.served;
    this.#recorder = recorder;
    this.#cluster = new LocalCluster({
      layout,
      dataDir: options.directory,
      flushDiskType: options.flushDiskType,
      readyTimeoutMs: READY_MS_MAX,
      needsDiskSpace: true,
      nodeArguments: options.nodeArguments ?? [],
      broker: {
        adminToken: this.#adminToken,
        ...(network.advertisedHost === null ? {} : { brokerIP1: network.advertisedHost }),
        ...network.nodeSettings,
        ...options.broker,
      },
      addressFor: (nodeId, address) => network.addressFor(nodeId, address),
      ...(options.network === 'namespaces' ? { launcherOf: (name: string) => network.launcherOf(name) } : {}),
      ...(options.faultyNodes ? { nodeModulePath: (id) => this.#faultyNode(id, options) } : {}),
    });
    this.#controls = new Map(this.nodes.map((id) => [id, new NodeControl(this.#cluster.node(id))]));
    this.#cluster.onUnexpectedExit((name, code, signal) => this.#exited(name, code, signal));
  }

  static async start(options: ChaosClusterOptions, recorder: HistoryRecorder): Promise<ChaosCluster> {
    const { nodes, groups, namesrvs, mode = 'raft', gateway = false, directory } = options;
    const dataDir = join(directory, 'data');
    const size = { nodes, groups, namesrvs, mode, gateway, dataDir };
    const cluster = new ChaosCluster(await placeCluster(options.network, size), options, recorder);
    try {
      await cluster.network.open();
      await cluster.#cluster.start();
      if (typeof options.foundingBuild === 'string') await cluster.#leaveFoundingBuild();
    } catch (error) {
      await cluster.network.close();
      throw error;
    }
    return cluster;
  }

  get nodes(): readonly string[] {
    return this.layout.nodes.map(({ id }) => id);
  }

  get groups(): readonly string[] {
    return this.layout.groups.map(({ brokerName }) => brokerName);
  }

  get nameServers(): readonly string[] {
    return this.layout.namesrvAddresses.map((_, i) => namesrvName(i));
  }

  /** The name servers as clients reach them. */
  get namesrvAddr(): string {
    return this.layout.namesrvAddresses.map((address) => this.network.addressFor(CLIENTS, address)).join(';');
  }

  /** The address of a replica as clients reach it. */
  clientAddress(group: string, node: string): string {
    return this.network.addressFor(CLIENTS, this.directAddress(group, node));
  }

  directAddress(group: string, node: string): string {
    return this.#member(group, node).listenAddress;
  }

  /** Whether the node is configured as a slave of a fixed master. */
  isSlave(group: string, node: string): boolean {
    return this.#member(group, node).brokerRole === 'SLAVE';
  }

  dataDirectory(node: string): string {
    return this.layout.nodes.find(({ id }) => id === node)?.dataDir ?? '';
  }

  control(node: string): NodeControl {
    const control = this.#controls.get(node);
    if (control === undefined) throw new Error(`there is no node ${node}`);
    return control;
  }

  /** A node or name server. */
  process(name: string): ServerProcess {
    if (name === 'gateway' && this.#cluster.gateway !== null) return this.#cluster.gateway;
    const ordinal = /^namesrv-(\d+)$/.exec(name)?.[1];
    return ordinal === undefined ? this.#cluster.node(name) : this.#cluster.namesrv(Number(ordinal) - 1);
  }

  async masterOf(group: string): Promise<string | null> {
    return findLeader(await fetchClusterStatus(this.layout, 500), group);
  }

  /** SIGKILL. The process stays down until `revive`. */
  async kill(name: string): Promise<void> {
    this.#down.add(name);
    await this.process(name).kill();
    this.#recorder.mark(name, 'down', null, { node: name });
  }

  /** SIGTERM, with leadership transfers and a final checkpoint. The process stays down until `revive`. */
  async shutDown(name: string): Promise<void> {
    this.#down.add(name);
    await this.process(name).stop(20_000);
    this.#recorder.mark(name, 'down', null, { node: name });
  }

  /** The node runs this build from its next start on. */
  upgrade(node: string): void {
    this.#upgraded.add(node);
  }

  /** The node runs the earlier build from its next start on. */
  rollBack(node: string): void {
    this.#upgraded.delete(node);
  }

  /** Whether a founding build has run, and no group has been raised to the version of the running builds since. Null without one. */
  async isUnfinalized(): Promise<boolean | null> {
    if (!this.#isFounded) return null;
    return [...(await fetchClusterStatus(this.layout)).values()].every((status) =>
      status?.groups.every(({ clusterVersion }) => clusterVersion < status.supportedClusterVersion),
    );
  }

  /** Raises the cluster version of all groups. Returns whether every replica has the version that this build supports. */
  finalizeUpgrade(): Promise<boolean> {
    return holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      const statuses = await fetchClusterStatus(this.layout);
      for (const group of this.groups) {
        const master = this.layout.nodes.find(({ id }) => id === findLeader(statuses, group));
        if (master !== undefined) await this.#ask(master, `/groups/${group}/upgrade`, {});
      }
      return [...statuses.values()].every((status) =>
        status?.groups.every(({ clusterVersion }) => clusterVersion === status.supportedClusterVersion),
      );
    });
  }

  /** The process will end by itself because of a fault, and stays down until `revive`. */
  keepDown(name: string): void {
    this.#down.add(name);
  }

  /** Starts a process if it is not running. */
  revive(name: string): Promise<void> {
    this.#down.delete(name);
    const known = this.#starting.get(name);
    if (known !== undefined) return known;
    const process = this.process(name);
    if (process.running) return Promise.resolve();
    this.#recorder.mark(name, 'starting', null, { node: name });
    const starting = process
      .start()
      .then(() => this.#recorder.mark(name, 'up', { pid: process.pid }, { node: name }))
      .finally(() => this.#starting.delete(name));
    this.#starting.set(name, starting);
    return starting;
  }

  /** Whether all these processes have ended within `timeoutMs`. */
  hasEnded(names: readonly string[], timeoutMs: number): Promise<boolean> {
    return holdsWithin(timeoutMs, async () => names.every((name) => !this.process(name).running));
  }

  /** Whether every replica has applied all committed entries within `timeoutMs`. */
  caughtUp(timeoutMs: number = CAUGHT_UP_MS_MAX): Promise<boolean> {
    return holdsWithin(timeoutMs, async () => {
      const statuses = [...(await fetchClusterStatus(this.layout)).values()];
      return this.groups.every((group) => {
        const replicas = statuses.map((status) => status?.groups.find((one) => one.brokerName === group));
        const commit = Math.max(...replicas.map((replica) => replica?.commitIndex ?? 0));
        const hasLeader = replicas.some((replica) => replica?.role === 'leader');
        return hasLeader && replicas.every((replica) => (replica?.appliedIndex ?? -1) >= commit);
      });
    });
  }

  /** Whether all kinds of operations of the clients succeed again within `timeoutMs`. */
  servesClients(timeoutMs: number): Promise<boolean> {
    const { time } = this.#recorder;
    return holdsWithin(timeoutMs, () => this.#served?.allSince(time) ?? true);
  }

  /** Whether all replicas of each group follow one master within `timeoutMs`. */
  agreeOnMasters(timeoutMs: number): Promise<boolean> {
    return holdsWithin(timeoutMs, async () => {
      const statuses = await fetchClusterStatus(this.layout);
      return this.groups.every((group) => {
        const master = findLeader(statuses, group);
        const replicas = [...statuses.values()].map((status) =>
          status?.groups.find((one) => one.brokerName === group),
        );
        return master !== null && replicas.every((replica) => replica?.leader === master);
      });
    });
  }

  /**
   * Waits until every replica has applied what its master had committed when the fault was over, and records the result. Unlike
   * `caughtUp` this does not need a moment without sends.
   */
  async recordConvergence(fault: number): Promise<void> {
    const targets = new Map<string, number>();
    const converged = await holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      const statuses = await fetchClusterStatus(this.layout);
      return this.groups.every((group) => {
        const replicas = [...statuses.values()].map((status) =>
          status?.groups.find((one) => one.brokerName === group),
        );
        const master = findLeader(statuses, group);
        if (master === null || replicas.some((replica) => replica?.leader !== master)) return false;
        const target =
          targets.get(group) ?? Math.max(...replicas.map((replica) => replica?.commitIndex ?? 0));
        targets.set(group, target);
        return replicas.every((replica) => (replica?.appliedIndex ?? -1) >= target);
      });
    });
    this.#recorder.mark('nemesis', converged ? 'converged' : 'not-converged', { fault });
  }

  async transfer(group: string, to: string): Promise<boolean> {
    const master = await this.masterOf(group);
    const node = this.layout.nodes.find(({ id }) => id === master);
    if (node === undefined) return false;
    return this.#ask(node, `/groups/${group}/leader`, { to });
  }

  /** Transfers the master role until this node has it. Returns false if that takes too long. */
  makeMaster(group: string, node: string): Promise<boolean> {
    return holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      if ((await this.masterOf(group)) === node) return true;
      await this.transfer(group, node);
      return holdsWithin(TRANSFER_MS_MAX, async () => (await this.masterOf(group)) === node);
    });
  }

  /** Has a running fixed master hand its role to a slave, as `ledgermq promote` does. Returns false if that takes too long. */
  promote(group: string, slave: string): Promise<boolean> {
    const members = { voters: [slave], learners: this.nodes.filter((id) => id !== slave) };
    return holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      const master = await this.masterOf(group);
      if (master === slave) return true;
      const node = this.layout.nodes.find(({ id }) => id === master);
      if (node !== undefined) await this.#ask(node, `/groups/${group}/members`, members);
      return false;
    });
  }

  /** Switches groups with a fixed master to elected masters. Returns whether all have completed the change. */
  async electMasters(): Promise<boolean> {
    return holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      const statuses = await fetchClusterStatus(this.layout);
      const modes = await Promise.all(
        this.groups.map(async (group) => {
          const master = findLeader(statuses, group);
          const node = this.layout.nodes.find(({ id }) => id === master);
          const status = statuses.get(master ?? '')?.groups.find(({ brokerName }) => brokerName === group);
          if (node === undefined || status === undefined || status.mode === 'raft') return status?.mode;
          await this.#ask(node, `/groups/${group}/mode`, { mode: 'raft' });
          return status.mode;
        }),
      );
      return modes.every((mode) => mode === 'raft');
    });
  }

  changeVoters(group: string, voters: readonly string[]): Promise<boolean> {
    return holdsWithin(CAUGHT_UP_MS_MAX, async () => {
      // Leadership may return to the preferred leader between two attempts.
      const master = await this.masterOf(group);
      const node = this.layout.nodes.find(({ id }) => id === master);
      return node !== undefined && this.#ask(node, `/groups/${group}/members`, { voters });
    });
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.allSettled(this.#starting.values());
    await this.#cluster.stop();
    await this.network.close();
  }

  #member(group: string, node: string): ClusterLayout['groups'][number]['members'][number] {
    const members = this.layout.groups.find(({ brokerName }) => brokerName === group)?.members ?? [];
    const member = members.find(({ id }) => id === node);
    if (member === undefined) throw new Error(`${group} has no member ${node}`);
    return member;
  }

  async #leaveFoundingBuild(): Promise<void> {
    // The next release would found a group that has no entries yet, with its own version.
    await this.finalizeUpgrade();
    await this.caughtUp();
    await Promise.all(this.nodes.map((id) => this.shutDown(id)));
    this.#isFounded = true;
    await Promise.all(this.nodes.map((id) => this.revive(id)));
  }

  #faultyNode(
    id: string,
    { earlierBuild = null, foundingBuild, nodeArguments = [] }: ChaosClusterOptions,
  ): string {
    const build = this.#isFounded ? earlierBuild : (foundingBuild ?? earlierBuild);
    return faultyNodeIn(this.#upgraded.has(id) ? null : build, nodeArguments.length > 0);
  }

  #ask({ adminAddress }: NodeLayout, path: string, body: object): Promise<boolean> {
    return postAdmin(adminAddress, { path, body, token: this.#adminToken });
  }

  #exited(name: string, code: number | null, signal: NodeJS.Signals | null): void {
    if (this.#stopping) return;
    this.#recorder.mark(name, this.#down.has(name) ? 'down' : 'exited', { code, signal }, { node: name });
    if (this.#down.has(name)) return;
    setTimeout(() => {
      if (this.#stopping || this.#down.has(name)) return;
      this.revive(name).catch((error: unknown) => {
        this.#recorder.mark(name, 'exited', { error: String(error).slice(0, 500) }, { node: name });
      });
    }, RESTART_AFTER_MS);
  }
}

/** Relative to `jepsen-tests/dist`. */
const FAULTY_NODE = 'src/chaos/nodes/faulty-node.js';
const BUNDLED_FAULTY_NODE = 'program/main.js';

/**
 * The bundle starts in a third of the time, but bugs can only be injected into modules.
 *
 * @param root of an earlier build; null: this one
 */
function faultyNodeIn(root: string | null, needsModules: boolean): string {
  const dist =
    root === null ? fileURLToPath(new URL('../../..', import.meta.url)) : join(root, 'jepsen-tests', 'dist');
  const bundle = join(dist, BUNDLED_FAULTY_NODE);
  return !needsModules && existsSync(bundle) ? bundle : join(dist, FAULTY_NODE);
}
