import { ENTRY_HEADER_BYTES, type Entry } from '@ledgermq/raft';
import type { Command } from '../../src/machine/command.ts';
import { RECORDS_AT } from '../../src/machine/entry-body.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import { NEVER_STORED, type RecordSender } from '../../src/machine/retries/senders.ts';
import { SysFlag } from '@ledgermq/protocol';
import { recordOf, type TestMessage } from './entry-chain.ts';
import type { Fate } from './machine-world.ts';

interface ModelTopic {
  queues: number;
  deduplicated: boolean;
  readonly next: Map<number, number>;
  readonly seen: Map<string, Fate>;
}

/** A simple model of the state machine: the expected result for messages and topics. */
export class ModelMachine {
  readonly #topics = new Map<string, ModelTopic>();
  #deduplicates = true;
  #term = 0;
  #answeredTo = 0;
  /** Log addresses of the sends that may be retried, by earlier term. */
  #unanswered: { readonly from: number; readonly to: number }[] = [];

  apply(
    entry: Entry,
    messages: readonly TestMessage[] = [],
    commands: readonly Command[] = [],
    senders: readonly RecordSender[] | null = null,
  ): Fate[] {
    if (entry.term !== this.#term) {
      if (this.#term > 0) this.#unanswered.push({ from: this.#answeredTo, to: entry.address });
      this.#term = entry.term;
      this.#answeredTo = entry.address;
    }
    for (const command of commands) this.#command(command);
    let address = entry.address + ENTRY_HEADER_BYTES + RECORDS_AT;
    return messages.map((message, position) => {
      const fate = this.#message(message, address, senders?.[position] ?? null);
      address += recordOf(message).length;
      return fate;
    });
  }

  /** Messages of all queues. */
  get count(): number {
    let count = 0;
    for (const { next } of this.#topics.values()) for (const stored of next.values()) count += stored;
    return count;
  }

  #command(command: Command): void {
    switch (command.type) {
      case 'putTopic': {
        const { topicName, readQueueNums, writeQueueNums, attributes } = command.topic;
        const old = this.#topics.get(topicName);
        if (old !== undefined && command.autoCreate) return;
        this.#topics.set(topicName, {
          queues: Math.max(readQueueNums, writeQueueNums),
          deduplicated: !topicName.startsWith('%') && attributes['deduplication'] !== 'false',
          next: old?.next ?? new Map<number, number>(),
          seen: old?.seen ?? new Map<string, Fate>(),
        });
        return;
      }
      case 'deleteTopic':
        this.#topics.delete(command.topicName);
        return;
      case 'confirmAnswers':
        this.#answeredTo = Math.max(this.#answeredTo, command.storedBefore);
        if (command.earlierTerms) this.#unanswered = [];
        return;
      case 'putSettings':
        this.#deduplicates = command.settings.enableSendDeduplication;
        return;
      case 'deleteSubscriptionGroup':
        if (command.cleanOffset) this.#topics.delete(`%RETRY%${command.groupName}`);
        return;
      case 'putSubscriptionGroup':
      case 'passGroupTime':
      case 'expireSubscriptionGroups':
      case 'commitOffsets':
      case 'bootstrap':
      case 'raiseClusterVersion':
      case 'resizeDedupWindow':
      case 'resizeTables':
      case 'mergeUsers':
      // The reference model or tests of their own cover retention, dead letters, retirement and restores.
      case 'expireMessages':
      case 'deleteLetters':
      case 'storeCopies':
      case 'acceptMoved':
      case 'setClosed':
      case 'endInheritance':
      case 'restoreGroup':
      // Transactions and delayed messages have models of their own.
      case 'removeTimers':
      case 'recallTimer':
      case 'endTransactions':
      case 'lockQueues':
      case 'unlockQueues':
      case 'countTransactionChecks':
      case 'ageLocks':
      case 'claimCopies':
      case 'noteAttempt':
      // So have leases.
      case 'takeLeases':
      case 'settleLeases':
      case 'releaseOwners':
      case 'deadLetterLease':
      case 'copyLeases':
      case 'moveBacklogs':
      case 'putSubscription':
      case 'deleteOffsets':
      // The simulation `purges` covers these.
      case 'purgeTopic':
      case 'endPurge':
      case 'countMissed':
      // The simulation of backlogs covers these.
      case 'releaseTopic':
      case 'forgetRuns':
      // The tests of unfinished work cover these.
      case 'endUpgradeReleases':
      case 'passRejected':
      // The reference model covers the epochs of keys.
      case 'guardKeys':
      case 'enterKeyEpoch':
      case 'openKeyEpoch':
      case 'passKeyEpoch':
      case 'finishOffsets':
      case 'copyDeduplicationKeys':
      case 'endKeyGuard':
      // It also covers deduplication keys and schedules.
      case 'forgetDeduplicationKeys':
      case 'putSchedule':
      case 'deleteSchedule':
      case 'advanceSchedule':
        return;
    }
  }

  #message(message: TestMessage, address: number, sender: RecordSender | null): Fate {
    const { topic: name, queueId = 0, uniqKey, properties } = message;
    const topic = this.#topics.get(name);
    if (topic === undefined || queueId >= topic.queues) {
      return { fate: RecordFate.TOPIC_MISSING, queueId, queueOffset: 0, physicalOffset: address };
    }
    const queueOffset = topic.next.get(queueId) ?? 0;
    const stored = { fate: RecordFate.STORED, queueId, queueOffset, physicalOffset: address };
    const keyed = uniqKey !== undefined && this.#deduplicates && topic.deduplicated;
    if (keyed && properties?.['DEDUP'] !== 'false') {
      // The id alone, or the id with body and producer group.
      const alone = sender === null || message.sysFlag === SysFlag.UNIQ_KEY_PER_SEND;
      const identity = alone ? uniqKey : `${uniqKey} ${String(message.body)} ${sender.producerGroup}`;
      const first = topic.seen.get(identity);
      if (first !== undefined && (alone || this.#mayBeLost(first.physicalOffset, sender.storedFrom))) {
        return { ...first, fate: RecordFate.DUPLICATE };
      }
      topic.seen.set(identity, stored);
    }
    topic.next.set(queueId, queueOffset + 1);
    return stored;
  }

  /** Whether the response for the record at this address may have been lost. */
  #mayBeLost(address: number, storedFrom: number | null): boolean {
    if (storedFrom === NEVER_STORED) return false;
    if (storedFrom !== null && address >= storedFrom) return true;
    return this.#unanswered.some(({ from, to }) => address >= from && address < to);
  }
}
