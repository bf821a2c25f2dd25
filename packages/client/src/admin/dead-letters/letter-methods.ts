import { Buffer } from 'node:buffer';
import { countOf, listed } from '@ledgermq/platform';
import { dlqTopicOf } from '@ledgermq/protocol';
import { badOptions, MQBrokerException, type MQError } from '../../errors.ts';
import { AccessDeniedException } from '../../network/access-denied.ts';
import type { Cluster } from '../cluster.ts';
import { groupsAreDown, notPossible } from '../errors.ts';
import type { Groups } from '../groups/groups.ts';
import type { Messages } from '../messages/messages.ts';
import type { QueueRange } from '../messages/queue-reader.ts';
import { originTopicOf, ownProperties } from '../messages/stored-message.ts';
import { COUNTED_AS, type DeadLetters, type LetterSelection, type ResendOptions } from './dead-letters.ts';
import * as read from './letter-arguments.ts';
import { failedAt, failureOf, meets } from './letter-filter.ts';
import type {
  CorrectionOptions,
  DeadLetterCorrection,
  DeadLetterDeletion,
  DeadLetterDescription,
  DeadLetterQuery,
  DeadLetterResendOptions,
  DeadLetterResendResult,
  DeadLetterSelection,
} from './letter-types.ts';
import type { CheckedLetter } from './resent-times.ts';

interface Parts {
  readonly cluster: Cluster;
  readonly groups: Groups;
  readonly messages: Messages;
  readonly deadLetters: DeadLetters;
}

/** The methods of `Admin` for dead letters. They check their arguments, and leave the work to `DeadLetters`, as the other tools do. */
export class LetterMethods {
  readonly #parts: Parts;
  readonly #ready: () => Promise<unknown>;

  /** @param ready waits for the cluster */
  constructor(parts: Parts, ready: () => Promise<unknown>) {
    this.#parts = parts;
    this.#ready = ready;
  }

  async list(group: string, query: DeadLetterQuery): Promise<DeadLetterDescription[]> {
    const { cluster, deadLetters } = this.#parts;
    const { filter, resent, limit } = read.readQuery(query, cluster.ports.clock.now());
    const queues = await this.#queuesOf(group, filter);
    if (resent === undefined)
      return Array.fromAsync(deadLetters.newest(group, queues, limit, filter), describeLetter);
    let found: DeadLetterDescription[] = [];
    for await (const one of deadLetters.all(group, queues, { where: (letter) => meets(letter, filter) })) {
      if ((one.resentAt !== null) !== resent) continue;
      if (found.push(describeLetter(one)) === 2 * limit) found = found.slice(limit);
    }
    return found.slice(-limit);
  }

  async resend(
    group: string,
    given: DeadLetterSelection,
    options: DeadLetterResendOptions,
  ): Promise<DeadLetterResendResult> {
    const selection = read.readSelection(given, read.FILTER, this.#parts.cluster.ports.clock.now());
    const resending = read.readOptions(options, read.RESENDING);
    return this.#resend(group, await this.#queuesOf(group, selection), selection, resending);
  }

  async correct<T>(
    group: string,
    id: string,
    correction: DeadLetterCorrection<T>,
    options: CorrectionOptions,
  ): Promise<DeadLetterResendResult> {
    const { body, topic } = read.readCorrection(correction);
    const resending = { ...read.readOptions(options, read.CORRECTING), body };
    const queues = await this.#queuesOf(group, { ids: [read.readText('the id', id)] });
    const letter = await this.#parts.deadLetters.require(id, group);
    const origin = originTopicOf(letter);
    if (topic !== null && topic !== origin)
      throw badOptions(`the dead letter ${id} is from ${origin ?? 'an unknown topic'}, not from ${topic}`);
    const result = await this.#resend(group, queues, { ids: [letter.offsetMsgId] }, resending);
    if (result.resent > 0 || resending.dryRun) return result;
    if (result.resentBefore === 0) throw notPossible(`the dead letter ${id} has been deleted`);
    throw notPossible(
      `the dead letter ${id} was resent before; { force: true } sends the correction as well`,
    );
  }

  async delete(
    group: string,
    given: DeadLetterSelection<DeadLetterDeletion>,
    options: { readonly dryRun?: boolean | undefined },
  ): Promise<{ readonly deleted: number }> {
    const { cluster, deadLetters } = this.#parts;
    const selection = read.readSelection(given, read.DELETION, cluster.ports.clock.now());
    const { dryRun } = read.readOptions(options, { dryRun: true });
    const queues = await this.#queuesOf(group, selection);
    // An id without a letter is no error, because an interrupted call may have deleted it.
    const letters =
      'ids' in selection
        ? deadLetters.withIds(selection.ids, group, () => undefined)
        : deadLetters.select(group, queues, selection);
    if (!dryRun) return { deleted: await deadLetters.delete(letters) };
    let deleted = 0;
    while ((await letters.next()).done !== true) deleted += 1;
    return { deleted };
  }

  async #resend(
    group: string,
    queues: readonly QueueRange[],
    selection: LetterSelection,
    options: ResendOptions,
  ): Promise<DeadLetterResendResult> {
    const counts = { resent: 0, resentBefore: 0, failed: 0 };
    let cause: MQError | null = null;
    let isInDoubt = false;
    for await (const one of this.#parts.deadLetters.resend(group, queues, selection, options)) {
      counts[COUNTED_AS[one.result]] += 1;
      if (one.result !== 'failed') continue;
      cause ??= one.error;
      isInDoubt ||= one.error.outcome === 'unknown';
    }
    if (cause instanceof AccessDeniedException && counts.resent === 0) throw cause;
    if (cause === null || options.dryRun) return counts;
    throw new MQBrokerException(
      `${countOf(counts.failed, 'dead letter')} could not be resent (${cause.message}), and ${counts.resent} could`,
      { outcome: isInDoubt || counts.resent > 0 ? 'unknown' : cause.outcome, cause },
    );
  }

  /** A filter must not miss the letters of a broker group that is down. */
  async #queuesOf(group: string, selection: LetterSelection): Promise<QueueRange[]> {
    const { cluster, messages, groups } = this.#parts;
    const topic = dlqTopicOf(read.readText('the group', group));
    await this.#ready();
    const down = 'ids' in selection ? [] : [...(await cluster.routes.lookUp(topic)).absent.keys()];
    if (down.length > 0)
      throw groupsAreDown(`${listed(down)} is down, and may have dead letters of ${group}`, down);
    const queues = await messages.ranges(topic);
    // Letters outlast their group, so it has to exist only if there are none.
    if (queues.length === 0) await groups.require(group);
    return queues;
  }
}

function describeLetter({ letter, resentAt }: CheckedLetter): DeadLetterDescription {
  const { offsetMsgId: id, msgId, tags, keys, shardingKey, body } = letter;
  return {
    id,
    msgId,
    topic: originTopicOf(letter),
    tags,
    keys,
    shardingKey,
    properties: Object.fromEntries(ownProperties(letter)),
    // A view would keep the whole response in memory.
    body: body && Buffer.from(body),
    ...failureOf(letter),
    failedAt: failedAt(letter),
    resentAt,
  };
}
