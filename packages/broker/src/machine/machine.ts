import { ledgermq } from '#generated/command.js';
import {
  bytesMatch,
  DLQ_TOPIC_PREFIX,
  recordQueueId,
  recordStoreTimestamp,
  retryTopicOf,
  type RecordParts,
} from '@ledgermq/protocol';
import { ENTRY_HEADER_BYTES, EntryKind, entryBody, type Entry } from '@ledgermq/raft';
import type { ConsumeQueueStore, DedupWindow, TimerIndex } from '@ledgermq/store';
import { BrokerError } from '../errors.ts';
import { Arrivals } from './arrivals.ts';
import { attributesWithinLimits, equalAttributes, normalizeAttributes } from './attributes.ts';
import { atomicRefusal } from './atomic-entry.ts';
import { ClusterVersion, clusterVersionOf, formatVersionOf, requireSupported } from './cluster-version.ts';
import { decodeCommandBatch, MACHINE_VERSION, type Command, type OffsetCommit } from './command.ts';
import {
  readSettings,
  equalAddresses,
  equalCounts,
  settingsOf,
  type MachineSettings,
} from './machine-settings.ts';
import { ConsumerOffsetTable } from './consumer-offsets.ts';
import { restoreDataVersion } from './data-version.ts';
import { locateBody, partsOfRecord, recordSizeAt, type EntryBody } from './entry-body.ts';
import { readWallClocks } from './entry-timers.ts';
import { hasExpired } from './group-expiry.ts';
import { destinationOf, NO_ORIGIN, stillExists } from './incarnation.ts';
import { machineLimits } from './machine-limits.ts';
import { readInt64 } from './proto-int64.ts';
import { QueueLockTable } from './queue-lock-table.ts';
import { ReceivedMessages, type Queue } from './queues.ts';
import { RecordFate, RecordOutcomes } from './record-outcomes.ts';
import { RecordProperties } from './record-properties.ts';
import { SendDeduplication } from './send-deduplication.ts';
import { rowPrefix, StateChangeList, type CheckpointChanges, type StateChanges } from './state-row.ts';
import { SubscriptionGroupTable } from './subscription-groups.ts';
import { RemovedQueues } from './removed-queues.ts';
import { TopicTable, type Topic } from './topics.ts';
import { UNKNOWN_TIME, WaitingRecords } from './waiting-records.ts';
import { holdsTransactions, TransactionTable } from './transactions.ts';

/** Result of a command; the same on every replica. */
export type CommandReply = 'changed' | 'unchanged' | 'invalid' | 'limit-exceeded';

/** Derived data that the state machine writes. It is restored together with the rows of the machine. */
export interface MachineStores {
  readonly consumeQueues: ConsumeQueueStore;
  readonly dedupWindow: DedupWindow;
  readonly timers: TimerIndex;
}

/** Version of states that have contained delayed messages. A release without support for them would lose them. */
const TIMER_ROW_VERSION = 4;
const NO_REPLIES: readonly CommandReply[] = [];

/**
 * The replicated state of a broker group, a deterministic function of the applied entries. It assigns queue offsets and
 * recognises repeated sends. It reads no clock and does no I/O. An exception means that this release cannot apply the
 * log any further.
 */
export class BrokerMachine {
  readonly topics: TopicTable = new TopicTable();
  readonly groups: SubscriptionGroupTable = new SubscriptionGroupTable();
  readonly offsets: ConsumerOffsetTable = new ConsumerOffsetTable((topic, queueId) => {
    const queue = this.queue(topic, queueId);
    return queue === undefined ? 0 : this.#stores.consumeQueues.nextOffset(queue.number);
  });
  readonly transactions: TransactionTable = new TransactionTable(
    () => this.clusterVersion >= ClusterVersion.V3,
  );
  readonly queueLocks: QueueLockTable = new QueueLockTable();
  readonly arrivals: Arrivals = new Arrivals();
  /** Results of the records of the last applied entry. */
  readonly outcomes: RecordOutcomes = new RecordOutcomes();
  /** Messages that are delivered later. */
  readonly waiting: WaitingRecords;
  /** Total over all topics. */
  readonly received: ReceivedMessages = new ReceivedMessages();
  readonly #stores: MachineStores;
  readonly #countedFrom: number;
  readonly #repeated: SendDeduplication;
  readonly #properties: RecordProperties = new RecordProperties();
  #settings: MachineSettings = { enableSendDeduplication: true };
  #bootstrapped = false;
  #clusterVersion: number = ClusterVersion.LOWEST;
  /** Indexed by queue number; undefined for queues of deleted topics. */
  readonly #queuesByNumber: (Queue | undefined)[] = [];
  readonly #removedQueues = new RemovedQueues();
  #nextQueueNumber = 0;
  #messages = 0;
  #rowDirty = false;
  /** Body of the last applied membership entry. */
  #membership: Buffer | null = null;
  #membershipDirty = false;
  /** Topic of the last record. Most records of an entry belong to few topics. */
  #lastTopic: Topic | null = null;

