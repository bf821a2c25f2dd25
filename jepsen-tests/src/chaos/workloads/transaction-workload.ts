import { ClientLoops } from './client-loops.ts';
import { RecordedConsumers } from './recorded-consumers.ts';
import { RecordedTransactions } from './recorded-transactions.ts';
import { openTopic, type Workload, type WorkloadPorts } from './workload.ts';

const TOPIC = 'ChaosTransactions';
const GROUP = 'chaos_transactions';
const QUEUES_PER_GROUP = 1;
const SENDERS = 4;
const SEND_PAUSE_MS = 150;

/** Messages of local transactions that commit, roll back, or are decided when the broker asks. */
export class TransactionWorkload implements Workload {
  readonly topics: readonly string[] = [TOPIC];
  readonly consumers: Workload['consumers'] = [{ group: GROUP, topic: TOPIC }];
  readonly #ports: WorkloadPorts;
  readonly #loops: ClientLoops;
  readonly #members: RecordedConsumers;
  readonly #producer: RecordedTransactions;
  #ids = 0;
  #acknowledged = 0;

  constructor(ports: WorkloadPorts) {
    this.#ports = ports;
    this.#loops = new ClientLoops(ports);
    const { recorder, clients } = ports;
    this.#members = new RecordedConsumers({ recorder, clients, group: GROUP, topic: TOPIC, members: 1 });
    this.#producer = new RecordedTransactions(ports, 'chaos_transaction_producers');
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  async start(): Promise<void> {
    await openTopic(this.#ports, TOPIC, QUEUES_PER_GROUP);
    await this.#members.start();
    for (let i = 0; i < SENDERS; i++) this.#loops.add(SEND_PAUSE_MS, () => this.#send());
  }

  async stopSending(): Promise<void> {
    await this.#loops.stop();
  }

  /** The producer answers until the consumers have everything. */
  async finish(): Promise<void> {
    await this.#members.finish();
    await this.#producer.shutdown();
  }

  async #send(): Promise<void> {
    const id = `transaction-${++this.#ids}`;
    const decision = await this.#producer.send(TOPIC, id);
    if (decision !== null) this.#acknowledged += 1;
    if (decision === 'commit') this.#members.expect(id);
  }
}
