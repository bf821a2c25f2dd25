import { recordQueueId, type TopicConfig } from '@ledgermq/protocol';
import { BrokerError } from '../errors.ts';
import type { Command, CommandBatch, CommandOf } from './command.ts';
import type { EntryRules } from './earlier-rules.ts';
import { partsOfRecord, recordSizeAt, type EntryBody } from './entry-body.ts';
import { destinationOf, NO_ORIGIN, stillExists } from './incarnation.ts';
import type { LeaseTable } from './tables/leases/lease-table.ts';
import { machineLimits } from './machine-limits.ts';
import { RecordFate } from './record-outcomes.ts';
import type { RetirementTable } from './tables/retirement.ts';
import type { CommandReply } from './table.ts';
import { queueCountOf, type TopicTable } from './tables/topics.ts';
import type { WaitingRecords } from './tables/waiting-records.ts';
import type { TransactionTable } from './tables/transactions.ts';

/**
 * Commands that an atomic entry may contain. Their result must be known before they are applied: `judge` has to check every
 * reason for which the machine could reject the command.
 */
export type AtomicCommand = CommandOf<'putTopic' | 'removeTimers' | 'acceptMoved' | 'deadLetterLease'>;

/** The result of every command and record of a rejected atomic entry. */
export interface AtomicRefusal {
  readonly reply: CommandReply;
  readonly fate: RecordFate;
}

/** The tables that may reject a part of an atomic entry. */
export interface JudgingTables {
  readonly configuration: { readonly rules: Pick<EntryRules, 'incarnations'> };
  readonly topics: Pick<TopicTable, 'judge' | 'topic' | 'incarnationOf'>;
  readonly transactions: Pick<TransactionTable, 'stepOf' | 'refusalOf'>;
  readonly waiting: Pick<WaitingRecords, 'has' | 'full' | 'size'>;
  readonly retirement: Pick<RetirementTable, 'hasAccepted'>;
  readonly leases: Pick<LeaseTable, 'has'>;
}

/**
 * Checks an atomic entry before any part of it is applied. Returns null if the machine will accept every command, and
 * store every record or recognise it as a duplicate.
 *
 * @param takenQueues the queue numbers that are in use
 */
export function atomicRefusal(
  { commands, timers }: Pick<CommandBatch, 'commands' | 'timers'>,
  frame: Buffer,
  body: EntryBody,
  state: JudgingTables,
  takenQueues: number,
): AtomicRefusal | null {
  const [command, ...others] = commands;
  // One command only: with several, the check would have to count the topics that they create together.
  if (command === undefined || !isAtomicCommand(command) || others.length > 0)
    throw new BrokerError(
      'ENTRY_INVALID',
      'an atomic entry holds other commands than this program knows there',
    );
  const change = judge(command, state);
  if (command.type === 'putTopic' && timers !== null && state.waiting.full)
    return { reply: 'limit-exceeded', fate: RecordFate.INVALID };
  if (change === 'invalid' || change === 'limit-exceeded')
    return { reply: change, fate: RecordFate.TOPIC_MISSING };
  const changed = command.type === 'putTopic' && change === 'changed' ? command.topic : null;
  const origins = command.type === 'removeTimers' ? (command.origins ?? []) : [];
  return recordsRefusal(frame, body, state, takenQueues, changed, origins);
}

/**
 * Null if the machine will store each of these records or recognise it as a duplicate, unless there is no room for its timer.
 *
 * @param changed a topic that is created or changed first
 * @param replaced see `RemoveTimers.origins`
 */
export function recordsRefusal(
  frame: Buffer,
  { recordsAt, recordsEnd }: Pick<EntryBody, 'recordsAt' | 'recordsEnd'>,
  state: JudgingTables,
  takenQueues: number,
  changed: TopicConfig | null = null,
  replaced: readonly number[] = [],
): AtomicRefusal | null {
  let queuesMax = takenQueues;
  const origins = replaced.values();
  for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) {
    const parts = partsOfRecord(frame, at);
    const name = frame.toString('utf8', parts.topicAt, parts.topicAt + parts.topicBytes);
    const held = state.topics.topic(name);
    const queueId = recordQueueId(frame, at);
    const queueCount = name === changed?.topicName ? queueCountOf(changed) : (held?.queueCount ?? 0);
    if (queueId < 0 || queueId >= queueCount) return { reply: 'invalid', fate: RecordFate.TOPIC_MISSING };
    const step = state.transactions.stepOf(frame, at, name);
    const fate = step === null ? null : state.transactions.refusalOf(step, name);
    if (fate !== null) return { reply: 'limit-exceeded', fate };
    const destination = destinationOf(name, frame, parts);
    const origin = origins.next().value ?? step?.ends ?? step?.moves ?? NO_ORIGIN;
    const belongs = destination === changed?.topicName || stillExists(state.topics, destination, origin);
    if (!belongs && state.configuration.rules.incarnations)
      return { reply: 'invalid', fate: RecordFate.TOPIC_MISSING };
    // Two records of one new queue are counted twice. That only rejects an entry slightly too early.
    if (held?.queues.get(queueId) === undefined) queuesMax += 1;
  }
  return queuesMax > machineLimits.queuesMax ? { reply: 'invalid', fate: RecordFate.INVALID } : null;
}

function isAtomicCommand(command: Command): command is AtomicCommand {
  const { type } = command;
  return (
    type === 'putTopic' || type === 'removeTimers' || type === 'acceptMoved' || type === 'deadLetterLease'
  );
}

/** The expected result of a command. */
function judge(command: AtomicCommand, { topics, waiting, retirement, leases }: JudgingTables): CommandReply {
  if (command.type === 'putTopic') return topics.judge(command.topic, command);
  if (command.type === 'deadLetterLease') return leases.has(command) ? 'changed' : 'invalid';
  if (command.type === 'acceptMoved') {
    if (waiting.size + command.keys.length > machineLimits.timersMax) return 'limit-exceeded';
    return command.keys.some((key) => retirement.hasAccepted(key)) ? 'invalid' : 'changed';
  }
  // A message that was delivered or recalled meanwhile must not be delivered again.
  return command.timers.every((timer) => waiting.has(timer)) ? 'changed' : 'invalid';
}