  /** @param countedFrom only messages with this store time or a later one count as received. */
  constructor(stores: MachineStores, countedFrom = 0) {
    this.#stores = stores;
    this.#countedFrom = countedFrom;
    this.#repeated = new SendDeduplication(stores);
    this.waiting = new WaitingRecords(stores);
  }

  /** Whether a client may still repeat a send of an earlier term. */
  get earlierSendsOpen(): boolean {
    return this.#repeated.unanswered.any;
  }

  /** The sends that clients may still repeat, in the format of a checkpoint. */
  get unansweredSends(): ledgermq.machine.UnansweredSends.$Properties {
    return this.#repeated.unanswered.toProto();
  }

  /** The `ClusterVersion` whose rules apply to the next entry. */
  get clusterVersion(): number {
    return this.#clusterVersion;
  }

  /** Whether the system topics and groups have been created. */
  get bootstrapped(): boolean {
    return this.#bootstrapped;
  }

  /** Body of the last applied membership entry; null while the group still has its initial members. */
  get membership(): Buffer | null {
    return this.#membership;
  }

  get settings(): MachineSettings {
    return this.#settings;
  }

  /** Queues that have ever received a message. */
  get queueCount(): number {
    return this.#nextQueueNumber;
  }

  /** Messages stored since this object was created. */
  get messageCount(): number {
    return this.#messages;
  }

