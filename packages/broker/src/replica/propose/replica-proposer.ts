import type { Clock } from '@ledgermq/platform';
import type { TopicConfig } from '@ledgermq/protocol';
import type { Creation, GroupProposer, RecordWriter } from '../group-port.ts';
import { normalizeAttributes } from '../../machine/attributes.ts';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import type { OffsetCommit, RemoveTimers, TimerPlace } from '../../machine/command.ts';
import type { ConsumerOffset } from '../../machine/consumer-offsets.ts';
import type { IdleLimits } from '../../machine/group-expiry.ts';
import { NO_ORIGIN } from '../../machine/incarnation.ts';
import type { BrokerMachine } from '../../machine/machine.ts';
import type { QueueLockChange } from '../../machine/queue-lock-change.ts';
import type { SubscriptionGroupConfig } from '../../machine/subscription-groups.ts';
import type { CommandSettled, SendSettled, SendsSettled } from '../outcome.ts';
import type { AtomicCommand } from '../../machine/atomic-entry.ts';
import type { TimeKeeper } from '../time-keeper.ts';
import type { Proposer } from './proposer.ts';

type NamedState = Pick<BrokerMachine, 'clusterVersion' | 'topics' | 'groups'>;

/** Encodes the replicated changes that the request server makes as records and commands. */
export class ReplicaProposer implements GroupProposer {
  readonly #proposer: Proposer;
  readonly #machine: NamedState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #time: Pick<TimeKeeper, 'state'>;

  constructor(
    proposer: Proposer,
    clock: Pick<Clock, 'now'>,
    time: Pick<TimeKeeper, 'state'>,
    machine: NamedState,
  ) {
    this.#proposer = proposer;
    this.#machine = machine;
    this.#clock = clock;
    this.#time = time;
  }

  appendMessage(record: RecordWriter, settle: SendSettled): void {
    this.#proposer.appendMessage(record, settle);
  }

  appendMessages(records: readonly RecordWriter[], settle: SendsSettled): void {
    this.#proposer.appendMessages(
      records.map((record) => record.size),
      writerOf(records),
      settle,
      records.map((record) => record.sender),
      makeRoom(records),
    );
  }

  confirmAnswers(storedBefore: number, earlierTerms: boolean, settle: CommandSettled): void {
    this.#proposer.appendCommand({ type: 'confirmAnswers', storedBefore, earlierTerms }, settle);
  }

  putTopic(topic: TopicConfig, creation: Creation, settle: CommandSettled): void {
    this.#proposer.appendCommand(this.#putTopic(topic, creation), settle);
  }

  putTopicWith(
    topic: TopicConfig,
    creation: Creation,
    records: readonly RecordWriter[],
    settleTopic: CommandSettled,
    settle: SendsSettled,
  ): void {
    this.#proposer.appendAtomically(
      this.#putTopic(topic, creation),
      records.map((record) => record.size),
      writerOf(records),
      records.map((record) => record.sender),
      settleTopic,
      settle,
    );
  }

  deleteTopic(topicName: string, settle: CommandSettled): void {
    this.#proposer.appendCommand({ type: 'deleteTopic', topicName, timestamp: this.#clock.now() }, settle);
  }

  putSubscriptionGroup(group: SubscriptionGroupConfig, creation: Creation, settle: CommandSettled): void {
    const config = { ...group, attributes: normalizeAttributes(group.attributes) };
    const timestamp = this.#clock.now();
    this.#proposer.appendCommand(
      { type: 'putSubscriptionGroup', group: config, ...creation, timestamp },
      settle,
    );
  }

  deleteSubscriptionGroup(groupName: string, cleanOffset: boolean, settle: CommandSettled): void {
    const timestamp = this.#clock.now();
    this.#proposer.appendCommand(
      { type: 'deleteSubscriptionGroup', groupName, cleanOffset, timestamp },
      settle,
    );
  }

  passGroupTime(elapsedMs: number, used: readonly string[], settle: CommandSettled): void {
    this.#proposer.appendCommand({ type: 'passGroupTime', elapsedMs, used }, settle);
  }

  expireSubscriptionGroups(names: readonly string[], limits: IdleLimits, settle: CommandSettled): void {
    const timestamp = this.#clock.now();
    this.#proposer.appendCommand({ type: 'expireSubscriptionGroups', names, ...limits, timestamp }, settle);
  }

  commitOffsets(commits: readonly ConsumerOffset[], force: boolean, settle: CommandSettled): void {
    this.#proposer.appendCommand(
      { type: 'commitOffsets', commits: commits.map((commit) => this.#identified(commit)), force },
      settle,
    );
  }

  replaceTimers(
    timers: readonly TimerPlace[],
    records: readonly RecordWriter[],
    settle: CommandSettled,
  ): void {
    const command: RemoveTimers = { type: 'removeTimers', timers, ...this.#time.state() };
    if (records.length === 0) {
      // A message that is dropped must not keep old log on a full disk.
      this.#proposer.appendCommand(command, settle, timers.length > 0);
      return;
    }
    const origins = this.#hasIncarnations ? records.map(({ origin = NO_ORIGIN }) => origin) : [];
    this.#proposer.appendAtomically(
      { ...command, origins },
      records.map((record) => record.size),
      writerOf(records),
      records.map((record) => record.sender),
      settle,
      // The records are stored if the command took effect.
      () => undefined,
      makeRoom(records),
    );
  }

  recallTimer(timer: TimerPlace, keys: readonly string[], settle: CommandSettled): void {
    // Like a message that is dropped, it then keeps no old log on a full disk.
    this.#proposer.appendCommand({ type: 'recallTimer', ...timer, keys }, settle, true);
  }

  endTransactions(addresses: readonly number[], fromCheck: boolean, settle: CommandSettled): void {
    this.#proposer.appendCommand({ type: 'endTransactions', addresses, fromCheck }, settle);
  }

  countTransactionChecks(addresses: readonly number[], settle: CommandSettled): void {
    this.#proposer.appendCommand({ type: 'countTransactionChecks', addresses }, settle);
  }

  changeQueueLocks(change: QueueLockChange, settle: CommandSettled): void {
    this.#proposer.appendCommand(change, settle);
  }

  get #hasIncarnations(): boolean {
    return this.#machine.clusterVersion >= ClusterVersion.V3;
  }

  /** Binds an offset to the topic and the group against which it was judged. */
  #identified(commit: ConsumerOffset): OffsetCommit {
    if (!this.#hasIncarnations) return commit;
    const topicIncarnation = this.#machine.topics.incarnationOf(commit.topic);
    const groupIncarnation = this.#machine.groups.incarnationOf(commit.group);
    return {
      ...commit,
      ...(topicIncarnation === undefined ? {} : { topicIncarnation }),
      ...(groupIncarnation === undefined ? {} : { groupIncarnation }),
    };
  }

  #putTopic(topic: TopicConfig, creation: Creation): AtomicCommand {
    const config = { ...topic, attributes: normalizeAttributes(topic.attributes) };
    return { type: 'putTopic', topic: config, ...creation, timestamp: this.#clock.now() };
  }
}

function makeRoom(records: readonly RecordWriter[]): boolean {
  return records.every(({ makesRoom }) => makesRoom === true);
}

function writerOf(
  records: readonly RecordWriter[],
): (target: Buffer, at: number, position: number) => number {
  return (target, at, position) => {
    const record = records[position];
    if (record === undefined) throw new RangeError(`there is no record ${position}`);
    return record.write(target, at);
  };
}
