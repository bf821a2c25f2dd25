import { MQError } from '@ledgermq/client';
import { Administration, Cluster, receiveFrom, settleAt, type LeasedTopic } from '@ledgermq/client/internal';
import {
  encodeSendHeaderV2,
  plainTopic,
  RequestCode,
  TopicPerm,
  type ReceivedMessage,
  type Settlement,
} from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import { settle } from './recorded-send.ts';
import type { WorkloadPorts } from './workload.ts';

/** What the history of a run with deletions must contain. */
export const DELETION_FUNCTIONS: readonly string[] = ['fill', 'take', 'ack-deleted', 'drop'];

const MESSAGES = 4;
const WANTED = { count: 32, maxBytes: 1 << 20, leaseMs: 500, tags: '*', start: 'first' } as const;
const PAUSE_MS = 100;
/** A message counts as lost after this many answered takes without it. */
const TAKES_MAX = 100;
/** For each step that is repeated until it succeeds. */
const PATIENCE_MS = 60_000;

/**
 * A topic and a group in one broker group, which are filled, leased from, deleted with messages in flight, and created again under the
 * same names. `checkDeletions` in the checker says what this client must keep to.
 */
export class DeletedTopic {
  readonly #recorder: WorkloadPorts['recorder'];
  readonly #brokerName: string;
  readonly #admin: Administration;
  #names = 1;
  #rounds = 0;
  #ids = 0;
  /** With the handles that were valid at the last deletion. */
  #oldAcknowledgements: readonly Settlement[] = [];
  /** A deletion had an unknown outcome, so it may still arrive. */
  #isDoubtful = false;

  constructor({ cluster, recorder }: WorkloadPorts, brokerName: string) {
    this.#recorder = recorder;
    this.#brokerName = brokerName;
    this.#admin = new Administration(new Cluster(cluster.namesrvAddr.split(';')));
  }

  /** One incarnation. Losses in a doubtful topic prove nothing, so it gets only one more. */
  async round(): Promise<void> {
    const isLast = this.#isDoubtful;
    this.#rounds += 1;
    try {
      await this.#create();
      const sent = await this.#fill();
      await this.#takeAll(sent);
      await this.#acknowledgeDeleted();
      const acknowledgements = (await this.#takeAll(sent)).map(acknowledgementOf);
      // Moves the offset of the group, which must not outlive the topic either.
      await persist(() => settleAt(this.#admin.cluster, this.#place, acknowledgements.slice(0, 1)));
      await this.#delete();
      this.#oldAcknowledgements = acknowledgements;
      if (!isLast) return;
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
    }
    this.#names += 1;
    this.#oldAcknowledgements = [];
    this.#isDoubtful = false;
  }

  close(): void {
    this.#admin.cluster.close();
  }

  get #place(): LeasedTopic {
    const name = `${this.#brokerName}_${this.#names}`;
    return { brokerName: this.#brokerName, topic: `ChaosDeleted_${name}`, group: `chaos_deleted_${name}` };
  }

  async #create(): Promise<void> {
    const { brokerName, topic, group } = this.#place;
    const config = plainTopic(topic, 1, TopicPerm.read | TopicPerm.write);
    await persist(() => this.#admin.topics.put([{ brokerName, config }]));
    await persist(() => this.#admin.groups.put(group, { retryMaxTimes: 1_000_000 }, [brokerName]));
  }

  /** Returns the acknowledged ids. A producer would repeat a send, and the first attempt could arrive in a later incarnation. */
  async #fill(): Promise<string[]> {
    const { brokerName, topic, group } = this.#place;
    const header = encodeSendHeaderV2({
      ...{ producerGroup: group, topic, brokerName, queueId: 0, bornTimestamp: Date.now() },
      ...{ defaultTopic: 'TBW102', defaultTopicQueueNums: 1, sysFlag: 0, flag: 0, properties: '' },
      ...{ reconsumeTimes: 0, maxReconsumeTimes: null, unitMode: false, batch: false },
    });
    const send = async (): Promise<string> => {
      const id = `deleted-${++this.#ids}`;
      const options = { body: Buffer.from(id) };
      const call = (): Promise<unknown> =>
        this.#admin.cluster.call(brokerName, RequestCode.SEND_MESSAGE_V2, header, options);
      await this.#record('fill', { id }, call, () => null);
      return id;
    };
    const sent: string[] = [];
    while (sent.length < MESSAGES) sent.push(await persist(send));
    return sent;
  }

  /** Returns the last delivery of each message. */
  async #takeAll(ids: readonly string[]): Promise<ReceivedMessage[]> {
    const taken = new Map<string, ReceivedMessage>();
    const take = (): Promise<ReceivedMessage[]> =>
      this.#record(
        'take',
        {},
        () => receiveFrom(this.#admin.cluster, this.#place, WANTED),
        (messages) => messages.map((message) => [message.queueOffset, idOf(message)]),
      );
    for (let takes = 0; takes < TAKES_MAX; takes++) {
      for (const message of await persist(take)) taken.set(idOf(message), message);
      if (ids.every((id) => taken.has(id))) break;
      await delay(PAUSE_MS);
    }
    return [...taken.values()];
  }

  async #acknowledgeDeleted(): Promise<void> {
    const old = this.#oldAcknowledgements;
    if (old.length === 0) return;
    await persist(() =>
      this.#record(
        'ack-deleted',
        {},
        () => settleAt(this.#admin.cluster, this.#place, old),
        (results) => old.map(({ queueOffset }, at) => [queueOffset, results[at]]),
      ),
    );
  }

  /** Every other time the group stays, so that the deletion of the topic alone must end its leases. */
  async #delete(): Promise<void> {
    const { brokerName, topic, group } = this.#place;
    if (this.#rounds % 2 === 0) await persist(() => this.#admin.groups.delete(group, [brokerName]));
    const drop = (): Promise<void> =>
      this.#admin.topics.delete(topic, [brokerName]).catch((error: unknown) => {
        this.#isDoubtful ||= error instanceof MQError && error.outcome === 'unknown';
        throw error;
      });
    await persist(() => this.#record('drop', {}, drop, () => null));
  }

  /** Rejects as `run` does. */
  async #record<T>(
    f: string,
    input: object,
    run: () => Promise<T>,
    valueOf: (result: T) => unknown,
  ): Promise<T> {
    const open = this.#recorder.invoke(f, { topic: this.#place.topic, ...input });
    const result = run();
    await settle(open, async () => ({ value: valueOf(await result) }));
    return result;
  }
}

async function persist<T>(step: () => Promise<T>): Promise<T> {
  for (const deadline = performance.now() + PATIENCE_MS; ; await delay(PAUSE_MS)) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof MQError) || performance.now() > deadline) throw error;
    }
  }
}

function idOf({ record }: ReceivedMessage): string {
  return record.body.toString();
}

function acknowledgementOf({ queueId, queueOffset, lease }: ReceivedMessage): Settlement {
  return { action: 'acknowledge', queueId, queueOffset, lease };
}
