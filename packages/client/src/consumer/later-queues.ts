import type { Clock } from '@ledgermq/platform';
import type { MessageQueue } from '@ledgermq/protocol';
import { queueKey } from '../network/message-queue.ts';
import type { TopicRoute } from '../network/route-cache.ts';

/** The clocks of a broker group's replicas may differ by this much without a message being skipped. */
const MARGIN_MS = 60_000;

interface FirstRoute {
  /** In ms since 1970. */
  readonly at: number;
  readonly monotonicAt: number;
  readonly queues: ReadonlySet<string>;
  readonly down: ReadonlySet<string>;
}

/** Tells a broadcasting member where to begin in a queue that appears while it runs. No broker knows when such a member started. */
export class LaterQueues {
  readonly #first = new Map<string, FirstRoute>();
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>;

  constructor(clock: Pick<Clock, 'now' | 'monotonic'>) {
    this.#clock = clock;
  }

  /** Only the first route of a topic counts. @param down the broker groups that it lacks because they are down */
  note(
    { topic, subscribeQueues }: Pick<TopicRoute, 'topic' | 'subscribeQueues'>,
    down: Iterable<string> = [],
  ): void {
    if (this.#first.has(topic)) return;
    this.#first.set(topic, {
      at: this.#clock.now(),
      monotonicAt: this.#clock.monotonic(),
      queues: new Set(subscribeQueues.map(queueKey)),
      down: new Set(down),
    });
  }

  /**
   * Null for a queue of the first route, and the time of that route for a queue that was down then. Any other queue is either new, or was
   * unknown to a name server that had just started. It is read from `agoMs` before now, which covers a new queue from its start.
   */
  startOf(queue: MessageQueue): { readonly agoMs: number } | number | null {
    const { topic, brokerName } = queue;
    const first = this.#first.get(topic);
    if (first === undefined || first.queues.has(queueKey(queue))) return null;
    if (first.down.has(brokerName)) return first.at;
    // The monotonic clock stands still while a machine sleeps, and the other one may be set back.
    const passedMs = Math.max(this.#clock.monotonic() - first.monotonicAt, this.#clock.now() - first.at);
    return { agoMs: passedMs + MARGIN_MS };
  }
}
