import {
  checkJobs,
  collectHistory,
  describeAnomaly,
  HistoryRecorder,
  markJob,
  type JobFacts,
  type JobReceipt,
  type JobSend,
} from '@ledgermq/checker';
import { MQError, type MessageExt, type MessageInit, type Producer } from '@ledgermq/client';
import { Administration, Cluster, portsWithTls } from '@ledgermq/client/internal';
import { JobProperty, MessageProperty } from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import { queueName } from './queue-requests.ts';

export type Job = Pick<MessageInit, 'topic' | 'deduplicationKey' | 'shardingKey' | 'priority'>;

/** What consumers and administrators both see of a message. */
export type ReadJob = Pick<
  MessageExt,
  'brokerName' | 'topic' | 'queueId' | 'queueOffset' | 'storeTimestamp' | 'properties' | 'body'
>;

export interface JobResult {
  /** With their proofs. */
  readonly anomalies: readonly string[];
  /** The correct cases that have occurred, such as `concurrency reached`. */
  readonly cases: ReadonlySet<string>;
}

const NS_PER_MS = 1e6;
const RETRY_MS = 100;
const SEND_MS_MAX = 600_000;
/** An `offsetMsgId` is the address of the master, followed by the position in the CommitLog. */
const POSITION_DIGITS = 16;

/** Records what an application with jobs does and finds, for `packages/checker`. */
export class RecordedJobs {
  readonly #recorder: HistoryRecorder;
  /** The wall clock at time 0 of the history. */
  readonly startedAt: number;
  /** The earliest stored planned time of each schedule. */
  readonly #firstPlanned = new Map<string, number>();
  #sends = 0;
  acknowledged = 0;

  constructor(
    recorder: HistoryRecorder = new HistoryRecorder({ clock: () => performance.now() * NS_PER_MS }),
  ) {
    this.#recorder = recorder;
    this.startedAt = Math.round(Date.now() - this.now);
  }

  /** Milliseconds of the history. */
  get now(): number {
    return this.#recorder.time / NS_PER_MS;
  }

  /** The same by the wall clock, for comparisons with store timestamps and planned times. */
  get wallNow(): number {
    return Date.now() - this.startedAt;
  }

  mark<F extends keyof JobFacts>(f: F, value: JobFacts[F]): void {
    markJob(this.#recorder, f, value);
  }

  /** Sends a message whose body is a new id. Resolves to false if it is stored, but perhaps not safe. Rejects as the producer does. */
  async send(producer: Producer, job: Job): Promise<boolean> {
    const { topic, deduplicationKey: key, priority } = job;
    const id = `${key ?? topic}#${++this.#sends}`;
    const open = this.#recorder.invoke('send-job', { topic, id, key, priority } satisfies JobSend);
    const result = await producer.send({ ...job, body: id }).catch((error: unknown) => {
      if (error instanceof MQError && error.outcome !== 'unknown') open.fail([String(error)]);
      else open.info([String(error)]);
      throw error;
    });
    const { sendStatus, messageQueue, queueOffset: offset, duplicate, offsetMsgId } = result;
    if (sendStatus !== 'SEND_OK') {
      open.info([sendStatus]);
      return false;
    }
    const position = offsetMsgId.slice(-POSITION_DIGITS);
    open.ok({ queue: queueName(messageQueue), offset, duplicate, position } satisfies JobReceipt);
    this.acknowledged += 1;
    return true;
  }

  /** What an application may do with a deduplication key: it sends again unless the send was rejected. */
  async sendUntilStored(producer: Producer, job: Job): Promise<void> {
    for (const deadline = this.now + SEND_MS_MAX; this.now < deadline; await delay(RETRY_MS)) {
      try {
        if (await this.send(producer, job)) return;
      } catch (error) {
        if (!(error instanceof MQError) || error.outcome === 'rejected') throw error;
      }
    }
    throw new Error(`${job.deduplicationKey} was not acknowledged within ${SEND_MS_MAX} ms`);
  }

  stored(message: ReadJob, overrides: Partial<JobFacts['stored']> = {}): void {
    const { queueOffset: offset, properties, storeTimestamp } = message;
    const key = properties.get(JobProperty.DEDUPLICATION_KEY);
    const shardingKey = properties.get(MessageProperty.SHARDING_KEY);
    const schedule = scheduleOf(message);
    const at = storeTimestamp - this.startedAt;
    this.mark('stored', {
      queue: queueName(message),
      offset,
      id: idOf(message),
      at,
      key,
      shardingKey,
      content: properties.get(MessageProperty.TAGS),
      schedule,
      ...overrides,
    });
    if (schedule === undefined) return;
    const known = this.#firstPlanned.get(schedule.name) ?? Infinity;
    this.#firstPlanned.set(schedule.name, Math.min(known, schedule.plannedAt - this.startedAt));
  }

  /** Requires a message for each second of `due`, and since the first stored one. Call it after `stored`. */
  expectEverySecond(
    promise: Pick<JobFacts['schedule-promise'], 'topic' | 'name' | 'due' | 'catchUpMs'> &
      Partial<JobFacts['schedule-promise']>,
  ): void {
    const { name, due, catchUpMs: lateMs } = promise;
    const from = Math.min(due.from, this.#firstPlanned.get(name) ?? Infinity);
    const defaults = {
      everyMs: 1_000,
      afterOutage: 'one',
      startedAt: this.startedAt,
      skewMs: 0,
      lateMs,
    } as const;
    this.mark('schedule-promise', { ...defaults, ...promise, due: { from, to: due.to } });
  }

  /** Applies the checker's rules to a history in memory, when the workers have nothing left to do. */
  judge(): JobResult {
    this.#recorder.mark('checker', 'caught-up', { workload: 'jobs' });
    const verdicts = checkJobs(collectHistory(this.#recorder.records), []);
    return {
      anomalies: verdicts.flatMap(({ anomalies }) => anomalies.map(describeAnomaly)),
      cases: new Set(verdicts.flatMap(({ cases }) => [...cases.keys()])),
    };
  }
}

/** The first word of the body, or the name and planned time of a schedule. */
export function idOf(message: ReadJob): string {
  const schedule = scheduleOf(message);
  return schedule === undefined
    ? (message.body.toString().split(' ')[0] ?? '')
    : `${schedule.name}-${schedule.plannedAt}`;
}

export function scheduleOf({ properties }: ReadJob): MessageExt['schedule'] {
  const name = properties.get(JobProperty.SCHEDULE_NAME);
  return name === undefined
    ? undefined
    : { name, plannedAt: Number(properties.get(JobProperty.SCHEDULED_AT)) };
}

/** What the masters have of these topics. A missing topic counts as empty. */
export async function readTopics(namesrvAddr: string, ...names: readonly string[]): Promise<ReadJob[]> {
  using servers = new Cluster(namesrvAddr.split(';'), portsWithTls(undefined));
  const { messages, topics } = new Administration(servers);
  const stored: ReadJob[] = [];
  for (const topic of names) {
    if ((await topics.find(topic)).length === 0) continue;
    for await (const message of messages.read(await messages.ranges(topic)))
      stored.push({ ...message, body: message.body ?? Buffer.from('unreadable') });
  }
  return stored;
}
