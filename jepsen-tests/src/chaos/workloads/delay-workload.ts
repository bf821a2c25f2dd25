import type { Producer } from '../clients/client-library.ts';
import { ClientLoops } from './client-loops.ts';
import { RecordedConsumers } from './recorded-consumers.ts';
import { settle } from './recorded-send.ts';
import { openTopic, type Workload, type WorkloadPorts } from './workload.ts';

const TOPIC = 'ChaosDelays';
const GROUP = 'chaos_delays';
const QUEUES_PER_GROUP = 1;
const SENDERS = 4;
const SEND_PAUSE_MS = 150;
const DELAY_MS_MIN = 500;
const DELAY_MS_MAX = 12_000;

/** Messages that are to be delivered later, most of them after a fault that begins in the meantime. */
export class DelayWorkload implements Workload {
  readonly topics: readonly string[] = [TOPIC];
  readonly consumers: Workload['consumers'] = [{ group: GROUP, topic: TOPIC }];
  readonly #ports: WorkloadPorts;
  readonly #loops: ClientLoops;
  readonly #members: RecordedConsumers;
  readonly #producer: Producer;
  #ids = 0;
  #acknowledged = 0;

  constructor(ports: WorkloadPorts) {
    this.#ports = ports;
    this.#loops = new ClientLoops(ports);
    this.#producer = ports.clients.producer(`${TOPIC}-producers`);
    const { recorder, clients } = ports;
    this.#members = new RecordedConsumers({ recorder, clients, group: GROUP, topic: TOPIC, members: 1 });
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  async start(): Promise<void> {
    await openTopic(this.#ports, TOPIC, QUEUES_PER_GROUP);
    const producer = this.#producer;
    await this.#members.start();
    for (let i = 0; i < SENDERS; i++) this.#loops.add(SEND_PAUSE_MS, () => this.#send(producer));
  }

  async stopSending(): Promise<void> {
    await this.#loops.stop();
  }

  async finish(): Promise<void> {
    await this.#members.finish();
    await this.#producer.shutdown();
  }

  async #send(producer: Producer): Promise<void> {
    const id = `delay-${++this.#ids}`;
    if (!(await recordDelayedSend(this.#ports, producer, TOPIC, id))) return;
    this.#acknowledged += 1;
    this.#members.expect(id);
  }
}

/** Sends a message with a random delay. Returns whether it was acknowledged. */
export function recordDelayedSend(
  { random, recorder }: WorkloadPorts,
  producer: Producer,
  topic: string,
  id: string,
): Promise<boolean> {
  const delayTimeMs = random.between(DELAY_MS_MIN, DELAY_MS_MAX);
  const due = Date.now() + delayTimeMs;
  return settle(recorder.invoke('send-delayed', { topic, id, due }), async () => {
    await producer.send({ topic, body: id, delayTimeMs });
    return { value: null };
  });
}
