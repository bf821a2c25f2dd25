import { checkFates, type HandlerCall, type Period } from '@ledgermq/checker';
import {
  decodeReceivedMessages,
  decodeSettleResults,
  encodeReceiveHeader,
  encodeSettleHeader,
  encodeSettlements,
  RequestCode,
  type ReceivedMessage,
  type Settlement,
} from '@ledgermq/protocol';
import type { Operator } from './operator.ts';
import type { Producer } from './producer.ts';
import { expect, idOf, Violation, type Content, type ReferenceModel } from './reference-model.ts';
import { TAGS, type Mishap } from './steps.ts';
import {
  NO_MISHAP,
  textOf,
  type Request,
  type Session,
  type UnreliableCluster,
} from './unreliable-cluster.ts';

interface Member {
  readonly clientId: string;
  readonly tags: readonly string[];
  readonly order: 'none' | 'key';
  readonly count: number;
}

interface Job {
  readonly content: Content;
  readonly queueId: number;
  readonly offset: number;
  /** Infinity while the group is not owed it. */
  dueAt: number;
  deadAt: number | null;
  crashingDeliveries?: number;
  readonly calls: HandlerCall[];
}

const GROUP = 'team';
const TOPIC = 'T';
const NEW: Member = { clientId: 'new', tags: TAGS, order: 'key', count: 3 };
const OLD: Member = { clientId: 'old', tags: TAGS.slice(0, 1), order: 'none', count: 8 };
const LEASE_MS = 1_000;
const RETRY_MS = 2_000;
const ROUND_MS = 250;
/** Above the back-off of a suspect with one failure, and below the time for which a retry blocks its key. */
const BOUND_MS = 1_500;
const FINISH_MS = 180_000;

/**
 * A consumer group in the middle of a deploy: its members differ in filter and order. Some messages fail, and some end the member that
 * handles them, which then settles nothing of that response.
 *
 * - Each dead letter has earned its attempts, and a message that nothing blocks comes soon (`checkFates`).
 * - A member gets only what its filter accepts, and the order of a key binds both. Across a change of the queues it also binds between queues.
 * - A take that its own repetition has overtaken gets nothing.
 */
export class Team {
  readonly #cluster: UnreliableCluster;
  readonly #model: ReferenceModel;
  readonly #operator: Operator;
  readonly #producer: Producer;
  readonly #session: Session = { breaks: 0, client: null, unread: [], heartbeat: () => null };
  /** By queue id and offset. */
  readonly #jobs = new Map<string, Job>();
  /** When no member worked, and when the leases of a crashed one lasted. */
  readonly #outages: Period[] = [];
  #retries: number | null = null;
  #idleSince = 0;
  #incarnation = 0;
  #lettersRead = 0;
  #takes = 0;
  /** The first request of the last take that got nothing. It is still on its way to the master of this term. */
  #delayed: { readonly request: Request; readonly term: number } | null = null;

  constructor(cluster: UnreliableCluster, model: ReferenceModel, operator: Operator, producer: Producer) {
    this.#cluster = cluster;
    this.#model = model;
    this.#operator = operator;
    this.#producer = producer;
  }

