import { crc32 } from 'node:zlib';
import type { BrokerMachine, GroupReplica, ReplicaInspection } from '@ledgermq/broker';
import { QueueUnits, type ConsumeQueueStore, type DedupWindow } from '@ledgermq/store';
import type { Reporter } from '../record/reporter.ts';
import type { Member } from '../world/member.ts';
import { queuesOf } from './final-logs.ts';
import { rebuildState, type RebuiltState } from './rebuilt-state.ts';

/** The reference for a replica's state. */
type Reference = Pick<RebuiltState, 'machine' | 'derived'>;
type KeyBlocks = ReadonlyMap<string, { readonly keys: Buffer; readonly expiresAt: number }>;

/**
 * - equal-state: the replicated tables of a replica are those obtained by applying the log to an empty
 *   state machine.
 * - index-intact: the same for its ConsumeQueue and its deduplication window.
 *
 * If the start of every log was deleted by retention, the replicas are compared with each other.
 */
export async function checkEqualStates(
  group: string,
  members: readonly Member[],
  reporter: Reporter,
): Promise<void> {
  const running = members.flatMap(({ id, replica }) => (replica === null ? [] : [{ id, replica }]));
  const whole = running.find(({ replica }) => replica.inspect().log.firstIndex() === 1);
  const source = (whole ?? running[0])?.replica.inspect();
  if (source === undefined) return;
  const index = source.machineIndex();
  const rebuilt = whole === undefined ? null : await rebuildState(source.log, index);
  for (const { id, replica } of running) {
    // Replicas at another entry are reported by the convergence check.
    if (replica.inspect().machineIndex() !== index) continue;
    compareWith(rebuilt ?? source, replica, (checker, what) => {
      reporter.report(checker, `${group}: ${id} ${what}`);
    });
  }
  await rebuilt?.close();
}

/** The states after one in so many entries are compared. */
const SAMPLE_ENTRIES = 16;

/**
 * equal-state: replicas that have applied the same entry are in the same state. The final comparison cannot show that for state
 * that is gone by then, such as leases.
 */
export class StateSamples {
  readonly #group: string;
  readonly #reporter: Reporter;
  /** By index and hash of the entry. */
  readonly #samples = new Map<string, { readonly by: string; readonly lines: readonly string[] }>();
  readonly #sampledAt = new Map<string, number>();

  constructor(group: string, reporter: Reporter) {
    this.#group = group;
    this.#reporter = reporter;
  }

  saw(member: string, { machine, machineIndex, log }: ReplicaInspection): void {
    const index = machineIndex();
    if (index % SAMPLE_ENTRIES !== 0 || this.#sampledAt.get(member) === index) return;
    this.#sampledAt.set(member, index);
    const position = log.positionAt(index);
    if (position === null) return;
    const key = `${index} ${position.hash}`;
    const lines = describeMachine(machine);
    const first = this.#samples.get(key) ?? { by: member, lines };
    this.#samples.set(key, first);
    const difference = firstLineDifference(lines, first.lines);
    if (difference === null) return;
    this.#reporter.report(
      'equal-state',
      `${this.#group}: after entry ${index} ${member} holds ${difference.own}; ${first.by} held ${difference.other}`,
    );
  }
}

function compareWith(
  reference: Reference,
  replica: GroupReplica,
  fail: (checker: string, what: string) => void,
): void {
  const { machine, derived } = replica.inspect();
  const difference = firstLineDifference(describeMachine(machine), describeMachine(reference.machine));
  if (difference !== null) fail('equal-state', `holds ${difference.own}; the log makes ${difference.other}`);
  for (const { number, topicName, queueId } of queuesOf(replica)) {
    const place = compareQueue(number, derived.consumeQueues, reference.derived.consumeQueues);
    if (place !== null)
      fail('index-intact', `has a queue ${topicName}/${queueId} that differs from the log: ${place}`);
  }
  const entry = compareIds(derived.dedupWindow, reference.derived.dedupWindow);
  if (entry !== null) fail('index-intact', `has a deduplication window that differs from the log: ${entry}`);
}

