import type { HistoryRecorder } from '@ledgermq/checker';
import type { MessageQueue } from '@ledgermq/client';
import { holdsWithin } from '@ledgermq/harness';
import { ensureTopic } from '@ledgermq/harness/cluster';
import type { ClientLibrary, Consumer, Producer } from '../clients/client-library.ts';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import { ClientLoops } from '../workloads/client-loops.ts';
import { recordSend } from '../workloads/recorded-send.ts';
import { Outage } from './outage.ts';

export const FAILOVER_TOPIC = 'Failover';
export const PRODUCERS_PER_GROUP = 8;
const SEND_PAUSE_MS = 10;
/** Time after the last send in which the consumer must have received everything. */
const DELIVERY_MS_MAX = 30_000;

/** Producers and a consumer that work all the time. */
export class FailoverClients {
  readonly #cluster: ChaosCluster;
  readonly #recorder: HistoryRecorder;
  readonly #library: ClientLibrary;
  readonly #producers: Producer[] = [];
  #consumer: Consumer | null = null;
  readonly #loops: ClientLoops;
  /** Messages on their way to the consumer. */
  readonly #invokedAt = new Map<string, number>();
  /** The in-flight messages that were acknowledged. */
  readonly #awaited = new Set<string>();
  #outage: Outage | null = null;
  #ids = 0;

  constructor(
    cluster: ChaosCluster,
    library: ClientLibrary,
    recorder: HistoryRecorder,
    onError: (error: unknown) => void,
  ) {
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#loops = new ClientLoops({ onError, pace: 1 });
    this.#library = library;
  }

  async start(): Promise<void> {
    const { namesrvAddr, layout } = this.#cluster;
    await ensureTopic(namesrvAddr, FAILOVER_TOPIC, layout.groups.length);
    const member = { name: 'failover', group: 'failover', topic: FAILOVER_TOPIC, orderly: false };
    this.#consumer = await this.#library.consumer(member, async ({ id, messageQueue }) => {
      const invokedAt = this.#invokedAt.get(id);
      this.#invokedAt.delete(id);
      this.#awaited.delete(id);
      if (invokedAt !== undefined)
        this.#outage?.noteDelivery(messageQueue.brokerName, invokedAt, performance.now());
      return true;
    });
    for (const { brokerName } of layout.groups) {
      const queue = { topic: FAILOVER_TOPIC, brokerName, queueId: 0 };
      for (let i = 0; i < PRODUCERS_PER_GROUP; i++) {
        const producer = this.#library.producer(`failover-${i}`);
        this.#producers.push(producer);
        this.#loops.add(SEND_PAUSE_MS, () => this.#send(producer, queue));
      }
    }
    // The start of a client must not count as part of the first outage.
    for (const { brokerName } of layout.groups) {
      const start = this.observe(brokerName);
      await holdsWithin(DELIVERY_MS_MAX, () => start.isOver);
    }
  }

  /** Returns the number of acknowledged messages that did not reach the consumer. */
  async stop(): Promise<number> {
    await this.#loops.stop();
    await holdsWithin(DELIVERY_MS_MAX, () => this.#awaited.size === 0);
    await Promise.all(this.#producers.map((producer) => producer.shutdown()));
    await this.#consumer?.shutdown();
    return this.#awaited.size;
  }

  /** Observes the group from now on, until the next call. */
  observe(group: string): Outage {
    const outage = new Outage(group);
    this.#outage = outage;
    return outage;
  }

  async #send(producer: Producer, queue: MessageQueue): Promise<void> {
    const id = `failover-${++this.#ids}`;
    const invokedAt = performance.now();
    this.#invokedAt.set(id, invokedAt);
    const succeeded = await recordSend(this.#recorder, producer, queue, id);
    if (succeeded && this.#invokedAt.has(id)) this.#awaited.add(id);
    if (succeeded) this.#outage?.noteAcknowledgement(queue.brokerName, invokedAt, performance.now());
  }
}
