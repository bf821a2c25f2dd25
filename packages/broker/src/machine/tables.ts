import type { ConsumeQueueStore, DedupWindow, TimerIndex } from '@ledgermq/store';
import { Since } from './cluster-version.ts';
import { ConfigurationTable } from './tables/configuration.ts';
import { ConsumerOffsetTable } from './tables/consumer-offsets.ts';
import { DeduplicationKeyTable } from './tables/deduplication/key-table.ts';
import { DeletedLetterTable } from './tables/deleted-letters.ts';
import { KeyEpochTable } from './tables/key-epochs.ts';
import { LeaseTable } from './tables/leases/lease-table.ts';
import { SubscriptionTable } from './tables/leases/subscription-table.ts';
import { QueueLockTable } from './tables/queue-lock-table.ts';
import type { Receipts } from './tables/receipts.ts';
import { ResentLetterTable } from './tables/resent-letters.ts';
import { RetirementTable } from './tables/retirement.ts';
import { RunTable } from './tables/runs.ts';
import { ScheduleTable } from './tables/schedules.ts';
import { SubscriptionGroupTable } from './tables/subscription-groups.ts';
import type { Commands, ReplicatedTable } from './table.ts';
import { LimitTable } from './tables/table-limits.ts';
import { TopicTable } from './tables/topics.ts';
import { TransactionTable } from './tables/transactions.ts';
import { UserTable } from './tables/user-table.ts';
import { ClaimedCopies } from './retries/claimed-copies.ts';
import { LatestAttempts } from './retries/latest-attempts.ts';
import { UnansweredSends } from './retries/unanswered-sends.ts';
import { WindowSize } from './retries/window-size.ts';
import { WaitingRecords } from './tables/waiting-records.ts';

/** Derived data that the state machine writes. It is restored together with the rows of the machine. */
export interface MachineStores {
  readonly consumeQueues: ConsumeQueueStore;
  readonly dedupWindow: DedupWindow;
  readonly timers: TimerIndex;
}

/**
 * The list of the replicated tables: every public field is one. Commands, checkpoints, snapshots and `store verify` reach
 * a table only through this list; see decision 23.
 */
export class Tables {
  readonly configuration: ConfigurationTable = new ConfigurationTable();
  readonly limits: LimitTable = new LimitTable();
  readonly topics: TopicTable = new TopicTable(this.limits);
  readonly groups: SubscriptionGroupTable = new SubscriptionGroupTable(this.limits);
  readonly transactions: TransactionTable = new TransactionTable(() => this.configuration.rules.receipts);
  readonly endedTransactions: Receipts = this.transactions.receipts;
  readonly queueLocks: QueueLockTable = new QueueLockTable(this.limits);
  readonly deletedLetters: DeletedLetterTable = new DeletedLetterTable();
  readonly resentLetters: ResentLetterTable = new ResentLetterTable();
  readonly copyAttempts: Receipts = this.resentLetters.attempts;
  readonly runs: RunTable = new RunTable();
  readonly leases: LeaseTable = new LeaseTable(() => this.configuration.rules, this.limits);
  readonly subscriptions: SubscriptionTable = new SubscriptionTable();
  readonly leaseAttempts: Receipts = this.leases.attempts;
  readonly leaseLetters: Receipts = this.leases.letters;
  readonly users: UserTable = new UserTable();
  readonly unanswered: UnansweredSends = new UnansweredSends();
  readonly claimedCopies: ClaimedCopies = new ClaimedCopies();
  readonly latestAttempts: LatestAttempts = new LatestAttempts();
  readonly retirement: RetirementTable = new RetirementTable();
  readonly acceptedMessages: Receipts = this.retirement.accepted;
  /** It holds as many keys as the window holds messages, so both follow the memory budget. */
  readonly deduplicationKeys: DeduplicationKeyTable = new DeduplicationKeyTable(
    () => this.windowSize.messages,
    () => this.configuration.clusterVersion >= Since.KEEPS_KEYS,
  );
  readonly schedules: ScheduleTable = new ScheduleTable();
  readonly offsets: ConsumerOffsetTable;
  /** Messages that are delivered later. */
  readonly waiting: WaitingRecords;
  readonly recalls: Receipts;
  readonly windowSize: WindowSize;
  readonly keyEpochs: KeyEpochTable;

  protected readonly all: readonly ReplicatedTable<Tables>[];
  /** The commands of all tables. The machine does not compile if command.proto has one that is missing here. */
  protected readonly commands: Commands<HandledCommand, Tables>;

  constructor(stores: MachineStores) {
    this.offsets = new ConsumerOffsetTable((topic, queueId) => {
      const queue = this.topics.topic(topic)?.queues.get(queueId);
      return queue === undefined ? 0 : stores.consumeQueues.nextOffset(queue.number);
    }, this.limits);
    this.waiting = new WaitingRecords(stores);
    this.recalls = this.waiting.recalls;
    this.windowSize = new WindowSize(stores);
    this.keyEpochs = new KeyEpochTable((topic) => {
      const ends: (number | undefined)[] = [];
      for (const { queueId, number } of this.topics.topic(topic)?.queues.all() ?? [])
        ends[queueId] = stores.consumeQueues.nextOffset(number);
      return Array.from(ends, (end) => end ?? 0);
    });
    this.all = listOf(this);
    this.commands = Object.assign({}, ...this.all.map(({ commands }) => commands)) as Tables['commands'];
  }
}

function listOf(tables: Record<keyof Tables, ReplicatedTable<Tables>>): ReplicatedTable<Tables>[] {
  // The two protected fields are still undefined.
  return Object.values(tables).filter((table) => table !== undefined);
}

type CommandsOf<Table> = Table extends { readonly commands: infer Rules } ? keyof Rules : never;
type HandledCommand = CommandsOf<Tables[keyof Tables]>;
