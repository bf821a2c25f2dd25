import type { GroupReplica } from '@ledgermq/broker';
import type { Observation } from '@ledgermq/checker';
import { decodeProperties, readRecord, type MessageRecord } from '@ledgermq/protocol';
import { reportAnomalies, type Reporter } from '../record/reporter.ts';
import { idOfText } from '../workload/message-text.ts';
import {
  BEYOND_RUN_MS,
  DEAD_LETTER_TOPIC,
  FLEETING_TOPIC,
  GROWING_TOPIC,
  QUEUES_MAX,
  RETRY_TOPIC,
  type Promises,
} from '../workload/promises.ts';
import { recordsFrom } from './queue-records.ts';

/** A message in a queue that consumers read. */
interface Sighting {
  readonly topic: string;
  readonly id: string;
  /** Real time, ms. */
  readonly at: number;
  readonly address: number;
  /** Start of the log at that time. */
  readonly logStart: number;
  /** Term of the last entry of the log at that time. */
  readonly lastTerm: number;
}

/** What was read from one replica since its start. */
interface Reading {
  appliedIndex: number;
  /** By queue. A topic that is created again has other objects. */
  readonly readTo: WeakMap<object, number>;
  /** By log address. */
  readonly sightings: Map<number, Sighting>;
}

/**
 * Records for the checker what appears in the queues. `content`: a message came with another property.
 *
 * It reads every replica after each step of its node, because retention soon deletes what came.
 */
export class PromiseCheck {
  readonly #promises: Promises;
  readonly #reporter: Reporter;
  readonly #places: readonly (readonly [topic: string, queueId: number])[];
  readonly #readings: WeakMap<GroupReplica, Reading> = new WeakMap();
  /** The messages in the history that counts, by log address. */
  readonly #came: Map<number, Sighting> = new Map();
  /** Each has discarded what the logs of earlier terms have from the address `end` on. */
  readonly #promotions: { readonly term: number; readonly end: number }[] = [];

  /** @param otherTopics are read too, for `idsIn` */
  constructor(promises: Promises, otherTopics: readonly string[], reporter: Reporter) {
    this.#promises = promises;
    this.#reporter = reporter;
    const growing = Array.from({ length: QUEUES_MAX }, (_, queueId) => [GROWING_TOPIC, queueId] as const);
    const single = [FLEETING_TOPIC, RETRY_TOPIC, DEAD_LETTER_TOPIC, ...otherTopics];
    this.#places = [...growing, ...single.map((topic) => [topic, 0] as const)];
  }

  /** @param counts false if a promotion may discard what this replica has */
  saw(replica: GroupReplica, counts: boolean): void {
    const { machine, machineIndex } = replica.inspect();
    const reading = this.#readingOf(replica);
    if (reading.appliedIndex === machineIndex()) return;
    reading.appliedIndex = machineIndex();
    for (const [topic, queueId] of this.#places) {
      const queue = machine.queue(topic, queueId);
      const bounds = replica.queues.bounds(topic, queueId);
      if (queue === undefined || bounds === null) continue;
      const from = Math.max(reading.readTo.get(queue) ?? 0, bounds.minOffset);
      for (const record of recordsFrom(replica, { topic, queueId }, from, bounds.maxOffset)) {
        const sighting = this.#sighted(record, replica);
        reading.readTo.set(queue, record.queueOffset + 1);
        reading.sightings.set(record.physicalOffset, sighting);
        if (counts) this.#count(record.physicalOffset, sighting);
      }
    }
  }

  /** The history of this replica counts from now on, and nothing beyond the end of its log. */
  promoted(replica: GroupReplica): void {
    const { end } = replica.logRange();
    for (const address of this.#came.keys()) if (address >= end) this.#came.delete(address);
    for (const [address, sighting] of this.#readingOf(replica).sightings) {
      // A replica that returned by snapshot was not opened again, so its reading includes its former history.
      const discarded = this.#promotions.some(
        (earlier) => sighting.lastTerm < earlier.term && address >= earlier.end,
      );
      if (!discarded) this.#count(address, sighting);
    }
    this.#promotions.push({ term: replica.status().term, end });
  }

  idsIn(topics: readonly string[]): string[] {
    return [...this.#came.values()].filter(({ topic }) => topics.includes(topic)).map(({ id }) => id);
  }

  /** At the end, when only the messages with a delay beyond the run still wait. */
  finish(master: GroupReplica): void {
    const promises = this.#promises;
    master.timers.visit(0, Infinity, (_due, address) => {
      const record = master.records.readStoredRecord(address);
      const id = record === null ? null : idOfText(readRecord(record, 0).body);
      for (const topic of [GROWING_TOPIC, FLEETING_TOPIC, RETRY_TOPIC]) {
        const promised = promises.get(topic, id ?? '?');
        if (promised?.delayMs === BEYOND_RUN_MS)
          promises.recorder.mark('observer', 'waiting', { id: promised.name });
      }
      return true;
    });
    const outcome = { where: master.brokerName, kept: [...this.#copies()], isComplete: true };
    reportAnomalies(
      this.#reporter,
      promises.anomalies(outcome, (one) => promises.isDoubted(one)),
    );
  }

  /** A consumer may ask twice for a retry or dead letter. A repeated send is not recognised once retention has deleted its first copy. */
  *#copies(): Generator<Observation> {
    const addresses = new Map<string, number>();
    for (const { topic, id, at, address, logStart } of this.#came.values()) {
      const promised = this.#promises.get(topic, id);
      if (promised === undefined) continue;
      const { name, kind } = promised;
      const isFirstDeleted = kind === 'send' && (addresses.get(name) ?? Infinity) < logStart;
      addresses.set(name, address);
      yield { id: name, since: at, mayRepeat: isFirstDeleted || kind === 'retry' || kind === 'dead-letter' };
    }
  }

  #sighted({ topic, body, properties, physicalOffset }: MessageRecord, replica: GroupReplica): Sighting {
    const sighting = {
      topic,
      id: idOfText(body) ?? '?',
      at: this.#promises.now,
      address: physicalOffset,
      logStart: replica.logRange().start,
      lastTerm: replica.status().lastTerm,
    };
    const promised = this.#promises.get(topic, sighting.id);
    if (promised === undefined) return sighting;
    this.#promises.visible({ id: promised.name });
    if (decodeProperties(properties).get('note') !== promised.note)
      this.#reporter.report('content', `${promised.name} came to ${topic} with another property`);
    return sighting;
  }

  #count(address: number, sighting: Sighting): void {
    if (!this.#came.has(address)) this.#came.set(address, sighting);
  }

  #readingOf(replica: GroupReplica): Reading {
    const reading = this.#readings.get(replica) ?? {
      appliedIndex: 0,
      readTo: new WeakMap(),
      sightings: new Map(),
    };
    this.#readings.set(replica, reading);
    return reading;
  }
}

/** How many of the delayed messages and open half messages in its state this replica cannot read. */
export function unreadableCount({ timers, transactions, records }: GroupReplica): number {
  const addresses = [...transactions.open()].map(({ storedAt }) => storedAt);
  timers.visit(0, Infinity, (_due, address) => addresses.push(address) > 0);
  return addresses.filter((address) => records.readStoredRecord(address) === null).length;
}
