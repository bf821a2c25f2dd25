import type { ServerProcess } from '@ledgermq/cluster';
import type { GroupAgenda, TestAnswer, TestOrder, TestSubscription, TimeSkip } from '@ledgermq/protocol';
import { delay, monotonic } from './real-time.ts';

const ANSWER_MS_MAX = 30_000;
/** How soon it is noticed that a node has ended or was suspended without answering. */
const CHECK_MS = 100;

/** Gives orders to the nodes of a test cluster, over their IPC channels. */
export class NodeOrders {
  /** See `TestState`. */
  skippedMs = 0;
  readonly deliveredTwice: Set<string> = new Set();
  /** Suspended nodes, which get no orders. */
  readonly paused: Set<string> = new Set();
  readonly #nodes: readonly ServerProcess[];
  /** By the id of the order. */
  readonly #waiting = new Map<number, (agendas: readonly GroupAgenda[]) => void>();
  #subscriptions: readonly TestSubscription[] = [];
  #lastId = 0;
  #stopped = false;

  constructor(nodes: readonly ServerProcess[]) {
    this.#nodes = nodes;
    for (const node of nodes) {
      node.onMessage((message) => {
        const answer = message as TestAnswer | { readonly type: 'ready' };
        if (answer.type === 'test-answer') this.#waiting.get(answer.id)?.(answer.agendas);
      });
    }
  }

  /** Tells all nodes the state, and resolves to the agendas of the masters. A master that cannot answer has none. */
  async give(skips: readonly TimeSkip[] = []): Promise<GroupAgenda[]> {
    if (this.#stopped) throw new Error('the test cluster has stopped');
    const agendas = (await Promise.all(this.#nodes.map((node) => this.#ask(node, skips)))).flat();
    this.#subscriptions = agendas.flatMap(({ subscriptions }) => subscriptions);
    return agendas;
  }

  stop(): void {
    this.#stopped = true;
  }

  async #ask(node: ServerProcess, skips: readonly TimeSkip[]): Promise<readonly GroupAgenda[]> {
    const { pid, name } = node;
    if (pid === null || this.paused.has(name)) return [];
    const id = (this.#lastId += 1);
    const state = { skippedMs: this.skippedMs, deliveredTwice: [...this.deliveredTwice] };
    const answered = new Promise<readonly GroupAgenda[]>((resolve) => {
      this.#waiting.set(id, resolve);
    });
    node.send({
      type: 'test-order',
      id,
      state,
      skips,
      subscriptions: this.#subscriptions,
    } satisfies TestOrder);
    const deadline = monotonic() + ANSWER_MS_MAX;
    try {
      while (node.pid === pid && !this.paused.has(name)) {
        const agendas = await Promise.race([answered, delay(CHECK_MS)]);
        if (agendas !== undefined) return agendas;
        if (monotonic() > deadline) throw new Error(`${name} has not answered for ${ANSWER_MS_MAX / 1000} s`);
      }
      return [];
    } finally {
      this.#waiting.delete(id);
    }
  }
}
