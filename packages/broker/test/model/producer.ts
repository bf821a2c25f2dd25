import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  decodeCheckTransactionHeader,
  encodeBatch,
  encodeEndTransactionHeader,
  encodeHeartbeat,
  encodeSendHeaderV2,
  readRecord,
  type MessageRecord,
  type RemotingCommand,
  type StepOutput,
} from '@ledgermq/protocol';
import { sendHeader } from '../server-fixture.ts';
import type { Operator } from './operator.ts';
import { expect, idOf, type Content, type Delivery, type ReferenceModel } from './reference-model.ts';
import type { Delay, Draft, Mishap } from './steps.ts';
import type { Exchange } from './topic-features.ts';
import {
  NO_MISHAP,
  textOf,
  TRANSACTION_TIMEOUT_MS,
  type Outcome,
  type Request,
  type Session,
  type UnreliableCluster,
} from './unreliable-cluster.ts';

type Properties = Readonly<Record<string, string>>;

interface Transaction {
  readonly delivery: Delivery;
  readonly draft: Draft;
  readonly immunitySec: number | null;
  readonly begunAt: number;
  /** Changes of master and broken connections before it began. */
  readonly breaks: number;
  readonly place: { readonly tranStateTableOffset: number; readonly commitLogOffset: number };
  /** Null while the application has not decided. */
  commit: boolean | null;
  checks: number;
}

/** A message that a handler emits. */
export interface Emission {
  readonly output: StepOutput;
  readonly mayBeRefused: boolean;
  readonly mustBeRefused: boolean;
  /** Its step has acknowledged the input. */
  stored(exchange: Exchange): void;
}

const GROUP = 'shop';
const LEVEL_MS = { 1: 1_000, 2: 5_000 };
/** The lowest value of `transactionCheckMax` in a story. */
const CHECKS_MIN = 3;
/** Larger properties may be refused, because the broker needs room for its own. */
const NOTE_BYTES_ALWAYS_ACCEPTED = 30_500;
/** The sharding keys of consecutive messages. A topic with priorities refuses them beside a priority. */
const KEYS = ['hot', 'hot', null, 'hot', 'other'];
const KEYS_WITH_PRIORITIES = [...Array.from({ length: 12 }, () => null), 'hot'];
const FORWARDED: Properties = {
  TIMER_OUT_MS: '1600000001000',
  TIMER_ENQUEUE_MS: '1600000000000',
  TIMER_DEQUEUE_MS: '1600000001001',
  REAL_TOPIC: 'elsewhere',
  REAL_QID: '7',
  TRANSACTION_CHECK_TIMES: '99',
};

/** An application that sends messages, recalls them, and runs transactions. */
export class Producer {
  readonly #cluster: UnreliableCluster;
  readonly #model: ReferenceModel;
  readonly #operator: Operator;
  readonly #session: Session = { breaks: 0, client: null, unread: [], heartbeat };
  readonly #contents = new Map<string, Content>();
  /** The newest first. */
  readonly #handles: { readonly delivery: Delivery; readonly handle: string; readonly id: string }[] = [];
  readonly #transactions: Transaction[] = [];

  constructor(cluster: UnreliableCluster, model: ReferenceModel, operator: Operator) {
    this.#cluster = cluster;
    this.#model = model;
    this.#operator = operator;
  }

  contentOf(record: MessageRecord): Content {
    return this.#contents.get(idOf(record)) as Content;
  }

