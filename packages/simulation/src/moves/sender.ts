import { createProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { SimWorld } from '../world/sim-world.ts';
import { Terminal } from '../world/terminal.ts';

export const TASKS = 'tasks';
export const TAGS = ['mail', 'pdf', 'sms'] as const;
export type Tag = (typeof TAGS)[number];

/** An acknowledged message. Its body is its id. */
export interface Sent {
  readonly id: number;
  readonly tag: Tag;
  readonly key: string | null;
  readonly brokerName: string;
  /** When the send began. */
  readonly at: number;
  /** An operator has let it expire. */
  isGivenUp: boolean;
}

const PAUSE_MS = 700;
const KEYS = 6;

/** Sends one message after the other, some with a sharding key and some with a priority. A send that fails is a violation. */
export class Sender {
  /** By id. */
  readonly sent: Sent[] = [];
  /** The priority levels that it may use. */
  levels = 0;
  isClosed = false;
  isSending = false;

  start(world: SimWorld): void {
    const random = world.random('sender');
    new Terminal(world, 'sender').serve(async ({ options, client }) => {
      const patience = { sendMsgTimeout: 60_000, pollNameServerInterval: random.pick([3_000, 30_000]) };
      const producer = createProducer('sender', { ...options, ...patience }, client);
      for (; !this.isClosed; await sleep(client.clock, Math.ceil(random.exponential(PAUSE_MS)))) {
        const [id, tag, at] = [this.sent.length, random.pick(TAGS), world.now];
        const key = random.chance(0.5) ? `k${random.nextInt(KEYS)}` : null;
        this.isSending = true;
        const { messageQueue } = await producer.send({
          ...{ topic: TASKS, body: String(id), tags: tag },
          ...(key === null
            ? this.levels > 0 && { priority: random.nextInt(this.levels) }
            : { shardingKey: key }),
        });
        this.isSending = false;
        this.sent.push({ id, tag, key, at, brokerName: messageQueue.brokerName, isGivenUp: false });
      }
    });
  }
}
