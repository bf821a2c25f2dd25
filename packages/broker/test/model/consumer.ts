import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  decodeJourney,
  encodeHeartbeat,
  encodeSendHeaderV2,
  GROUP_STARTED_AT,
  readRecords,
  RequestCode,
  tagSubscription,
  type MessageRecord,
} from '@ledgermq/protocol';
import { pullFields, sendHeader } from '../server-fixture.ts';
import type { Operator } from './operator.ts';
import type { Producer } from './producer.ts';
import { expect, Violation, type ReferenceModel } from './reference-model.ts';
import { TAGS, TOPICS, type Mishap } from './steps.ts';
import {
  NO_MISHAP,
  textOf,
  type Request,
  type Session,
  type UnreliableCluster,
} from './unreliable-cluster.ts';

export interface ConsumerPorts {
  readonly cluster: UnreliableCluster;
  readonly model: ReferenceModel;
  readonly operator: Operator;
  readonly producer: Producer;
}

/** How a consumer treats the messages of one step. */
export interface Handling {
  /** How many it sends back. */
  fails: number;
  /** -1 for dead letters; 0 if the consumer sends them to its retry topic itself. */
  readonly level: number;
  readonly mishap: Mishap;
}

const RECONSUME_TIMES_MAX = 2;
const PULLS_MAX = 200;

/**
 * The only member of a consumer group. Like RocketMQ's clients it keeps its position in each queue in memory, and learns of
 * no deletion. The group `go` subscribes by tags and hashes their bytes, and commits with its pulls, as the Go client does.
 */
export class Consumer {
  readonly #group: string;
  readonly #ports: ConsumerPorts;
  readonly #session: Session = { breaks: 0, client: null, unread: [], heartbeat: () => this.#heartbeat() };
  /** By topic and queue. */
  readonly #positions = new Map<string, { offset: number; incarnation: number; groupIncarnation: number }>();
  /** Where an administrator has last moved the group, by topic. */
  readonly #resets = new Map<string, number>();
  /** The id of the last message that it has received in queue 0, by topic. */
  readonly #lastIds = new Map<string, string>();
  #subVersion = 100;

  constructor(group: string, ports: ConsumerPorts) {
    this.#group = group;
    this.#ports = ports;
  }

