import { ClusterError, type LocalCluster } from '@ledgermq/cluster';
import { Problem } from '../errors.ts';

export type ProcessAction = 'kill' | 'start' | 'pause' | 'resume';

/** The node processes of `ledgermq up`. Each action may be repeated. */
export class LocalNodes {
  readonly #cluster: LocalCluster;
  readonly #log: (line: string) => void;
  /** Process ids, because a node that was restarted is not paused. */
  readonly #paused: Map<string, number | null> = new Map();
  #closed = false;
  readonly #resumeAll = (): void => {
    for (const id of this.ids) if (this.stateOf(id) === 'paused') this.#cluster.node(id).signal('SIGCONT');
  };
  /** Ends the process, as the signal does without a listener. */
  readonly #hangUp = (): void => {
    this.close();
    process.kill(process.pid, 'SIGHUP');
  };

  constructor(cluster: LocalCluster, log: (line: string) => void) {
    this.#cluster = cluster;
    this.#log = log;
    // A node stops when its supervisor is gone, but a paused one would not notice.
    process.once('exit', this.#resumeAll).once('SIGHUP', this.#hangUp);
  }

  get ids(): string[] {
    return this.#cluster.layout.nodes.map(({ id }) => id);
  }

  /** Null for a node that this program does not run. */
  stateOf(id: string): 'running' | 'paused' | 'killed' | null {
    if (!this.ids.includes(id)) return null;
    const pid = this.pidOf(id);
    return pid === null ? 'killed' : this.#paused.get(id) === pid ? 'paused' : 'running';
  }

  pidOf(id: string): number | null {
    return this.#cluster.node(id).pid;
  }

  async act(id: string, action: ProcessAction, user: string | null): Promise<void> {
    if (this.#closed) throw new Problem('unavailable', 'the cluster is stopping');
    const server = this.#cluster.node(id);
    if (!server.running && (action === 'pause' || action === 'resume'))
      throw new Problem('refused', `${id} does not run; start it first`);
    if (action === 'kill') await server.kill();
    else if (action === 'start') await server.start().catch(explainStart);
    else {
      server.signal(action === 'pause' ? 'SIGSTOP' : 'SIGCONT');
      this.#paused.set(id, action === 'pause' ? server.pid : null);
    }
    this.#log(`console: ${action} ${id}${user === null ? '' : `, by ${user}`}`);
  }

  close(): void {
    this.#closed = true;
    this.#resumeAll();
    process.off('exit', this.#resumeAll).off('SIGHUP', this.#hangUp);
  }
}

function explainStart(error: unknown): never {
  if (!(error instanceof ClusterError)) throw error;
  throw new Problem('refused', `${error.message.split('\n')[0] ?? ''} See its log.`);
}
