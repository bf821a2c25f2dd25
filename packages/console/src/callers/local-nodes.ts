import { ledgermq } from '@ledgermq/client/internal';
import { ClusterError, type LocalCluster } from '@ledgermq/cluster';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Problem } from '../errors.ts';

export type ProcessAction = 'kill' | 'start' | 'pause' | 'resume';

/** Such a name is that of no other file or directory of the cluster. */
const NEW_NAME = /^n[1-9]\d?$/;
const NODES_MAX = 9;

/** The node processes of `ledgermq up`. Each action may be repeated. */
export class LocalNodes {
  readonly #cluster: LocalCluster;
  readonly #log: (line: string) => void;
  /** Process ids, because a node that was restarted is not paused. */
  readonly #paused: Map<string, number | null> = new Map();
  /** Nodes that this console has started with `join`. */
  readonly #added: Set<string> = new Set();
  #adding = false;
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
    return [...this.#cluster.layout.nodes.map(({ id }) => id), ...this.#added];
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

  /** Throws unless a further node can be started under this name. */
  requireNew(id: string): void {
    if (!NEW_NAME.test(id))
      throw new Problem('not-found', `\`ledgermq up\` runs no node ${id}; a new one needs a name such as n4`);
    if (this.#adding) throw new Problem('refused', 'another node is being started');
    if (this.ids.length >= NODES_MAX)
      throw new Problem('refused', `${NODES_MAX} nodes have been started already`);
    if (existsSync(this.#fileOf(id)))
      throw new Problem(
        'refused',
        `${id} was started before; use another name, or \`${this.#commandOf(id)}\``,
      );
  }

  /** @param isNew whether this console is about to start it */
  warningsAbout(id: string, isNew: boolean = false): string[] {
    if (this.#cluster.layout.nodes.some((node) => node.id === id)) return [];
    const command = isNew || existsSync(this.#fileOf(id)) ? `: \`${this.#commandOf(id)}\`` : '';
    return [
      `the next \`ledgermq up\` does not start ${id}; its replicas then count as down until you do${command}`,
    ];
  }

  async act(id: string, action: ProcessAction, user: string | null): Promise<void> {
    if (this.#closed) throw new Problem('unavailable', 'the cluster is stopping');
    if (this.stateOf(id) === null) await this.#add(id);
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

  async #add(id: string): Promise<void> {
    this.requireNew(id);
    this.#adding = true;
    try {
      await this.#cluster.addNode(id).catch(explainStart);
      this.#added.add(id);
    } finally {
      this.#adding = false;
    }
  }

  #fileOf(id: string): string {
    return join(dirname(this.#cluster.layout.nodes[0]?.dataDir ?? ''), 'config', `${id}.json`);
  }

  #commandOf(id: string): string {
    return ledgermq('broker', '--config', this.#fileOf(id));
  }
}

function explainStart(error: unknown): never {
  if (!(error instanceof ClusterError)) throw error;
  throw new Problem('refused', `${error.message.split('\n')[0] ?? ''} See its log.`);
}
