import type { GroupReplica } from '@ledgermq/broker';
import { decodeProperties, MessageProperty } from '@ledgermq/protocol';
import { JobProperty } from '@ledgermq/protocol/internal';
import { queuesOf } from '../checks/final-logs.ts';
import { recordsFrom } from '../checks/queue-records.ts';
import type { Site } from '../operator/site.ts';
import { JOB_TOPICS, lettersOf, STAGES } from './names.ts';

export interface Place {
  readonly brokerName: string;
  readonly queueId: number;
  readonly queueOffset: number;
}

export interface Run {
  readonly name: string;
  readonly plannedAt: number;
}

export interface StoredMessage extends Place {
  readonly id: string;
  /** When the first replica applied it. */
  readonly at: number;
  readonly shardingKey: string | undefined;
  readonly deduplicationKey: string | undefined;
  readonly schedule: Run | undefined;
}

/** Every message that has ever been readable in the topics of the jobs, or as one of their dead letters. */
export class Archive {
  readonly #site: Site;
  readonly #topics = new Map<string, StoredMessage[]>(
    [...JOB_TOPICS, ...STAGES.map(lettersOf)].map((topic) => [topic, []]),
  );
  /** By broker group and number of the queue. */
  readonly #readTo = new Map<string, number>();

  constructor(site: Site) {
    this.#site = site;
    site.chronicle.onProgress((replica) => this.#readNew(replica));
  }

  /** In the order in which they appeared. */
  of(topic: string): readonly StoredMessage[] {
    return this.#topics.get(topic) ?? [];
  }

  #readNew(replica: GroupReplica): void {
    const { world } = this.#site;
    const { brokerName } = replica;
    for (const { topicName: topic, queueId, number } of queuesOf(replica)) {
      const messages = this.#topics.get(topic);
      if (messages === undefined) continue;
      const queue = `${brokerName} ${number}`;
      const end = replica.queues.bounds(topic, queueId)?.maxOffset ?? 0;
      for (const record of recordsFrom(replica, { topic, queueId }, this.#readTo.get(queue) ?? 0, end)) {
        const { queueOffset, body } = record;
        const properties = decodeProperties(record.properties);
        const name = properties.get(JobProperty.SCHEDULE_NAME);
        const plannedAt = Number(properties.get(JobProperty.SCHEDULED_AT));
        const schedule = name === undefined ? undefined : { name, plannedAt };
        const message: StoredMessage = {
          id: idOf({ body, schedule }),
          at: world.now,
          brokerName,
          queueId,
          queueOffset,
          shardingKey: properties.get(MessageProperty.SHARDING_KEY),
          deduplicationKey: properties.get(JobProperty.DEDUPLICATION_KEY),
          schedule,
        };
        messages.push(message);
        this.#readTo.set(queue, queueOffset + 1);
        world.note({
          node: null,
          kind: 'client',
          text: `${topic} has ${message.id} at ${placeName(message)}`,
        });
      }
    }
  }
}

/** An output has the id of its input. */
export function idOf({ body, schedule }: { body: Buffer; schedule: Run | undefined }): string {
  return schedule === undefined ? body.toString() : `${schedule.name}-${schedule.plannedAt}`;
}

export function placeName({ brokerName, queueId, queueOffset }: Place): string {
  return `${brokerName}/${queueId}/${queueOffset}`;
}