  /** Reads all queues to their ends, and commits. */
  async consume(handling: Handling): Promise<void> {
    const { cluster, operator } = this.#ports;
    const retryTopic = `%RETRY%${this.#group}`;
    // The next regular heartbeat creates a deleted group again.
    if ((await operator.queuesOf(retryTopic)) === 0) await cluster.ask(this.#session, this.#heartbeat());
    for (const topic of [...TOPICS, retryTopic]) {
      const queues = await this.#assign(topic);
      for (let queueId = 0; queueId < queues; queueId += 1) {
        await this.#read(topic, queueId, handling, this.#group === 'go');
        await this.#commit(topic, queueId, this.#positionIn(topic, queueId), NO_MISHAP);
      }
      await this.#checkJumps(topic);
    }
  }

  async restart(outage: boolean): Promise<void> {
    const { cluster } = this.#ports;
    cluster.close(this.#session);
    this.#positions.clear();
    if (!outage) return;
    const answer = await cluster.askInOutage(this.#session, this.#query('T', 0));
    if (answer !== null && answer.code !== 0 && answer.code !== 22)
      throw new Violation('an offset query fails, which clients take for "no offset"', textOf(answer));
  }

  /** The subscription gets a new version, of which the broker learns with the next heartbeat. */
  async resubscribe(): Promise<void> {
    await this.#ports.cluster.connect(this.#session);
    this.#subVersion += 1;
  }

  /** The application seeks to the start of a queue, and commits that before it pulls again. */
  async rewind(topic: string, mishap: Mishap): Promise<void> {
    const offset = await this.#startOf(topic);
    // Until the member has gone past a reset, its smaller offsets cannot be told from those of its cache.
    if (offset === null || this.#resets.get(topic) === this.#positionIn(topic, 0)) return;
    await this.#commit(topic, 0, offset, mishap);
    this.#ports.model.moved(this.#group, topic, 0, offset);
    this.#moveTo(topic, 0, offset);
    await this.#expectOffset(topic, offset, 'a commit of the only member is ignored');
  }

  /** An administrator skips to the end while the member has messages in its cache, and then commits some of them. */
  async skip(topic: string, mishap: Mishap): Promise<void> {
    const { cluster, model, operator } = this.#ports;
    if ((await this.#startOf(topic)) === null) return;
    const cachedFrom = this.#positionIn(topic, 0);
    await this.#commit(topic, 0, cachedFrom, NO_MISHAP);
    await this.#read(topic, 0, { fails: 0, level: 1, mishap: NO_MISHAP }, false);
    const end = this.#positionIn(topic, 0);
    const fields = {
      topic,
      group: this.#group,
      timestamp: '-1',
      isForce: 'true',
      queueId: '0',
      offset: String(end),
    };
    const before = await cluster.ask(this.#session, this.#query(topic, 0));
    await operator.change({ code: 222, fields }, mishap);
    model.wasReset(this.#group, topic, Number(before.answer.extFields['offset']), end);
    const { term } = cluster;
    model.moved(this.#group, topic, 0, end);
    this.#resets.set(topic, end);
    await cluster.ask(this.#session, this.#pull(topic, 0, end));
    if (cachedFrom < end) await this.#commit(topic, 0, Math.min(cachedFrom + 1, end - 1), NO_MISHAP);
    // A master that has just restarted does not know that an offset was reset.
    if (cluster.term === term) await this.#expectOffset(topic, end, 'a reset is undone');
  }

  async #checkJumps(topic: string): Promise<void> {
    const { cluster, model } = this.#ports;
    const msgId = this.#lastIds.get(topic);
    if (msgId === undefined || topic.startsWith('%RETRY%')) return;
    const fields = { topic, msgId, consumerGroup: this.#group };
    const { answer } = await cluster.ask(this.#session, { code: RequestCode.LEDGERMQ_GET_JOURNEY, fields });
    expect(answer.code === 0, 'a message cannot be explained', textOf(answer));
    const reading = decodeJourney(answer.body).copies.find(({ id }) => id === msgId)?.reading ?? null;
    if (reading !== null) model.jumpsAre(this.#group, topic, reading.jumps);
  }

  /** The first offset of queue 0; null unless the member has a valid position there. */
  async #startOf(topic: string): Promise<number | null> {
    const { model, operator } = this.#ports;
    const position = this.#positions.get(`${topic}/0`);
    if (position?.incarnation !== model.incarnationOf(topic)) return null;
    if (position.groupIncarnation !== this.#incarnation) return null;
    if ((await operator.queuesOf(`%RETRY%${this.#group}`)) === 0) return null;
    const offset = await this.#minOffset(topic, 0);
    return offset <= this.#positionIn(topic, 0) ? offset : null;
  }

  /** Finds a position in each queue of the topic, and returns their number. */
  async #assign(topic: string): Promise<number> {
    const { model, operator } = this.#ports;
    const queues = await operator.queuesOf(topic);
    const retries = topic.startsWith('%RETRY%');
    const owed = new Map<number, number>();
    for (let queueId = 0; queueId < queues; queueId += 1) {
      const known = this.#positions.get(`${topic}/${queueId}`);
      if (known === undefined) this.#moveTo(topic, queueId, await this.#findOffset(topic, queueId));
      // The broker can recognise a position in a deleted topic only while the group exists.
      const replaced = known !== undefined && known.incarnation !== model.incarnationOf(topic);
      const stale = replaced && known.groupIncarnation === this.#incarnation;
      // That also holds for a queue that the new topic gets later.
      if (replaced && !stale && !retries) model.moved(this.#group, topic, queueId, known.offset);
      owed.set(queueId, retries || stale ? 0 : this.#positionIn(topic, queueId));
    }
    if (queues > 0) model.subscribed(this.#group, topic, owed);
    return queues;
  }

  /** As `@ledgermq/client` does with CONSUME_FROM_LAST_OFFSET. */
  async #findOffset(topic: string, queueId: number): Promise<number> {
    const { cluster } = this.#ports;
    const { answer } = await cluster.ask(this.#session, this.#query(topic, queueId));
    if (answer.code === 0 || topic.startsWith('%RETRY%')) return Number(answer.extFields['offset'] ?? 0);
    const queue = { topic, queueId: String(queueId) };
    const timestamp = answer.extFields[GROUP_STARTED_AT];
    const request =
      timestamp === undefined ? { code: 30, fields: queue } : { code: 29, fields: { ...queue, timestamp } };
    return Number((await cluster.ask(this.#session, request)).answer.extFields['offset']);
  }

  async #read(topic: string, queueId: number, handling: Handling, commits: boolean): Promise<void> {
    const { cluster, model } = this.#ports;
    for (let pulls = 0; pulls < PULLS_MAX; pulls += 1) {
      const { answer } = await cluster.ask(
        this.#session,
        this.#pull(topic, queueId, this.#positionIn(topic, queueId), commits),
      );
      expect([0, 19, 20, 21].includes(answer.code), 'a pull fails', textOf(answer));
      const { nextBeginOffset, minOffset, maxOffset } = answer.extFields;
      const records = answer.code === 0 ? [...readRecords(answer.body)] : [];
      for (const record of records) model.received(this.#group, record);
      for (const { storeHost, physicalOffset } of queueId === 0 ? records.slice(-1) : [])
        this.#lastIds.set(topic, createOffsetMsgId(storeHost.host, storeHost.port, physicalOffset));
      for (const record of records) if ((handling.fails -= 1) >= 0) await this.#sendBack(record, handling);
      this.#moveTo(topic, queueId, Number(nextBeginOffset));
      if (answer.code !== 19) continue;
      model.caughtUp(this.#group, topic, queueId, Number(minOffset), Number(maxOffset));
      return;
    }
    throw new Violation('a consumer never reaches the end of a queue', `${topic}/${queueId}`);
  }

  async #sendBack(record: MessageRecord, { level, mishap }: Handling): Promise<void> {
    const { cluster, model, producer } = this.#ports;
    const dead = level < 0 || record.reconsumeTimes >= RECONSUME_TIMES_MAX;
    const delivery = model.announce({
      content: producer.contentOf(record),
      topic: `${dead ? '%DLQ%' : '%RETRY%'}${this.#group}`,
      reconsumeTimes: record.reconsumeTimes + 1,
      notBefore: cluster.now + (dead ? 0 : 1_000),
      series: null,
      barred: null,
    });
    const fields = {
      group: this.#group,
      offset: String(record.physicalOffset),
      delayLevel: String(level),
      maxReconsumeTimes: String(RECONSUME_TIMES_MAX),
    };
    const first = level === 0 ? null : await cluster.ask(this.#session, { code: 36, fields }, mishap);
    delivery.copiesMax = first?.attempts ?? 0;
    if (first?.answer.code === 0) return;
    const what = `${delivery.content.id}: ${first === null ? '' : textOf(first.answer)}`;
    const deleted = record.queueOffset < (await this.#minOffset(record.topic, record.queueId));
    expect(first === null || deleted, 'a message cannot be sent back', what);
    const { answer, attempts } = await cluster.ask(this.#session, this.#resend(record, dead), mishap);
    expect(answer.code === 0, 'a consumer cannot send a message to its retry topic', textOf(answer));
    delivery.copiesMax += attempts;
  }

  /** What RocketMQ's clients send if request 36 fails. */
  #resend({ topic, flag, properties, reconsumeTimes, body }: MessageRecord, dead: boolean): Request {
    const replaced = /^(DELAY|TRAN_MSG|RECONSUME_TIME)\u0001/;
    const kept = properties
      .toString()
      .split('\u0002')
      .filter((pair) => pair !== '' && !replaced.test(pair));
    const origin = topic.startsWith('%RETRY%') ? [] : [`RETRY_TOPIC\u0001${topic}`];
    const added = [...origin, `RECONSUME_TIME\u0001${reconsumeTimes + 1}`, 'DELAY\u00011'];
    const header = sendHeader({
      producerGroup: 'CLIENT_INNER_PRODUCER',
      topic: `%RETRY%${this.#group}`,
      flag,
      properties: [...kept, ...added].map((pair) => `${pair}\u0002`).join(''),
      reconsumeTimes: reconsumeTimes + 1,
      maxReconsumeTimes: dead ? 0 : RECONSUME_TIMES_MAX,
    });
    return { code: 310, fields: encodeSendHeaderV2(header), body };
  }

  async #minOffset(topic: string, queueId: number): Promise<number> {
    const request = { code: 31, fields: { topic, queueId: String(queueId) } };
    return Number((await this.#ports.cluster.ask(this.#session, request)).answer.extFields['offset']);
  }

  async #commit(topic: string, queueId: number, offset: number, mishap: Mishap): Promise<void> {
    const fields = {
      consumerGroup: this.#group,
      topic,
      queueId: String(queueId),
      commitOffset: String(offset),
    };
    const { answer } = await this.#ports.cluster.ask(this.#session, { code: 15, fields }, mishap);
    expect(answer.code === 0, 'a commit is refused', textOf(answer));
  }

  async #expectOffset(topic: string, offset: number, rule: string): Promise<void> {
    const { answer } = await this.#ports.cluster.ask(this.#session, this.#query(topic, 0));
    const stored = answer.extFields['offset'];
    expect(Number(stored) === offset, rule, `${stored} instead of ${offset}`);
  }

  get #incarnation(): number {
    return this.#ports.model.incarnationOf(`%RETRY%${this.#group}`);
  }

  #positionIn(topic: string, queueId: number): number {
    return this.#positions.get(`${topic}/${queueId}`)?.offset ?? 0;
  }

  #moveTo(topic: string, queueId: number, offset: number): void {
    this.#positions.set(`${topic}/${queueId}`, {
      offset,
      incarnation: this.#ports.model.incarnationOf(topic),
      groupIncarnation: this.#incarnation,
    });
  }

  #query(topic: string, queueId: number): Request {
    const fields = {
      consumerGroup: this.#group,
      topic,
      queueId: String(queueId),
      setZeroIfNotFound: 'false',
    };
    return { code: 14, fields };
  }

  #pull(topic: string, queueId: number, offset: number, commits = false): Request {
    const commit = commits && offset > 0 && { sysFlag: '1', commitOffset: String(offset) };
    const place = { topic, queueId: String(queueId), queueOffset: String(offset), ...commit };
    return {
      code: 11,
      fields: pullFields({ ...place, consumerGroup: this.#group, subVersion: String(this.#subVersion) }),
    };
  }

  #heartbeat(): Request {
    const all = (topic: string) => tagSubscription(topic, '*', this.#subVersion);
    const byTags = (topic: string) => ({
      ...tagSubscription(topic, TAGS.join(' || '), this.#subVersion),
      codeSet: TAGS.map((tag) =>
        Buffer.from(tag).reduce((hash, byte) => (Math.imul(hash, 31) + byte) | 0, 0),
      ),
    });
    const consumer = {
      groupName: this.#group,
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      subscriptionDataSet: [...TOPICS.map(this.#group === 'go' ? byTags : all), all(`%RETRY%${this.#group}`)],
      unitMode: false,
    } as const;
    const groups = { producerDataSet: [], consumerDataSet: [consumer] };
    const body = encodeHeartbeat({
      clientID: this.#group,
      ...groups,
      heartbeatFingerprint: 0,
      withoutSub: false,
    });
    return { code: 34, body };
  }
}