  async send(wanted: Draft, count: number, mishap: Mishap): Promise<void> {
    const draft = this.#fitted(wanted);
    const sentAt = this.#cluster.now;
    for (let i = 0; i < count; i += 1) {
      const content = this.#newContent(draft);
      const { delivery, answer } = await this.#send(
        draft,
        content,
        null,
        sentAt,
        i === 0 ? mishap : NO_MISHAP,
      );
      const { recallHandle: handle, msgId: id = '', duplicates } = answer.extFields;
      if (handle === undefined) continue;
      if (duplicates !== undefined) {
        const first = this.#handles.find((one) => one.id === id && one.delivery.barred === null);
        expect(
          first === undefined || first.handle === handle,
          "a duplicate has not the first one's handle",
          id,
        );
      } else if (delivery.copiesMax === 1) this.#handles.unshift({ delivery, handle, id });
    }
  }

  /** The messages are small and not delayed, as those of a batch must be. */
  async sendBatch(topic: string, drafts: readonly Draft[], mishap: Mishap): Promise<void> {
    const queues = await this.#operator.queuesOf(topic);
    if (queues === 0) return;
    const [askedAt, { term }] = [this.#cluster.now, this.#cluster];
    const messages = drafts.map((one) => {
      const draft = this.#fitted({ ...one, topic, padding: 0, delay: null });
      const content = this.#newContent(draft);
      const delivery = this.#announce(draft, content, queues, askedAt, null);
      return { draft, delivery, ...content, properties: propertiesOf(draft, content, null, askedAt) };
    });
    const header = sendHeader({ producerGroup: GROUP, topic, queueId: 0, batch: true, properties: '' });
    const request = {
      code: 320,
      fields: encodeSendHeaderV2(header),
      body: encodeBatch(messages),
      isRelayed: !topic.startsWith('%RETRY%'),
    };
    const outcome = await this.#cluster.ask(this.#session, request, mishap);
    const { answer } = outcome;
    const isIllegal = messages.some(({ draft, delivery }) => this.#conflicts(draft, delivery.content, false));
    expect(answer.code === 0 || isIllegal, 'a legal message is refused', textOf(answer));
    expect(answer.code !== 0 || !isIllegal, 'two features that conflict are accepted', topic);
    for (const [position, { draft, delivery }] of messages.entries()) {
      if (answer.code !== 0) delivery.barred = 'refused';
      else this.#judgeKey(draft, delivery, this.#cluster.exchange(askedAt, term, outcome), answer, position);
    }
  }

  /** The output of a step. It uses no feature that its topic lacks, and no key whose fate the model could not tell. */
  async emission(wanted: Draft): Promise<Emission> {
    const { topic } = wanted;
    const queues = await this.#operator.queuesOf(topic);
    const features = this.#operator.featuresOf(topic);
    const { now } = this.#cluster;
    const key = this.#keyOf(wanted);
    const deduplicationKey = key !== null && features.isPredictable(key, now) ? key : null;
    const priority = features.hasPriorities ? wanted.priority : null;
    const draft = { ...wanted, padding: 0, priority, deduplicationKey };
    const content = this.#newContent(draft);
    const barred = 'the output of a stale step';
    // Without a priority, it goes to the queue of its sharding key, or else to the lowest level.
    const level = priority ?? (content.key === null ? 0 : null);
    const delivery = this.#announce({ ...draft, priority: level }, content, queues, now, barred);
    const { flag, body } = content;
    const properties = propertiesOf(draft, content, null, now);
    const mustBeRefused = queues === 0 || this.#conflicts(draft, content, false);
    return {
      output: { topic, sysFlag: 0, flag, bornTimestamp: now, properties, body },
      mustBeRefused,
      mayBeRefused: mustBeRefused || this.#isTooLate(draft),
      stored: (exchange) => {
        const isNew = deduplicationKey === null || features.emitted(deduplicationKey, exchange);
        delivery.barred = isNew ? null : 'a duplicate';
      },
    };
  }

  /** Small, and without a sharding key. */
  plainContent(): Content {
    const id = `A${this.#contents.size}`;
    const content = { id, body: Buffer.from(`${id};`), flag: 7, tag: 'plain', key: null, note: 'n' };
    this.#contents.set(id, content);
    return content;
  }

  async recall(pick: number, mishap: Mishap): Promise<void> {
    const picked = this.#handles[pick % this.#handles.length];
    if (picked === undefined) return;
    const { delivery, handle, id } = picked;
    if (this.#handles.length % 3 === 0) await this.#deliverEarly(delivery, id, mishap);
    const fields = { topic: delivery.topic, recallHandle: handle, producerGroup: GROUP };
    const { answer, lost } = await this.#cluster.ask(this.#session, { code: 370, fields }, mishap);
    if (delivery.barred === 'deleted') return;
    const what = `${delivery.content.id}: ${textOf(answer)}`;
    if (answer.code === 0) {
      expect(delivery.copies === 0, 'a message is recalled that was delivered', what);
      delivery.barred = 'recalled';
      return;
    }
    expect(lost === null && delivery.barred === null, 'a repeated recall gets another answer', what);
    expect(
      delivery.handedOver || this.#cluster.now >= delivery.notBefore,
      'a recall in time is refused',
      what,
    );
  }

  /** An administrator is faster than the recall. */
  async #deliverEarly(delivery: Delivery, id: string, mishap: Mishap): Promise<void> {
    delivery.notBefore = Math.min(delivery.notBefore, this.#cluster.now);
    delivery.handedOver = true;
    const fields = { offset: String(Number.parseInt(id.slice(-16), 16)), action: 'deliver' };
    const { answer } = await this.#cluster.ask(this.#session, { code: 32_187, fields }, mishap);
    expect(
      answer.code !== 0 || delivery.barred !== 'recalled',
      'a message is delivered that was recalled',
      id,
    );
  }

  begin(wanted: Draft, immunitySec: number | null, mishap: Mishap): Promise<void> {
    const draft = this.#fitted(wanted);
    return this.#begin(draft, this.#newContent(draft), immunitySec, mishap);
  }

  async beginAgain(pick: number, mishap: Mishap): Promise<void> {
    const open = this.#transactions.filter(({ commit }) => commit === null);
    const first = open[pick % open.length];
    if (first === undefined) return;
    // The application cannot be sure that the first attempt has arrived.
    const ended = await this.#end(
      first,
      false,
      mishap.type === 'none' ? { type: 'answer lost', pauseMs: 0 } : mishap,
    );
    // An application tells checks apart only by their message, so the first attempt must be over.
    if (!ended || first.delivery.copiesMax > 1) return;
    await this.answerChecks();
    await this.#begin(first.draft, first.delivery.content, first.immunitySec, NO_MISHAP);
  }

  async end(pick: number, commit: boolean, silent: boolean, mishap: Mishap): Promise<void> {
    const open = this.#transactions.filter((one) => one.commit === null);
    const transaction = open[pick % open.length];
    if (transaction === undefined) return;
    if (silent) decide(transaction, commit);
    else await this.#end(transaction, commit, mishap);
  }

  /** The broker has to ask for these decisions. */
  commitAll(): void {
    for (const transaction of this.#transactions) if (transaction.commit === null) decide(transaction, true);
  }

  async answerChecks(): Promise<void> {
    const { connection } = await this.#cluster.connect(this.#session);
    for (const { code, extFields, body } of [
      ...this.#session.unread.splice(0),
      ...connection.written.splice(0),
    ]) {
      if (code !== 39) continue;
      const transaction = this.#transactionOf(readRecord(body, 0));
      transaction.checks += 1;
      if (transaction.commit === null) continue;
      const request = endRequest(decodeCheckTransactionHeader(extFields), transaction.commit, true);
      await this.#cluster.ask(this.#session, request);
    }
  }

  /** An operator has the checks of an abandoned transaction resumed. */
  async resume(parked: MessageRecord): Promise<void> {
    const newest = this.#transactionOf(parked);
    // It may be an earlier attempt with the same message.
    const attempts = this.#transactions.filter((one) => one.delivery.content === newest.delivery.content);
    const { breaks, commit, delivery } = attempts.at(-1) as Transaction;
    const checks = attempts.reduce((sum, one) => sum + one.checks, 0);
    // A check is lost with the connection on which it travels.
    const lost = this.#breaks - breaks;
    expect(
      checks + lost >= CHECKS_MIN,
      'a transaction is abandoned without checks',
      `${idOf(parked)} after ${checks}`,
    );
    const msgId = createOffsetMsgId(parked.storeHost.host, parked.storeHost.port, parked.physicalOffset);
    await this.#operator.change(
      { code: 323, fields: { msgId } },
      NO_MISHAP,
      commit !== null || delivery.barred === 'deleted',
    );
  }

  get #breaks(): number {
    return this.#cluster.term + this.#session.breaks;
  }

  #transactionOf(half: MessageRecord): Transaction {
    const transaction = this.#transactions.find(({ delivery }) => delivery.content.id === idOf(half));
    expect(transaction !== undefined, 'a half message exists that was refused', idOf(half));
    return transaction as Transaction;
  }

  async #begin(draft: Draft, content: Content, immunitySec: number | null, mishap: Mishap): Promise<void> {
    const [begunAt, breaks] = [this.#cluster.now, this.#breaks];
    const immunity = immunitySec === null ? {} : { CHECK_IMMUNITY_TIME_IN_SECONDS: String(immunitySec) };
    const half = { TRAN_MSG: 'true', PGROUP: GROUP, ...immunity };
    const { delivery, answer } = await this.#send(draft, content, half, begunAt, mishap);
    if (answer.code !== 0) return;
    const place = {
      tranStateTableOffset: Number(answer.extFields['queueOffset']),
      commitLogOffset: Number.parseInt((answer.extFields['msgId'] ?? '').slice(-16), 16),
    };
    const progress = { commit: null, checks: 0 };
    this.#transactions.unshift({ delivery, draft, immunitySec, begunAt, breaks, place, ...progress });
  }

  /** Returns whether the broker accepted the decision. */
  async #end(transaction: Transaction, commit: boolean, mishap: Mishap): Promise<boolean> {
    decide(transaction, commit);
    const { delivery, begunAt, place } = transaction;
    const { answer, lost, attempts } = await this.#cluster.ask(
      this.#session,
      endRequest(place, commit, false),
      mishap,
    );
    // Later, the broker may insist on asking. After a repetition, the transaction may have ended.
    const inTime = this.#cluster.now - begunAt < TRANSACTION_TIMEOUT_MS && attempts === 1;
    const what = `${delivery.content.id}: ${textOf(answer)}`;
    expect(
      answer.code === 0 || !inTime || delivery.barred === 'deleted',
      'a decision in time is refused',
      what,
    );
    return answer.code === 0 || lost !== null;
  }

  /** @param half the properties that make it a half message */
  async #send(
    draft: Draft,
    content: Content,
    half: Properties | null,
    sentAt: number,
    mishap: Mishap,
  ): Promise<{ readonly delivery: Delivery; readonly answer: RemotingCommand }> {
    const { topic } = draft;
    const queues = await this.#operator.queuesOf(topic);
    const header = sendHeader({
      producerGroup: GROUP,
      topic,
      queueId: queues === 0 ? 0 : draft.queue % queues,
      flag: content.flag,
      sysFlag: half === null ? 0 : 4,
      properties: propertiesOf(draft, content, half, sentAt),
    });
    const delivery = this.#announce(draft, content, queues, sentAt, half === null ? null : 'not committed');
    const request = {
      code: 310,
      fields: encodeSendHeaderV2(header),
      body: content.body,
      isRelayed: !topic.startsWith('%RETRY%'),
    };
    const { term, now: askedAt } = this.#cluster;
    const outcome = await this.#cluster.ask(this.#session, request, mishap);
    const { answer } = outcome;
    this.#judge(draft, delivery, queues, outcome);
    if (answer.code === 0)
      this.#judgeKey(draft, delivery, this.#cluster.exchange(askedAt, term, outcome), answer, 0);
    return { delivery, answer };
  }

  #announce(
    { topic, delay, priority }: Draft,
    content: Content,
    queues: number,
    sentAt: number,
    barred: Delivery['barred'],
  ): Delivery {
    const hasLevel = priority !== null && this.#operator.featuresOf(topic).hasPriorities;
    const series =
      barred === null && delay?.type === 'TIMER_DELIVER_MS' ? `${sentAt}+${delay.ms}/${queues}` : null;
    return this.#model.announce(
      { content, topic, reconsumeTimes: 0, notBefore: sentAt + delayMs(delay), series, barred },
      hasLevel ? Math.min(priority, queues - 1) : null,
    );
  }

  /** Null unless the topic looks it up. */
  #keyOf({ topic, deduplicationKey, resent }: Draft): string | null {
    return resent || this.#operator.featuresOf(topic).windowMs === 0 ? null : deduplicationKey;
  }

  /** Most drafts have a priority. If all kept it, a topic without priorities would refuse nearly every message of a story. */
  #fitted(draft: Draft): Draft {
    const isAccepted = draft.resent || this.#operator.featuresOf(draft.topic).hasPriorities;
    return isAccepted || this.#contents.size % 16 === 15 ? draft : { ...draft, priority: null };
  }

  /** Priorities would reorder a sharding key, a rollback would leave a deduplication key without a message, and a topic must say what a key or a priority means. */
  #conflicts(draft: Draft, { key }: Content, isHalf: boolean): boolean {
    const { hasPriorities, isConfigured } = this.#operator.featuresOf(draft.topic);
    const isNew = !draft.resent && !draft.topic.startsWith('%RETRY%');
    return (
      (isNew && draft.deduplicationKey !== null && !isConfigured) ||
      (isNew && draft.priority !== null && !hasPriorities) ||
      (hasPriorities && key !== null && draft.priority !== null) ||
      (isHalf && this.#keyOf(draft) !== null)
    );
  }

  #isTooLate({ delay }: Draft): boolean {
    const secondsMax = Number(this.#operator.settings.get('timerMaxDelaySec'));
    return delay?.type !== 'DELAY' && delayMs(delay) > secondsMax * 1_000;
  }

  /** @param position of the message in its request */
  #judgeKey(
    draft: Draft,
    delivery: Delivery,
    exchange: Exchange,
    { extFields }: RemotingCommand,
    position: number,
  ): void {
    const key = this.#keyOf(draft);
    const isDuplicate = extFields['duplicates']?.[position] === '1';
    expect(
      key !== null || !isDuplicate,
      'a message without a key is taken for a duplicate',
      delivery.content.id,
    );
    if (key === null) return;
    const features = this.#operator.featuresOf(draft.topic);
    const address = extFields['msgId']?.split(',')[position]?.slice(-16) ?? '';
    if (!features.sent(key, exchange, address, isDuplicate)) delivery.barred = 'a duplicate';
    if (exchange.answeredAt < exchange.askedAt + features.windowMs) delivery.copiesMax = 1;
  }

  #judge(draft: Draft, delivery: Delivery, queues: number, { answer, lost, attempts }: Outcome): void {
    const { topic } = draft;
    const { settings } = this.#operator;
    const what = `${delivery.content.id}: ${textOf(answer)}`;
    // In a retry topic, the id of a message does not identify a send.
    if (topic.startsWith('%RETRY%')) delivery.copiesMax = attempts;
    const isIllegal = this.#conflicts(draft, delivery.content, delivery.barred === 'not committed');
    expect(answer.code !== 0 || !isIllegal, 'two features that conflict are accepted', what);
    if (answer.code === 0) return;
    delivery.barred = 'refused';
    expect(lost === null, 'a repeated send gets another answer', what);
    const tooLarge = Buffer.byteLength(delivery.content.note) > NOTE_BYTES_ALWAYS_ACCEPTED;
    const missing =
      queues === 0 && (topic.startsWith('%RETRY%') || settings.get('autoCreateTopicEnable') === 'false');
    expect(isIllegal || tooLarge || this.#isTooLate(draft) || missing, 'a legal message is refused', what);
  }

  #newContent({ topic, tag, flag, text, padding, bodyBytes }: Draft): Content {
    const id = `A${this.#contents.size}`;
    const body = Buffer.concat([Buffer.from(`${id};`), Buffer.alloc(bodyBytes, 0xfe)]);
    const keys = this.#operator.featuresOf(topic).hasPriorities ? KEYS_WITH_PRIORITIES : KEYS;
    const key = keys[this.#contents.size % keys.length] ?? null;
    const content = { id, body, flag, tag, key, note: text + 'x'.repeat(padding) };
    this.#contents.set(id, content);
    return content;
  }
}

