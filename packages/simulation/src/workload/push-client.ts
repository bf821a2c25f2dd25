import type { DefaultMQPushConsumer, MessageExt } from '@ledgermq/client';
import { sleep } from '@ledgermq/platform';
import type { ClientPorts } from './client-ports.ts';
import { ConsumerProgram } from './consumer-program.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import { idOfText } from './message-text.ts';
import { queueName } from './topology.ts';

const GROUP = 'push-consumers';
/** Probability that a listener rejects a message, which is then redelivered. */
const REFUSAL_CHANCE = 0.02;
const WORK_MS = 3;

/** A consumer that receives all messages, in any order. */
export class PushClient extends ConsumerProgram {
  readonly #ledger: DeliveryLedger;

  constructor(ports: ClientPorts, ledger: DeliveryLedger) {
    super(ports, GROUP);
    this.#ledger = ledger;
  }

  protected subscribe(consumer: DefaultMQPushConsumer, topic: string): void {
    consumer.subscribe(topic, (message) => this.#consume(message));
  }

  async #consume(message: MessageExt): Promise<'CONSUME_SUCCESS' | 'RECONSUME_LATER'> {
    const { random, clock, transactions, report, count } = this.ports;
    await sleep(clock, random.exponential(WORK_MS));
    const id = idOfText(message.body);
    if (id === null) report('content', `a push consumer got what nobody sent from ${message.brokerName}`);
    else transactions.seen([id]);
    if (message.reconsumeTimes > 0) {
      count('client: a refused message came again');
      return 'CONSUME_SUCCESS';
    }
    const { brokerName, topic, queueId, queueOffset } = message;
    this.#ledger.delivered(queueName({ brokerName, topic, queueId }), queueOffset);
    return random.chance(REFUSAL_CHANCE) ? 'RECONSUME_LATER' : 'CONSUME_SUCCESS';
  }
}
