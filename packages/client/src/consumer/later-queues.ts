import type { MessageQueue } from '@ledgermq/protocol';
import { queueKey } from '../network/message-queue.ts';
import type { TopicRoute } from '../network/route-cache.ts';

interface FirstRoute {
  /** In ms since 1970. */
  readonly at: number;
  readonly queues: ReadonlySet<string>;
  readonly down: ReadonlySet<string>;
}

/** Tells a broadcasting member where to begin in a queue that appears while it runs. No broker knows when such a member started. */
export class LaterQueues {
  readonly #first = new Map<string, FirstRoute>();

  /** Only the first route of a topic counts. @param down the broker groups that it lacks because they are down */
  note(
    { topic, subscribeQueues }: Pick<TopicRoute, 'topic' | 'subscribeQueues'>,
    at: number,
    down: Iterable<string> = [],
  ): void {
    if (this.#first.has(topic)) return;
    this.#first.set(topic, {
      at,
      queues: new Set(subscribeQueues.map(queueKey)),
      down: new Set(down),
    });
  }

  /** `first` for a new queue. The time of the first route for one that was down then. Null for a queue of that route. */
  startOf(queue: MessageQueue): 'first' | number | null {
    const { topic, brokerName } = queue;
    const first = this.#first.get(topic);
    if (first === undefined || first.queues.has(queueKey(queue))) return null;
    return first.down.has(brokerName) ? first.at : 'first';
  }
}