function propertiesOf(draft: Draft, content: Content, half: Properties | null, sentAt: number): string {
  const { delay, priority, deduplicationKey } = draft;
  const pairs = {
    UNIQ_KEY: content.id.padStart(32, '0'),
    TAGS: content.tag,
    note: content.note,
    ...(content.key === null ? {} : { __SHARDINGKEY: content.key }),
    ...(draft.forwarded ? FORWARDED : {}),
    ...(draft.resent ? { MSG_REGION: 'DefaultRegion' } : {}),
    ...(delay === null ? {} : { [delay.type]: String(delayValue(delay, sentAt)) }),
    ...(priority === null ? {} : { _SYS_MSG_PRIORITY_: String(priority) }),
    ...(deduplicationKey === null ? {} : { DEDUP_KEY: deduplicationKey }),
    ...half,
  };
  return Object.entries(pairs)
    .map(([name, value]) => `${name}\u0001${value}\u0002`)
    .join('');
}

function decide(transaction: Transaction, commit: boolean): void {
  transaction.commit = commit;
  const { delivery } = transaction;
  if (delivery.barred === 'not committed') delivery.barred = commit ? null : 'rolled back';
}

function endRequest(place: Transaction['place'], commit: boolean, fromTransactionCheck: boolean): Request {
  const { tranStateTableOffset, commitLogOffset } = place;
  const decision = commit ? 'commit' : 'rollback';
  const header = {
    tranStateTableOffset,
    commitLogOffset,
    msgId: '',
    producerGroup: GROUP,
    fromTransactionCheck,
  };
  return { code: 37, fields: encodeEndTransactionHeader({ ...header, decision }) };
}

function delayMs(delay: Delay | null): number {
  if (delay === null) return 0;
  return delay.type === 'DELAY' ? LEVEL_MS[delay.level] : delay.ms;
}

function delayValue(delay: Delay, sentAt: number): number {
  if (delay.type === 'DELAY') return delay.level;
  if (delay.type === 'TIMER_DELAY_SEC') return delay.ms / 1_000;
  return delay.type === 'TIMER_DELAY_MS' ? delay.ms : sentAt + delay.ms;
}

function heartbeat(): Request {
  const groups = { producerDataSet: [{ groupName: GROUP }], consumerDataSet: [] };
  return {
    code: 34,
    body: encodeHeartbeat({ clientID: GROUP, ...groups, heartbeatFingerprint: 0, withoutSub: false }),
  };
}
