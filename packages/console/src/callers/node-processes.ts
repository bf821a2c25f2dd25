import { ClusterError, type LocalCluster } from '@ledgermq/cluster';
import { dirname, join } from 'node:path';
import { signalSelf } from '@ledgermq/platform/program';
import { Problem } from '../errors.ts';
import {
  LocalNodes,
  type NodeProcess,
  type ProcessAction,
  type ProcessTable,
  type Supervisor,
} from './local-nodes.ts';

/** Acts on the nodes of a cluster that this process runs. */
export class NodeProcesses implements Supervisor {
  readonly #cluster: LocalCluster;
  readonly #log: (line: string) => void;
  /** Process ids, because a node that was restarted is not paused. */
  readonly #paused: Map<string, number | null> = new Map();
  /** Nodes that a console has started with `join`. */
  readonly #added: Set<string> = new Set();
  #adding = false;
  #closed = false;
  readonly #resumeAll = (): void => {
    for (const { id, state } of this.#table().nodes)
      if (state === 'paused') this.#cluster.node(id).signal('SIGCONT');
  };
  /** Ends the process, as the signal does without a listener. */
  readonly #hangUp = (): void => {
    this.close();
    signalSelf('SIGHUP');
  };

  constructor(cluster: LocalCluster, log: (line: string) => void) {
    this.#cluster = cluster;
    this.#log = log;
    // A node stops when its supervisor is gone, but a paused one would not notice.
    process.once('exit', this.#resumeAll).once('SIGHUP', this.#hangUp);
  }

  table(): Promise<ProcessTable> {
    return Promise.resolve(this.#table());
  }

  async act(id: string, action: ProcessAction, user: string | null): Promise<void> {
    if (this.#closed) throw new Problem('unavailable', 'the cluster is stopping');
    if (!this.#table().nodes.some((node) => node.id === id)) await this.#add(id);
    const server = this.#cluster.node(id);
    if (!server.running && (action === 'pause' || action === 'resume'))
      throw new Problem('refused', `${id} does not run; start it first`);
    if (action === 'kill') await server.kill();
    else if (action === 'start') await server.start().catch(explainStart);
    else {
      this.#paused.set(id, action === 'pause' ? server.pid : null);
      if (action === 'pause') await server.pause();
      else server.signal('SIGCONT');
    }
    this.#log(`console: ${action} ${id}${user === null ? '' : `, by ${user}`}`);
  }

  close(): void {
    this.#closed = true;
    this.#resumeAll();
    process.off('exit', this.#resumeAll).off('SIGHUP', this.#hangUp);
  }

  async #add(id: string): Promise<void> {
    new LocalNodes(this.#table(), this).requireNew(id);
    this.#adding = true;
    try {
      await this.#cluster.addNode(id).catch(explainStart);
      this.#added.add(id);
    } finally {
      this.#adding = false;
    }
  }

  #table(): ProcessTable {
    const founders = this.#cluster.layout.nodes;
    const nodes = [...founders.map(({ id }) => id), ...this.#added].map((id): NodeProcess => {
      const { pid } = this.#cluster.node(id);
      const state = pid === null ? 'killed' : this.#paused.get(id) === pid ? 'paused' : 'running';
      return { id, pid, state, isAdded: this.#added.has(id) };
    });
    return {
      nodes,
      isAdding: this.#adding,
      configDirectory: join(dirname(founders[0]?.dataDir ?? ''), 'config'),
    };
  }
}

function explainStart(error: unknown): never {
  if (!(error instanceof ClusterError)) throw error;
  throw new Problem('refused', `${error.message.split('\n')[0] ?? ''} See its log.`);
}