/** A description of the state, one line per item; equal for equal states. */
export function describeMachine(machine: BrokerMachine): string[] {
  const lines = [
    `bootstrapped ${machine.bootstrapped}, settings ${JSON.stringify(machine.settings)}`,
    `${machine.queueCount} queues, next topic ${machine.topics.nextNumber}`,
    `versions ${JSON.stringify(machine.topics.dataVersion)} ${JSON.stringify(machine.groups.dataVersion)}`,
    `limits ${JSON.stringify(machine.limits.current)}`,
    `unanswered sends ${JSON.stringify(machine.unansweredSends)}`,
  ];
  for (const config of machine.topics.all()) {
    const topic = machine.topics.topic(config.topicName);
    const queues = [...(topic?.queues.all() ?? [])].map(({ queueId, number }) => `${queueId}:${number}`);
    lines.push(`topic ${topic?.number ?? -1} ${stableJson(config)} queues ${queues.join(' ')}`);
    const {
      expiredBefore = 0,
      releasedBefore = 0,
      awaitsNoGroup = false,
      leftAt = 0,
      purge,
    } = topic?.queues ?? {};
    if (releasedBefore > 0 || awaitsNoGroup || leftAt > 0)
      lines.push(`release of ${config.topicName}: ${releasedBefore} ${awaitsNoGroup} ${leftAt}`);
    if (expiredBefore > 0)
      lines.push(`expiry of ${config.topicName}: ${expiredBefore} ${stableJson(purge ?? {})}`);
  }
  for (const config of machine.groups.all()) lines.push(`group ${stableJson(config)}`);
  for (const { group, topic, queueId, offset } of machine.offsets.all()) {
    const missed = machine.offsets.missedIn(group, topic, queueId);
    lines.push(`offset of ${group} in ${topic}/${queueId}: ${offset}`);
    const rejectedTo = machine.offsets.rejectedTo(group, topic, queueId);
    if (rejectedTo > 0) lines.push(`rejected by ${group} in ${topic}/${queueId}: up to ${rejectedTo}`);
    if (missed !== undefined) lines.push(`missed by ${group} in ${topic}: ${stableJson(missed)}`);
  }
  for (const { group, topic, queueId, clientId } of machine.queueLocks.all())
    lines.push(`lock of ${group} in ${topic}/${queueId}: ${clientId}`);
  for (const record of machine.users.records.all()) lines.push(`user ${JSON.stringify(record)}`);
  return [
    ...lines,
    ...describeWaiting(machine),
    ...describeMoves(machine),
    ...describeLeases(machine),
    ...describeKeys(machine),
    ...describeSchedules(machine),
  ].sort();
}

function* describeWaiting({ waiting, transactions, runs }: BrokerMachine): IterableIterator<string> {
  for (const ofQueue of runs.all()) for (const run of ofQueue) yield `run ${stableJson(run)}`;
  yield `${waiting.size} delayed messages`;
  for (const one of [...transactions.open(), ...transactions.parked()])
    yield `transaction ${stableJson(one)}`;
}

function* describeMoves({
  retirement,
  keyEpochs,
  deletedLetters,
  resentLetters,
}: BrokerMachine): IterableIterator<string> {
  yield `closed ${retirement.closed}, inherited ${retirement.hasInherited}`;
  for (const epochs of keyEpochs.all()) yield `key epochs ${stableJson(epochs)}`;
  for (const [queue, deleted] of deletedLetters.all())
    yield `dead letters of queue ${queue}: from ${deleted.start}, ${deleted.countFrom(deleted.start)} deleted`;
  for (const { queueIdentity, block, times } of resentLetters.all())
    yield `resent letters of queue ${queueIdentity}, block ${block}: ${times.join()}`;
}