  /** Works for up to `ms`. The `retries` of the first call apply to all. */
  async work(ms: number, retries: number, mishap: Mishap): Promise<void> {
    const cluster = this.#cluster;
    if ((await this.#noteJobs()) === 0) return;
    this.#retries ??= retries;
    if (this.#delayed?.term === cluster.term) await cluster.ask(this.#session, this.#delayed.request);
    // The broker may have forgotten the members, so the one that wants most asks first.
    await this.#serve(NEW, mishap);
    this.#outages.push({ from: this.#idleSince, to: cluster.now });
    for (const until = cluster.now + ms; cluster.now < until;) {
      const handled = (await this.#serve(OLD, NO_MISHAP)) + (await this.#serve(NEW, NO_MISHAP));
      if (handled > 0) continue;
      await this.#noteJobs();
      if (this.#owed().every(isFinished)) break;
      await cluster.pass(ROUND_MS);
    }
    await this.#readLetters();
    this.#idleSince = cluster.now;
  }

  async finish(): Promise<void> {
    if (this.#retries === null) return;
    await this.work(FINISH_MS, this.#retries, NO_MISHAP);
    const fates = this.#owed()
      .sort((one, other) => one.offset - other.offset)
      .map((job) => ({ ...job, dueAt: this.#freeAt(job), id: nameOf(job), series: seriesOf(job) }));
    const promise = {
      attempts: this.#retries + 1,
      boundMs: BOUND_MS,
      outages: this.#outages,
      endedAt: this.#idleSince,
    };
    const [broken] = checkFates(fates, promise);
    if (broken !== undefined) throw new Violation(broken.type, broken.text);
    for (const fate of fates) expect(isFinished(fate), 'a message is never finished', fate.id);
  }

  /** When a job is due, and no message of its key is left from before a change of the queues. */
  #freeAt(job: Job): number {
    const moves = this.#model.keyMovesOf(TOPIC).filter(({ older }) => !isBefore(job, older));
    const awaited = this.#owed().filter(
      (other) =>
        other.queueId !== job.queueId &&
        job.content.key !== null &&
        other.content.key === job.content.key &&
        moves.some(({ newer }) => isBefore(other, newer)),
    );
    return Math.max(job.dueAt, ...awaited.map(({ calls, deadAt }) => deadAt ?? calls.at(-1)?.endedAt ?? 0));
  }

  #owed(): Job[] {
    return [...this.#jobs.values()].filter(({ dueAt, deadAt }) => dueAt < Infinity || deadAt !== null);
  }

  /** Returns the number of queues. Retention may delete a message until a handler has seen it. */
  async #noteJobs(): Promise<number> {
    if (this.#incarnation !== this.#model.incarnationOf(TOPIC)) this.#jobs.clear();
    this.#incarnation = this.#model.incarnationOf(TOPIC);
    const queues = await this.#operator.queuesOf(TOPIC);
    const starts: number[] = [];
    for (let queueId = 0; queueId < queues; queueId += 1) {
      starts.push(await this.#operator.minOffset(TOPIC, queueId));
      for (const [offset, content] of this.#model.contentsOf(TOPIC, queueId).entries())
        if (content !== null) this.#jobAt(queueId, offset, content);
    }
    for (const job of this.#jobs.values()) {
      const isOwed = job.calls.length > 0 || job.offset >= (starts[job.queueId] ?? Infinity);
      job.dueAt = isOwed ? Math.min(job.dueAt, this.#cluster.now) : Infinity;
    }
    return queues;
  }

  #jobAt(queueId: number, offset: number, content: Content): Job {
    const place = `${queueId}/${offset}`;
    const job = this.#jobs.get(place) ?? {
      content,
      queueId,
      offset,
      dueAt: Infinity,
      deadAt: null,
      calls: [],
    };
    this.#jobs.set(place, job);
    return job;
  }

  /** Takes once, handles the messages in sequence, and returns their number. */
  async #serve(member: Member, mishap: Mishap): Promise<number> {
    const cluster = this.#cluster;
    const attemptId = String((this.#takes += 1));
    const { answer } = await cluster.ask(this.#session, this.#take(member, attemptId, 1), mishap);
    expect(answer.code === 0, 'a legal take is refused', textOf(answer));
    const messages = decodeReceivedMessages(answer);
    if (messages.length === 0)
      this.#delayed = { request: this.#take(member, attemptId, 0), term: cluster.term };
    if (answer.extFields['suspect'] === 'true') {
      expect(messages.length === 1, 'a suspect has company', `${messages.length} messages`);
      await this.#settle(messages.map((message) => ({ ...message, action: 'start', ms: LEASE_MS })));
    }
    await this.#readLetters();
    const settlements = this.#handle(member, messages);
    if (settlements === 'crashed') this.#outages.push({ from: cluster.now, to: cluster.now + LEASE_MS });
    else if (settlements.length > 0) await this.#settle(settlements);
    return messages.length;
  }

  #handle({ tags }: Member, messages: readonly ReceivedMessage[]): Settlement[] | 'crashed' {
    const { now } = this.#cluster;
    const settlements: Settlement[] = [];
    const failedSeries = new Set<string | null>();
    for (const message of messages) {
      const job = this.#jobAt(message.queueId, message.queueOffset, this.#producer.contentOf(message.record));
      const series = seriesOf(job);
      expect(tags.includes(job.content.tag), 'a member gets what its filter rejects', nameOf(job));
      if (series !== null && failedSeries.has(series)) {
        settlements.push({ ...message, action: 'release', ms: 0 });
        continue;
      }
      this.#checkOrder(job);
      const effect = effectOf(job);
      const outcome = effect === 'succeeds' ? 'consumed' : 'failed';
      job.dueAt = Math.min(job.dueAt, now);
      job.calls.push({ startedAt: now, endedAt: now, outcome, restMs: effect === 'fails' ? RETRY_MS : 0 });
      if (effect === 'crashes') {
        job.crashingDeliveries = message.attempt;
        return 'crashed';
      }
      if (effect === 'fails') failedSeries.add(series);
      settlements.push(
        effect === 'fails'
          ? { ...message, action: 'retry', ms: RETRY_MS }
          : { ...message, action: 'acknowledge' },
      );
    }
    return settlements;
  }

  #checkOrder(job: Job): void {
    if (job.content.key === null || job.calls.length > 0) return;
    const moves = this.#model.keyMovesOf(TOPIC).filter(({ binds, newer }) => binds && !isBefore(job, newer));
    const isKept = this.#cluster.retained === 0 && !this.#model.expires(TOPIC);
    for (const other of this.#owed()) {
      if (other.content.key !== job.content.key || !(isKept || other.calls.length > 0)) continue;
      const isOlder = moves.some(({ older }) => isBefore(other, older));
      expect(
        !isOlder || isFinished(other),
        'a moved key loses its order',
        `${nameOf(job)} before ${nameOf(other)}`,
      );
    }
    for (const other of this.#jobs.values()) {
      if (seriesOf(other) !== seriesOf(job) || other.calls.length === 0) continue;
      expect(
        other.offset < job.offset && isFinished(other),
        'the order of a key is broken',
        `${nameOf(job)} after ${nameOf(other)}`,
      );
    }
  }

  async #readLetters(): Promise<void> {
    const { records, from } = await this.#operator.read(`%DLQ%${GROUP}`, 0, this.#lettersRead);
    this.#lettersRead = from + records.length;
    for (const record of records) {
      // A repeated send may have stored a message twice.
      const copies = [...this.#jobs.values()].filter(
        ({ content, deadAt }) => content.id === idOf(record) && deadAt === null,
      );
      const [job] = copies.sort((one, other) => other.calls.length - one.calls.length);
      if (job !== undefined) job.deadAt = this.#cluster.now;
    }
  }

  /** Nobody reads the answer to repetition 0, so what it gets is hidden for long. */
  #take({ tags, ...member }: Member, attemptId: string, repetition: number): Request {
    const fields = encodeReceiveHeader({
      ...member,
      consumerGroup: GROUP,
      topic: TOPIC,
      queueId: null,
      expressionType: 'TAG',
      expression: tags.join(' || '),
      maxBytes: null,
      invisibleMs: repetition === 0 ? FINISH_MS : LEASE_MS,
      owner: null,
      waitMs: 0,
      attemptId,
      repetition,
      confirms: true,
      runMax: 3,
      start: 'first',
      maxReconsumeTimes: this.#retries,
    });
    return { code: RequestCode.LEDGERMQ_RECEIVE_MESSAGES, fields };
  }

  async #settle(settlements: readonly Settlement[]): Promise<void> {
    const { answer } = await this.#cluster.ask(this.#session, {
      code: RequestCode.LEDGERMQ_SETTLE_LEASES,
      fields: encodeSettleHeader({ consumerGroup: GROUP, topic: TOPIC, maxReconsumeTimes: this.#retries }),
      body: encodeSettlements(settlements),
    });
    expect(answer.code === 0, 'a legal settlement is refused', textOf(answer));
    const results = decodeSettleResults(answer.body, settlements.length);
    expect(!results.includes('stale'), 'a valid handle is refused', results.join());
  }
}

function effectOf({ content, calls }: Job): 'succeeds' | 'fails' | 'crashes' {
  const number = Number(content.id.slice(1));
  if (number % 11 === 1) return 'crashes';
  return number % 7 === 4 || (number % 7 === 2 && calls.length === 0) ? 'fails' : 'succeeds';
}

function isFinished({ calls, deadAt }: Job): boolean {
  return deadAt !== null || calls.some(({ outcome }) => outcome === 'consumed');
}

function isBefore({ queueId, offset }: Job, ends: readonly number[]): boolean {
  return offset < (ends[queueId] ?? 0);
}

function seriesOf({ queueId, content: { key } }: Job): string | null {
  return key === null ? null : `${queueId}/${key}`;
}

function nameOf({ content, queueId, offset }: Job): string {
  return `${content.id} at ${queueId}/${offset}`;
}