  /** Applies one entry and returns the results of its commands; those of its records are in `outcomes`. */
  apply(entry: Entry): readonly CommandReply[] {
    this.outcomes.clear();
    if (this.#repeated.unanswered.entered(entry.term, entry.address)) this.#rowDirty = true;
    if (this.#removedQueues.dropSome(this.#stores.consumeQueues)) this.#rowDirty = true;
    if (entry.kind === EntryKind.Membership) this.#putMembership(entryBody(entry));
    if (entry.kind !== EntryKind.Data) return NO_REPLIES;
    const { frame } = entry;
    const body = locateBody(frame, ENTRY_HEADER_BYTES);
    const batch =
      body.commandsAt === frame.length ? null : decodeCommandBatch(frame.subarray(body.commandsAt));
    if (batch?.atomic === true) {
      const refusal = atomicRefusal(batch, frame, body, this, this.#nextQueueNumber);
      if (refusal !== null) {
        this.#refuseRecords(refusal.fate, entry, body);
        return batch.commands.map(() => refusal.reply);
      }
    }
    this.#repeated.enterEntry(batch?.senders ?? null);
    if (this.waiting.enterEntry(entry, batch)) this.#rowDirty = true;
    const replies =
      batch === null ? NO_REPLIES : batch.commands.map((command) => this.#applyCommand(command, entry));
    this.#lastTopic = null;
    for (let at = body.recordsAt; at < body.recordsEnd;) {
      const size = recordSizeAt(frame, at, body.recordsEnd);
      this.#applyRecord(frame, at, size, entry.address + at);
      at += size;
    }
    return replies;
  }

  /** Returns the rows changed since the last call, for one checkpoint. */
  takeChanges(): CheckpointChanges {
    const changes = new StateChangeList();
    const topicsChanged = this.topics.takeChanges();
    const groupsChanged = this.groups.takeChanges();
    const transactionsChanged = this.transactions.takeChanges();
    const recallsChanged = this.waiting.recalls.takeChanges();
    const locksChanged = this.queueLocks.takeChanges();
    this.offsets.takeChanges(changes);
    if (
      this.#rowDirty ||
      topicsChanged ||
      groupsChanged ||
      transactionsChanged ||
      recallsChanged ||
      locksChanged ||
      changes.puts.length + changes.deletes.length > 0
    ) {
      changes.put(rowPrefix.machine, this.#encodeRow());
    }
    this.#rowDirty = false;
    if (this.#membershipDirty && this.#membership !== null)
      changes.put(rowPrefix.membership, this.#membership);
    this.#membershipDirty = false;
    const { puts, deletes } = changes;
    return { puts, deletes, more: () => this.#nextChanges() };
  }

  /** Replaces the state with the rows of a checkpoint or snapshot. */
  restore(rows: Iterable<{ readonly key: Buffer; readonly value: Buffer }>): void {
    this.#reset();
    for (const { key, value } of rows) {
      const name = key.toString();
      if (name === rowPrefix.machine) this.#restoreRow(value);
      else if (name === rowPrefix.membership) this.#membership = value;
      else if (name.startsWith(rowPrefix.topic)) this.topics.restoreRow(value);
      else if (name.startsWith(rowPrefix.subscriptionGroup)) this.groups.restoreRow(value);
      else if (name.startsWith(rowPrefix.consumerOffset)) this.offsets.restoreRow(value);
      else if (name.startsWith(rowPrefix.transaction)) this.transactions.restoreRow(value);
      else if (name.startsWith(rowPrefix.endedTransaction))
        this.transactions.receipts.restoreRow(name, value);
      else if (name.startsWith(rowPrefix.recall)) this.waiting.recalls.restoreRow(name, value);
      else if (name.startsWith(rowPrefix.queueLock)) this.queueLocks.restoreRow(value);
      else
        throw new BrokerError('STORE_FAILED', `the state database contains an unknown kind of row: ${name}`);
    }
    for (const { topicName } of this.topics.all()) {
      const queues = this.topics.topic(topicName)?.queues.all() ?? [];
      for (const queue of queues) this.#queuesByNumber[queue.number] = queue;
    }
    this.offsets.restored();
    this.transactions.restored();
    this.waiting.recalls.restored();
  }

  /** The queue with this id; undefined if it has never received a message. */
  queue(topicName: string, queueId: number): Queue | undefined {
    return this.topics.topic(topicName)?.queues.get(queueId);
  }

  #nextChanges(): StateChanges | null {
    return (
      this.topics.nextChanges() ??
      this.groups.nextChanges() ??
      this.offsets.nextChanges() ??
      this.transactions.nextChanges() ??
      this.waiting.recalls.nextChanges() ??
      this.queueLocks.nextChanges()
    );
  }

  #reset(): void {
    this.topics.reset();
    this.groups.reset();
    this.offsets.reset();
    this.transactions.reset();
    this.waiting.recalls.reset();
    this.queueLocks.reset();
    this.outcomes.clear();
    this.#repeated.unanswered.reset();
    this.#settings = { enableSendDeduplication: true };
    this.#bootstrapped = false;
    this.#clusterVersion = ClusterVersion.LOWEST;
    this.#queuesByNumber.length = 0;
    this.#nextQueueNumber = 0;
    this.#removedQueues.restore([]);
    this.waiting.restore(UNKNOWN_TIME);
    this.#rowDirty = false;
    this.#membership = null;
    this.#membershipDirty = false;
    this.#lastTopic = null;
  }

  #putMembership(body: Buffer): void {
    this.#membership = Buffer.from(body);
    this.#membershipDirty = true;
  }

  #refuseRecords(fate: RecordFate, { frame, address }: Entry, { recordsAt, recordsEnd }: EntryBody): void {
    for (let at = recordsAt; at < recordsEnd; at += recordSizeAt(frame, at, recordsEnd)) {
      this.outcomes.add(fate, recordQueueId(frame, at), 0, address + at);
    }
  }

  #applyCommand(command: Command, entry: Entry): CommandReply {
    const incarnation = this.#clusterVersion >= ClusterVersion.V3 ? entry.address : 0;
    switch (command.type) {
      case 'putTopic':
        return this.topics.put(command.topic, command, incarnation);
      case 'deleteTopic':
        return this.#deleteTopic(command.topicName, command.timestamp);
      case 'putSubscriptionGroup':
        return this.groups.put(command.group, command, incarnation);
      case 'deleteSubscriptionGroup':
        return this.#deleteGroup(command.groupName, command.cleanOffset, command.timestamp);
      case 'passGroupTime':
        this.groups.passTime(command.elapsedMs, command.used);
        this.#rowDirty = true;
        return 'changed';
      case 'expireSubscriptionGroups': {
        const expired = command.names.filter((name) => hasExpired(name, command, this.groups, this.offsets));
        for (const name of expired) this.#deleteGroup(name, true, command.timestamp);
        return expired.length > 0 ? 'changed' : 'unchanged';
      }
      case 'commitOffsets': {
        let reply: CommandReply = 'unchanged';
        for (const commit of command.commits) {
          const change = this.#commitOffset(commit, command.force);
          if (change !== 'unchanged') reply = change;
        }
        return reply;
      }
      case 'endTransactions':
        return anyChanged(command.addresses, (address) => this.transactions.end(address, command.fromCheck));
      case 'countTransactionChecks':
        return anyChanged(command.addresses, (address) => this.transactions.countCheck(address));
      case 'confirmAnswers':
        this.#repeated.unanswered.answered(command.storedBefore, command.earlierTerms);
        this.#rowDirty = true;
        return 'changed';
      case 'removeTimers':
        this.#rowDirty = true;
        return this.waiting.remove(command, entry) ? 'changed' : 'unchanged';
      case 'recallTimer':
        return this.waiting.recall(command) ? 'changed' : 'unchanged';
      case 'lockQueues':
      case 'unlockQueues':
        return this.queueLocks.apply(command);
      case 'raiseClusterVersion':
        requireSupported(command.version, 'ENTRY_INVALID');
        if (command.version <= this.#clusterVersion) return 'unchanged';
        this.#clusterVersion = command.version;
        this.#rowDirty = true;
        return 'changed';
      case 'putSettings':
        return this.#putSettings(command.settings);
      case 'bootstrap': {
        if (this.#bootstrapped) return 'unchanged';
        this.#bootstrapped = true;
        this.#rowDirty = true;
        this.#settings = command.settings;
        const creation = { autoCreate: true, timestamp: command.timestamp };
        for (const topic of command.topics) this.topics.put(topic, creation, incarnation);
        for (const group of command.groups) this.groups.put(group, creation, incarnation);
        return 'changed';
      }
    }
  }

  /**
   * The topic or the group may have been deleted after the commit was proposed. Storing the offset would make a group
   * skip messages that it has not consumed.
   */
  #commitOffset(commit: OffsetCommit, force: boolean): CommandReply {
    const { topic, group, topicIncarnation = NO_ORIGIN, groupIncarnation } = commit;
    if (!stillExists(this.topics, topic, topicIncarnation)) return 'invalid';
    if (groupIncarnation !== undefined && !stillExists(this.groups, group, groupIncarnation))
      return 'invalid';
    return this.offsets.commit(commit, force);
  }

  #putSettings(settings: MachineSettings): CommandReply {
    const old = this.#settings.changed ?? {};
    const changed = normalizeAttributes({ ...old, ...settings.changed });
    if (!attributesWithinLimits(changed)) return 'invalid';
    const next = settingsOf({ ...this.#settings, ...settings, changed });
    const { enableSendDeduplication, replicaCounts, fixedMaster, addresses } = this.#settings;
    if (
      next.enableSendDeduplication === enableSendDeduplication &&
      next.fixedMaster === fixedMaster &&
      equalAttributes(old, changed) &&
      equalCounts(next.replicaCounts, replicaCounts) &&
      equalAddresses(next.addresses, addresses)
    ) {
      return 'unchanged';
    }
    this.#settings = next;
    this.#rowDirty = true;
    return 'changed';
  }

  /** `cleanOffset` also deletes the group's retry topic. The dead letter topic is kept, because operators read it. */
  #deleteGroup(name: string, cleanOffset: boolean, timestamp: number): CommandReply {
    const hadOffsets = this.offsets.topicCount(name) > 0;
    if (cleanOffset) {
      this.offsets.deleteGroup(name);
      this.#deleteTopic(retryTopicOf(name), timestamp);
    }
    const lived = this.groups.delete(name, hadOffsets && !cleanOffset, timestamp);
    return lived || (cleanOffset && hadOffsets) ? 'changed' : 'unchanged';
  }

  #deleteTopic(topicName: string, timestamp: number): CommandReply {
    const topic = this.topics.delete(topicName, timestamp);
    if (topic === null) return 'unchanged';
    this.offsets.deleteTopic(topicName);
    for (const number of topic.queues.numbers()) {
      this.arrivals.forget(number);
      this.#queuesByNumber[number] = undefined;
    }
    this.#removedQueues.add(topic.queues.numbers());
    return 'changed';
  }

  #applyRecord(frame: Buffer, at: number, size: number, address: number): void {
    const parts = partsOfRecord(frame, at);
    const queueId = recordQueueId(frame, at);
    const topic = this.#topicOf(frame, parts);
    if (topic === null || queueId < 0 || queueId >= topic.queueCount) {
      this.outcomes.add(RecordFate.TOPIC_MISSING, queueId, 0, address);
      return;
    }
    const { topicName } = topic.config;
    const step = this.transactions.stepOf(frame, at, topicName);
    const refusal = step === null ? null : this.transactions.refusalOf(step, topicName);
    if (refusal !== null) {
      this.outcomes.add(refusal, queueId, 0, address);
      return;
    }
    const destination = topic.waiting || step !== null ? this.#destinationOf(topicName, frame, parts) : null;
    const origin = step?.ends ?? step?.moves ?? NO_ORIGIN;
    if (!this.#belongsTo(destination, origin)) {
      // Its transaction, if it has one, can never be committed.
      this.transactions.end(origin, false);
      this.outcomes.add(RecordFate.TOPIC_MISSING, queueId, 0, address);
      return;
    }
    const properties = this.#properties;
    properties.scan(frame, parts.propertiesAt, parts.propertiesBytes);
    const { tagsCode } = properties;
    const keyed =
      properties.uniqKeyBytes > 0 &&
      (topic.deduplicated || this.#isSentBack(topicName)) &&
      !this.waiting.storedBefore &&
      // A commit is not a send, and takes effect only once anyway. A relocated half message is not a send either.
      (step === null || (step.ends === null && step.moves === null)) &&
      !properties.optedOut &&
      this.#settings.enableSendDeduplication;
    const { consumeQueues, dedupWindow } = this.#stores;
    if (keyed) {
      const known = this.#repeated.find(topic.number, frame, at, this.outcomes.count, properties);
      if (
        known >= 0 &&
        this.#belongsTo(destination, dedupWindow.address(known)) &&
        (step === null || !this.transactions.isWithdrawn(dedupWindow.address(known)))
      ) {
        const first = this.#queuesByNumber[dedupWindow.queueNumber(known)];
        const place = first?.queueId ?? queueId;
        this.outcomes.add(
          RecordFate.DUPLICATE,
          place,
          dedupWindow.queueOffset(known),
          dedupWindow.address(known),
        );
        return;
      }
    }
    const timer = this.waiting.timerOf(this.outcomes.count);
    // A half message waits for its producer first, so its transaction keeps the timer.
    const due = timer === null || holdsTransactions(topicName) ? null : timer.due;
    const full = due !== null && this.waiting.full;
    const queue = full ? null : (topic.queues.get(queueId) ?? this.#openQueue(topic, queueId));
    if (queue === null) {
      this.outcomes.add(RecordFate.INVALID, queueId, 0, address);
      return;
    }
    const { number } = queue;
    const queueOffset = consumeQueues.nextOffset(number);
    const storeTimestamp = recordStoreTimestamp(frame, at);
    if (keyed) {
      this.#repeated.remember(topic.number, frame, properties, number, queueOffset, address, storeTimestamp);
    }
    consumeQueues.append(number, queueOffset, address, size, tagsCode, storeTimestamp);
    if (due !== null) this.waiting.add(due, address, frame, properties);
    if (step !== null) {
      this.transactions.stored(step, topicName, frame, at, parts, address, queueOffset, timer);
    }
    this.#messages += 1;
    if (storeTimestamp >= this.#countedFrom) {
      topic.queues.received.add(size);
      this.received.add(size);
    }
    this.outcomes.add(RecordFate.STORED, queueId, queueOffset, address);
    this.arrivals.add(queue, queueOffset + 1, tagsCode);
  }

  /** Null if the cluster version has no incarnations. */
  #destinationOf(topicName: string, frame: Buffer, parts: RecordParts): string | null {
    return this.#clusterVersion >= ClusterVersion.V3 ? destinationOf(topicName, frame, parts) : null;
  }

  #belongsTo(destination: string | null, origin: number): boolean {
    return destination === null || stillExists(this.topics, destination, origin);
  }

  /** Whether the current record is a dead letter with the key of its send-back. Retries wait in deduplicated topics. */
  #isSentBack(topicName: string): boolean {
    return (
      this.clusterVersion >= ClusterVersion.V3 &&
      this.#repeated.hasContentKey(this.outcomes.count) &&
      topicName.startsWith(DLQ_TOPIC_PREFIX)
    );
  }

  #topicOf(frame: Buffer, { topicAt, topicBytes }: RecordParts): Topic | null {
    const last = this.#lastTopic;
    if (last?.nameBytes.length === topicBytes && bytesMatch(frame, topicAt, last.nameBytes)) return last;
    const topic = this.topics.topic(frame.toString('utf8', topicAt, topicAt + topicBytes)) ?? null;
    if (topic !== null) this.#lastTopic = topic;
    return topic;
  }