function* describeLeases({ leases, subscriptions }: BrokerMachine): IterableIterator<string> {
  yield `leases: ${leases.count} with ${leases.bytes} bytes`;
  for (const { group, name } of leases.owners()) yield `lease owner ${name} of ${group}`;
  for (const { group, topic, interests, startsAt = 0 } of subscriptions.all())
    yield `subscription of ${group} to ${topic}: ${interests.map(stableJson).join()}${startsAt > 0 ? ` from ${startsAt}` : ''}`;
  for (const queue of leases.all()) {
    const { group, topic, queueId, next, heldCount, rows, cursors, backlogs, copies } = queue;
    const place = `${group} in ${topic}/${queueId}`;
    yield `leased queue of ${place}: next ${next}, ${heldCount} held, ${rows.suspectCount} suspects, order ${rows.strictestOrder}`;
    for (const cursor of cursors.all()) yield `cursor of ${place}: ${stableJson(cursor)}`;
    yield `backlogs of ${place}: revision ${backlogs.revision}, ${stableJson(backlogs.all)}`;
    for (const lease of queue.list(0, Infinity)) {
      const slot = rows.find(lease.offset);
      const more = `key ${rows.key(slot)} marks ${rows.marks(slot)} size ${rows.size(slot)} copy ${copies?.get(lease.offset)}`;
      yield `lease of ${place}: ${JSON.stringify(lease)} ${more}`;
    }
  }
}

/** The table offers no way to list its keys, so this reads its blocks. Their order decides which keys it forgets first. */
function* describeKeys({ deduplicationKeys }: BrokerMachine): IterableIterator<string> {
  yield `deduplication keys: ${deduplicationKeys.count} of ${deduplicationKeys.countMax}`;
  for (const keys of deduplicationKeys.all()) {
    const { topic, topicNumber, count, blocks } = keys as typeof keys & { readonly blocks: KeyBlocks };
    const sums = [...blocks].map(([row, block]) => `${row}:${crc32(block.keys)} until ${block.expiresAt}`);
    yield `deduplication keys of ${topic} ${topicNumber}: ${count} in ${sums.join(', ')}`;
  }
}

function* describeSchedules({ schedules }: BrokerMachine): IterableIterator<string> {
  yield `schedules: ${schedules.size}`;
  for (const schedule of schedules.all())
    yield `schedule ${stableJson({ ...schedule, body: crc32(schedule.body) })}`;
}

/** Does not depend on the order in which the fields of an object were set. */
function stableJson(value: object): string {
  return JSON.stringify(value, (_key, item: unknown) => {
    if (item instanceof Map) return [...(item as Map<unknown, unknown>)];
    if (typeof item !== 'object' || item === null || Array.isArray(item)) return item;
    return Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

function firstLineDifference(
  own: readonly string[],
  other: readonly string[],
): { readonly own: string; readonly other: string } | null {
  const at = own.findIndex((line, place) => line !== other[place]);
  if (at < 0 && own.length === other.length) return null;
  const place = at < 0 ? own.length : at;
  return { own: own[place] ?? 'nothing more', other: other[place] ?? 'nothing more' };
}

const UNITS_PER_READ = 256;

/** The first difference between two indexes of one queue, in their common range; null if there is none. */
export function compareQueue(
  number: number,
  own: ConsumeQueueStore,
  other: ConsumeQueueStore,
): string | null {
  const next = own.nextOffset(number);
  if (next !== other.nextOffset(number)) return `it ends at ${next}, not ${other.nextOffset(number)}`;
  const mine = new QueueUnits(UNITS_PER_READ);
  const theirs = new QueueUnits(UNITS_PER_READ);
  for (let offset = Math.max(own.minOffset(number), other.minOffset(number)); offset < next;) {
    const count = own.read(number, offset, UNITS_PER_READ, mine);
    if (count === 0 || other.read(number, offset, count, theirs) !== count)
      return `offset ${offset} cannot be read`;
    for (let at = 0; at < count; at += 1) {
      const same =
        mine.addresses[at] === theirs.addresses[at] &&
        mine.sizes[at] === theirs.sizes[at] &&
        mine.tagsCodes[at] === theirs.tagsCodes[at] &&
        mine.storeTimestamps[at] === theirs.storeTimestamps[at];
      if (!same) return `offset ${offset + at} points elsewhere`;
    }
    offset += count;
  }
  return null;
}

/** The first difference between two deduplication windows, including hidden entries and variants; null if there is none. */
export function compareIds(own: DedupWindow, other: DedupWindow): string | null {
  if (own.size !== other.size) return `it has ${own.size} entries, not ${other.size}`;
  for (let place = 0; place < own.size; place += 1) {
    const [mine, theirs] = [own.entryWords(place), other.entryWords(place)];
    if (mine.some((word, at) => word !== theirs[at])) return `entry ${place} of ${own.size} is another one`;
  }
  return null;
}
