import type { HistoryRecorder } from '@ledgermq/checker';
import { MQError, type LocalTransactionState, type MessageInit } from '@ledgermq/client';
import { createProducer, createTransactionProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { WALL_START_MS } from '../machines/machine-clock.ts';
import { idOfText, messageText } from '../workload/message-text.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Session } from '../world/terminal.ts';
import type { Chronicle } from './chronicle.ts';
import { EVENTS, KEYED, RARE } from './names.ts';

/** Clients learn new routes well within the grace time of the tasks. */
export const INTERVALS = { pollNameServerInterval: 3_000, heartbeatBrokerInterval: 10_000 } as const;
const KEYS = 4;
const BODY_BYTES = 48;
/** Longer than any outage, so every send must succeed. */
const DEADLINE_MS = 120_000;
/** How far the clocks of two machines differ. */
const SKEW_MS = 100;

/** An application that sends keyed, plain, delayed and transactional messages. The first word of an id is its kind. */
export class Senders {
  isPaused = false;
  /** Sends without a result yet. */
  open = 0;
  /** By id. */
  readonly sentAt: Map<string, number> = new Map();
  /** Kinds of message to send next. */
  readonly wishes: string[] = [];
  readonly #world: SimWorld;
  readonly #history: HistoryRecorder;
  readonly #chronicle: Chronicle;

  constructor(world: SimWorld, history: HistoryRecorder, chronicle: Chronicle) {
    this.#world = world;
    this.#history = history;
    this.#chronicle = chronicle;
  }

  /** Never resolves. */
  run(session: Session): Promise<unknown> {
    const { random } = session.life;
    const options = { ...session.options, ...INTERVALS, retryDeadline: DEADLINE_MS };
    const producer = createProducer('shop', options, session.client);
    const send = (topic: string, kind: string, key?: string): Promise<void> => {
      const id = this.#newId(kind);
      const claims = key === undefined ? null : { key, seq: this.sentAt.size };
      return this.#record('send', [null, id, null, claims], async () => {
        const { messageQueue: place, queueOffset } = await producer.send({
          ...messageOf(topic, id),
          shardingKey: key,
        });
        return [this.#chronicle.queueName(place.brokerName, topic, place.queueId), id, queueOffset];
      });
    };
    const delay = (): Promise<void> => {
      const id = this.#newId('delayed');
      const delayMs = random.pick([1_000, 5_000, 20_000]);
      const value = {
        topic: EVENTS,
        id,
        due: WALL_START_MS + Math.floor(this.#world.now) + delayMs - SKEW_MS,
      };
      return this.#record('send-delayed', value, () =>
        producer.send({ ...messageOf(EVENTS, id), delayTimeMs: delayMs }).then(() => value),
      );
    };
    const kinds = { plain: 5, flaky: 2, doomed: 3 };
    return Promise.all([
      ...Array.from({ length: KEYS }, (_, at) =>
        this.#repeat(session, 2_500, () => send(KEYED, random.chance(0.05) ? 'flaky' : 'plain', `key-${at}`)),
      ),
      this.#repeat(session, 1_200, () => send(EVENTS, this.wishes.shift() ?? random.weighted(kinds))),
      this.#repeat(session, 6_000, () => send(RARE, 'plain')),
      this.#repeat(session, 4_000, delay),
      this.#transact(session),
    ]);
  }

  #transact(session: Session): Promise<never> {
    const { random } = session.life;
    const decide = ({ body }: Pick<MessageInit, 'body'>): LocalTransactionState => {
      const id = idOfText(Buffer.from(body)) ?? '';
      if (random.chance(0.4)) return 'UNKNOW';
      this.#history.mark('database', 'check-transaction', { id, answer: kindOf(id) });
      return kindOf(id) === 'commit' ? 'COMMIT_MESSAGE' : 'ROLLBACK_MESSAGE';
    };
    const producer = createTransactionProducer(
      'bank',
      { executeLocalTransaction: decide, checkLocalTransaction: decide },
      { ...session.options, ...INTERVALS, retryDeadline: DEADLINE_MS },
      session.client,
    );
    return this.#repeat(session, 4_000, () => {
      const id = this.#newId(random.chance(0.7) ? 'commit' : 'rollback');
      const value = { topic: EVENTS, id, plan: 'unknown', settle: kindOf(id) };
      return this.#record('transaction', value, () =>
        producer.sendMessageInTransaction(messageOf(EVENTS, id)).then(() => value),
      );
    });
  }

  async #repeat(
    { life: { clock, random } }: Session,
    meanMs: number,
    send: () => Promise<void>,
  ): Promise<never> {
    for (;;) {
      await sleep(clock, random.exponential(meanMs));
      if (!this.isPaused) await send();
    }
  }

  #newId(kind: string): string {
    const id = `${kind}-${this.sentAt.size + 1}`;
    this.sentAt.set(id, this.#world.now);
    return id;
  }

  async #record(f: string, value: unknown, send: () => Promise<unknown>): Promise<void> {
    const operation = this.#history.invoke(f, value);
    this.open += 1;
    try {
      operation.ok(await send());
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
      if (error.outcome === 'unknown') operation.info([error.code]);
      else operation.fail([error.code]);
      this.#world.report('send-failed', `${JSON.stringify(value)}: ${error.message}`);
    }
    this.open -= 1;
  }
}

export function kindOf(id: string): string {
  return id.slice(0, id.indexOf('-'));
}

function messageOf(topic: string, id: string): MessageInit {
  return { topic, body: messageText(id, BODY_BYTES) };
}