  #openQueue(topic: Topic, queueId: number): Queue | null {
    if (this.#nextQueueNumber >= machineLimits.queuesMax) return null;
    this.topics.willChange(topic);
    const queue = topic.queues.assign(queueId, this.#nextQueueNumber);
    this.#queuesByNumber[queue.number] = queue;
    this.#nextQueueNumber += 1;
    this.#rowDirty = true;
    return queue;
  }

  #rowVersion(): number {
    if (this.#clusterVersion > ClusterVersion.LOWEST) return formatVersionOf(this.#clusterVersion);
    return this.waiting.time.now > 0 ? TIMER_ROW_VERSION : MACHINE_VERSION;
  }

  #encodeRow(): Uint8Array {
    return ledgermq.machine.MachineRow.encode({
      version: this.#rowVersion(),
      bootstrapped: this.#bootstrapped,
      settings: this.#settings,
      topics: this.topics.dataVersion,
      subscriptionGroups: this.groups.dataVersion,
      nextTopicNumber: this.topics.nextNumber,
      nextQueueNumber: this.#nextQueueNumber,
      unansweredSends: this.#repeated.unanswered.toProto(),
      groupTime: this.groups.time,
      removedQueues: this.#removedQueues.toRow(),
      deliveryTime: this.waiting.time.now,
      wallAhead: this.waiting.time.wallAhead,
      wallOffset: this.waiting.time.wallOffset ?? null,
    }).finish();
  }

  #restoreRow(value: Buffer): void {
    const row = ledgermq.machine.MachineRow.decode(value);
    this.#clusterVersion = clusterVersionOf(row.version ?? 0);
    requireSupported(this.#clusterVersion, 'STORE_FAILED');
    this.#bootstrapped = row.bootstrapped ?? false;
    this.#settings = readSettings(row.settings);
    this.#nextQueueNumber = row.nextQueueNumber ?? 0;
    if (row.unansweredSends) this.#repeated.unanswered.restore(row.unansweredSends);
    this.#removedQueues.restore(row.removedQueues ?? []);
    const term = readInt64(row.unansweredSends?.term);
    this.waiting.restore({ now: readInt64(row.deliveryTime), term, ...readWallClocks(row) });
    this.topics.restore(restoreDataVersion(row.topics), row.nextTopicNumber ?? 0);
    this.groups.restore(restoreDataVersion(row.subscriptionGroups), readInt64(row.groupTime));
  }
}

function anyChanged(addresses: readonly number[], change: (address: number) => boolean): CommandReply {
  return addresses.filter(change).length > 0 ? 'changed' : 'unchanged';
}
