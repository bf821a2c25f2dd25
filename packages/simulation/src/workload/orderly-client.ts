import type { OpenOperation } from '@ledgermq/checker';
import type {
  ConsumeContext,
  ConsumeOrderlyStatus,
  DefaultMQPushConsumer,
  MessageExt,
} from '@ledgermq/client';
import { sleep } from '@ledgermq/platform';
import type { ClientPorts } from './client-ports.ts';
import { ConsumerProgram } from './consumer-program.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import { queueName } from './topology.ts';

const GROUP = 'orderly-consumers';
/** The broker's locks live for `LOCK_LIFE_MS`, by a clock that may run at double speed. */
const RENEW_MS = 1_000;
const RELY_MS = 2_500;
const SUSPEND_MS = 250;
const BATCH_MAX = 4;
const WORK_MS = 3;
/** Some calls take so long that the queue is assigned to another member meanwhile. */
const SLOW_CHANCE = 0.05;
const SLOW_MS_MAX = 1_200;
/** Probability that a queue gets stuck for a while, so that it is still being retried when its member loses contact. */
const STUCK_CHANCE = 0.02;
const STUCK_RETRIES_MAX = 40;
const REFUSAL_CHANCE = 0.02;

/** A consumer that receives all messages of a queue in order. The history contains every call of its listener. */
export class OrderlyClient extends ConsumerProgram {
  readonly #ledger: DeliveryLedger;
  /** Calls that have not ended. */
  readonly #open: Set<OpenOperation> = new Set();
  /** Remaining number of failures, by queue. */
  readonly #stuck: Map<string, number> = new Map();
  /** How often each queue was revoked. A member that gets a queue back reads its offset again, so the history names it as a new owner. */
  readonly #losses: Map<string, number> = new Map();

  constructor(ports: ClientPorts, ledger: DeliveryLedger) {
    super(ports, GROUP, {
      orderly: true,
      consumeMessageBatchMaxSize: BATCH_MAX,
      suspendCurrentQueueTimeMillis: SUSPEND_MS,
      rebalanceLockInterval: RENEW_MS,
      rebalanceLockMaxLiveTime: RELY_MS,
    });
    this.#ledger = ledger;
    ports.onEnd(() => {
      for (const call of this.#open) call.fail(['the process ended']);
    });
  }

  protected subscribe(consumer: DefaultMQPushConsumer, topic: string): void {
    consumer
      .on('revoked', (queues) => {
        for (const name of queues.filter((queue) => queue.topic === topic).map(queueName))
          this.#losses.set(name, (this.#losses.get(name) ?? 0) + 1);
      })
      .subscribe(topic)
      .registerMessageListener((messages, context) => this.#consume(messages, context));
  }

  async #consume(
    messages: readonly MessageExt[],
    { messageQueue }: ConsumeContext,
  ): Promise<ConsumeOrderlyStatus> {
    const { id, life, history, clock, random, draining, count } = this.ports;
    const queue = queueName(messageQueue);
    const offsets = messages.map(({ queueOffset }) => queueOffset);
    const [first = 0] = offsets;
    const last = offsets.at(-1) ?? first;
    const client = `${id}-${life}.${this.#losses.get(queue) ?? 0}`;
    const call = history.invoke('consume', { group: GROUP, queue, client, first, last });
    this.#open.add(call);
    const slow = random.chance(SLOW_CHANCE) && !draining();
    await sleep(clock, slow ? random.nextInt(SLOW_MS_MAX) : random.exponential(WORK_MS));
    this.#open.delete(call);
    if (this.#fails(queue)) {
      count('client: an orderly listener suspended its queue');
      call.fail(['suspended']);
      return 'SUSPEND_CURRENT_QUEUE_A_MOMENT';
    }
    for (const offset of offsets) this.#ledger.delivered(queue, offset);
    call.ok(null);
    return 'SUCCESS';
  }

  #fails(queue: string): boolean {
    const { random, draining, isolated } = this.ports;
    const left = this.#stuck.get(queue) ?? 0;
    if (draining()) return false;
    // The listener depends on other machines too, so it fails while the client is isolated.
    if (isolated()) return true;
    if (left > 0) {
      this.#stuck.set(queue, left - 1);
      return true;
    }
    if (random.chance(STUCK_CHANCE)) this.#stuck.set(queue, random.nextInt(STUCK_RETRIES_MAX));
    return random.chance(REFUSAL_CHANCE);
  }
}
