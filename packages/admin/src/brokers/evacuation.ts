import {
  MessageMover,
  type CheckedLetter,
  type LetterReaders,
  type QueueRange,
} from '@ledgermq/client/internal';
import { countOf } from '@ledgermq/platform';
import {
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  isSystemGroup,
  leavesFor,
  MOVED_MAX,
  RETRY_TOPIC_PREFIX,
  TopicPerm,
  type MessageRecord,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Progress } from '../task/task.ts';
import { usablePerm } from '../survey/topic-places.ts';
import { broadcasts, otherGroups, type Scaling } from './scaling.ts';

/** Of one batch of dead letters; a single one may be larger. */
const BYTES_MAX = 1024 * 1024;

/** Moves the delayed messages and dead letters of a closed broker group to the active ones, and counts them. */
export class Evacuation {
  timers = 0;
  deadLetters = 0;
  readonly #scaling: Scaling;
  readonly #source: string;
  readonly #mover: MessageMover;
  /** By topic and origin. */
  readonly #targets = new Map<string, readonly string[]>();

  constructor(scaling: Scaling, source: string) {
    this.#scaling = scaling;
    this.#source = source;
    this.#mover = new MessageMover(scaling.admin.cluster, source, {
      others: otherGroups(scaling.state, source),
      targetsOf: (topic, origin) => this.#targetsOf(topic, origin),
    });
  }

  /** Must be called when topics may have changed. */
  forgetTargets(): void {
    this.#targets.clear();
  }

  /** From a group that is open again it moves only those that were on their way. */
  async moveTimers(progress: Progress): Promise<void> {
    for (let count = await this.#mover.moveTimers(); count > 0; count = await this.#mover.moveTimers()) {
      this.timers += count;
      progress(`moved ${countOf(this.timers, 'delayed message')}`);
    }
  }

  /**
   * Moves the letters of each topic whose consumers have caught up.
   *
   * @param which `begun`: only of the consumer groups whose letters were on their way, without waiting for consumers
   * @param ignored consumer groups that are not waited for
   */
  async moveLetters(
    which: 'all' | 'begun',
    progress: Progress,
    ignored: readonly string[] = [],
  ): Promise<void> {
    const { topics } = this.#scaling.admin;
    for (const [topic] of await topics.list('all', [this.#source])) {
      if (!topic.startsWith(DLQ_TOPIC_PREFIX)) continue;
      const { queues } = await topics.stats(topic, [this.#source]);
      const ranges = queues
        .map(({ queue, minOffset, maxOffset }) => ({
          queue,
          from: minOffset,
          to: maxOffset,
        }))
        .filter(({ from, to }) => from < to);
      if (ranges.length === 0) continue;
      const readers = await this.#readersOf(topic, (group) => which === 'all' && !ignored.includes(group));
      if (readers !== null) await this.#moveLettersOf(topic, ranges, readers, which === 'all', progress);
    }
  }

  /** Null while an awaited group has a lag: it may be consuming letters that its offsets do not show yet. */
  async #readersOf(topic: string, isAwaited: (group: string) => boolean): Promise<LetterReaders | null> {
    const { admin, state } = this.#scaling;
    const all = [this.#source, ...otherGroups(state, this.#source)];
    const readers = new Map<string, (letter: MessageRecord) => boolean>();
    for (const group of await admin.topics.consumers(topic, all)) {
      if (isSystemGroup(group) || (await broadcasts(admin, group, all))) continue;
      const queues = await admin.offsets.byQueue(group, topic, [this.#source]);
      if (isAwaited(group) && queues.some(({ lag, setAside = 0 }) => lag + setAside > 0)) return null;
      const offsets = new Map(queues.map(({ queueId, consumerOffset }) => [queueId, consumerOffset]));
      readers.set(group, ({ queueId, queueOffset }) => queueOffset < (offsets.get(queueId) ?? 0));
    }
    return readers;
  }

  /** A letter that was resent stays behind: elsewhere nothing would tell that it was. */
  async #moveLettersOf(
    topic: string,
    ranges: readonly QueueRange[],
    readers: LetterReaders,
    wanted: boolean,
    progress: Progress,
  ): Promise<void> {
    const letters = this.#scaling.admin.deadLetters.all(topic.slice(DLQ_TOPIC_PREFIX.length), ranges);
    let last = -1;
    for await (const batch of batchesOf(letters)) {
      const records = batch.filter(({ resentAt }) => resentAt === null).map(({ letter }) => letter.record);
      if (!wanted && last < 0 && !(await this.#mover.hasCopied(records))) return;
      if (last < 0) await this.#ensureGroups([...readers.keys()], await this.#targetsOf(topic, null));
      await this.#mover.copyLetters(records, readers);
      last = Math.max(last, ...batch.map(({ letter }) => letter.record.physicalOffset));
      // Only within one queue have all earlier letters been copied.
      if (ranges.length === 1) await this.#mover.releaseLetters(topic, last);
      this.deadLetters += records.length;
      progress(`moved ${countOf(this.deadLetters, 'dead letter')}`);
    }
    if (ranges.length > 1 && last >= 0) await this.#mover.releaseLetters(topic, last);
  }

  async #targetsOf(topic: string, origin: string | null): Promise<readonly string[]> {
    const key = `${topic} ${origin ?? ''}`;
    const targets = this.#targets.get(key) ?? (await this.#findTargets(topic, origin));
    this.#targets.set(key, targets);
    return targets;
  }

  async #findTargets(topic: string, origin: string | null): Promise<readonly string[]> {
    const active = otherGroups(this.#scaling.state, this.#source, 'active');
    // Consumers that take leases ask only the brokers of the original topic for its retries.
    const ofOrigin = origin === null ? [] : await this.#readable(origin, active);
    const candidates = ofOrigin.length > 0 ? ofOrigin : active;
    const found = await this.#readable(topic, candidates);
    const [first] = found.length > 0 ? found : candidates;
    // The letters of a consumer group stay together, in their order.
    if (first !== undefined && topic.startsWith(DLQ_TOPIC_PREFIX)) return [first];
    if (found.length > 0) return found;
    if (first === undefined || !isRetryTopic(topic))
      throw new CommandError(
        `no active broker group has readable queues of ${topic}, for which delayed messages wait`,
      );
    const { groups } = this.#scaling.admin;
    const [{ config }] = await groups.require(topic.slice(RETRY_TOPIC_PREFIX.length), [this.#source]);
    await groups.replace({ brokerName: first, config });
    return [first];
  }

  async #readable(topic: string, brokers: readonly string[]): Promise<string[]> {
    const places = await this.#scaling.admin.topics.find(topic, brokers);
    return places.flatMap(({ brokerName, config }) =>
      (usablePerm(config) & TopicPerm.read) === 0 || leavesFor(config.attributes) !== null ? [] : brokerName,
    );
  }

  /** A target notes what was consumed only for the groups that it has. */
  async #ensureGroups(names: readonly string[], targets: readonly string[]): Promise<void> {
    const { groups } = this.#scaling.admin;
    for (const name of names) {
      const [own] = await groups.get(name, [this.#source]);
      for (const brokerName of targets)
        if (own !== undefined && (await groups.get(name, [brokerName])).length === 0)
          await groups.replace({ ...own, brokerName });
    }
  }
}

async function* batchesOf(letters: AsyncIterable<CheckedLetter>): AsyncGenerator<CheckedLetter[]> {
  let batch: CheckedLetter[] = [];
  let bytes = 0;
  for await (const one of letters) {
    const { body, properties } = one.letter.record;
    const size = body.length + properties.length;
    if (batch.length === MOVED_MAX || (batch.length > 0 && bytes + size > BYTES_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(one);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
