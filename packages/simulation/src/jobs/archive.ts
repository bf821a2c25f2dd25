import type { GroupReplica } from '@ledgermq/broker';
import { markJob, type HistoryRecorder } from '@ledgermq/checker';
import { decodeProperties, JobProperty, MessageProperty } from '@ledgermq/protocol';
import { queuesOf } from '../checks/final-logs.ts';
import { recordsFrom } from '../checks/queue-records.ts';
import type { Site } from '../operator/site.ts';
import { queueName } from '../workload/topology.ts';
import { JOB_TOPICS, lettersOf, STAGES } from './names.ts';

export interface Run {
  readonly name: string;
  readonly plannedAt: number;
}

/** Records every message that has ever been readable in the topics of the jobs, or as one of their dead letters. */
export class Archive {
  readonly #site: Site;
  readonly #history: HistoryRecorder;
  /** By topic, the ids by queue and offset. */
  readonly #topics = new Map<string, Map<string, string>>(
    [...JOB_TOPICS, ...STAGES.map(lettersOf)].map((topic) => [topic, new Map()]),
  );
  /** By broker group and number of the queue. */
  readonly #readTo = new Map<string, number>();

  constructor(site: Site, history: HistoryRecorder) {
    this.#history = history;
    this.#site = site;
    site.chronicle.onProgress((replica) => this.#readNew(replica));
  }

  idsIn(topic: string): string[] {
    return [...(this.#topics.get(topic)?.values() ?? [])];
  }

  idAt(queue: Parameters<typeof queueName>[0], offset: number): string | undefined {
    return this.#topics.get(queue.topic)?.get(`${queueName(queue)} ${offset}`);
  }

  #readNew(replica: GroupReplica): void {
    const { world } = this.#site;
    const { brokerName } = replica;
    for (const { topicName: topic, queueId, identity } of queuesOf(replica)) {
      const messages = this.#topics.get(topic);
      if (messages === undefined) continue;
      const queue = `${brokerName} ${identity}`;
      const end = replica.queues.bounds(topic, queueId)?.maxOffset ?? 0;
      for (const record of recordsFrom(replica, { topic, queueId }, this.#readTo.get(queue) ?? 0, end)) {
        const { queueOffset, body } = record;
        const properties = decodeProperties(record.properties);
        const name = properties.get(JobProperty.SCHEDULE_NAME);
        const plannedAt = Number(properties.get(JobProperty.SCHEDULED_AT));
        const schedule = name === undefined ? undefined : { name, plannedAt };
        const message = {
          id: idOf({ body, schedule }),
          at: world.now,
          queue: queueName({ brokerName, topic, queueId }),
          offset: queueOffset,
          shardingKey: properties.get(MessageProperty.SHARDING_KEY),
          key: properties.get(JobProperty.DEDUPLICATION_KEY),
          content: properties.get(MessageProperty.TAGS),
          schedule,
        };
        markJob(this.#history, 'stored', message);
        messages.set(`${message.queue} ${queueOffset}`, message.id);
        this.#readTo.set(queue, queueOffset + 1);
        world.note({
          node: null,
          kind: 'client',
          text: `${message.queue} has ${message.id} at ${queueOffset}`,
        });
      }
    }
  }
}

/** An output has the id of its input. */
export function idOf({ body, schedule }: { body: Buffer; schedule: Run | undefined }): string {
  return schedule === undefined ? body.toString() : `${schedule.name}-${schedule.plannedAt}`;
}
