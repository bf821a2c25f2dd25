import { ledgermq } from '#generated/command.js';
import {
  findProperty,
  MessageProperty,
  recordPreparedTransactionOffset,
  recordStoreTimestamp,
  recordSysFlag,
  recordTotalSize,
  SysFlag,
  SystemTopic,
  type RecordParts,
} from '@ledgermq/protocol';
import { ByteTally } from './byte-tally.ts';
import type { RecordTimer } from '../entry-timers.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import { Ending, Receipts, type Receipt } from './receipts.ts';
import { RecordFate } from '../record-outcomes.ts';
import { changedIf, RowTable, type Commands, type DecodedRow, type Pausing } from '../table.ts';

/** A half message that was neither committed nor rolled back. */
export interface Transaction {
  /**
   * Identifies the transaction. Log address at which the half message was first stored: RocketMQ's commitLogOffset.
   */
  readonly address: number;
  /** Current log address of the half message. It is relocated before old log is deleted. */
  readonly storedAt: number;
  /** Size of its record. */
  readonly bytes: number;
  /** Queue offset of the half message: RocketMQ's tranStateTableOffset. */
  readonly queueOffset: number;
  /** Any member of this group may end the transaction. */
  readonly producerGroup: string;
  /** Milliseconds, clock of the master that stored the half message. */
  readonly storeTimestamp: number;
  /** How often its producer was asked for the state. */
  readonly checks: number;
  /** The limit of checks was reached: the message is in TRANS_CHECK_MAX_TIME_TOPIC, and waits for an operator. */
  readonly parked: boolean;
  /** Time during which its producer is not asked, if the half message specifies it. */
  readonly checkImmunitySeconds: number | null;
  /** When it began, and the earliest time to deliver its message. Missing if it began below cluster version 3. */
  readonly timer?: RecordTimer;
}

/** The effect of a record on transactions. */
export interface TransactionStep {
  /** The transaction whose half message it replaces; null if it ends none. */
  readonly ends: number | null;
  /**
   * The transaction whose half message it relocates; null for other records, including those that begin a transaction.
   */
  readonly moves: number | null;
}

type Row = ledgermq.machine.TransactionRow;

const PRODUCER_GROUP: Buffer = Buffer.from(MessageProperty.PRODUCER_GROUP);
const CHECK_IMMUNITY: Buffer = Buffer.from(MessageProperty.CHECK_IMMUNITY_TIME_IN_SECONDS);
const CHECK_IMMUNITY_SECONDS_MAX = 0xffffffff;
/** Keys are sorted like addresses, so that transactions are restored in the order of the log. */
const ADDRESS_DIGITS = 16;

/**
 * The open transactions. Half messages are ordinary records of RMQ_SYS_TRANS_HALF_TOPIC; this table contains those that
 * still wait for a decision.
 *
 * The record that replaces a half message refers to it in `preparedTransactionOffset`, and applying that record ends
 * the transaction. A commit is therefore a single record, and can happen neither partly nor twice.
 */
export class TransactionTable extends RowTable<Row> {
  /** By address, in the order of `storedAt`. */
  #open = new Map<number, Transaction>();
  #parked = new Map<number, Transaction>();
  /** By address; see `isWithdrawn`. */
  #withdrawn = new Set<number>();
  #openBytes = new ByteTally();
  /** By address. */
  readonly receipts: Receipts = new Receipts('ended/', machineLimits.receiptsMax);
  readonly #keepsReceipts: () => boolean;

  readonly commands: Commands<'endTransactions' | 'countTransactionChecks'> = {
    endTransactions: {
      apply: ({ addresses, fromCheck }) =>
        changedIf(addresses.filter((address) => this.end(address, fromCheck)).length > 0),
    },
    countTransactionChecks: {
      apply: ({ addresses }) => changedIf(addresses.filter((address) => this.countCheck(address)).length > 0),
    },
  };

  /** @param keepsReceipts false before cluster version 3, which has `isWithdrawn` in their place */
  constructor(keepsReceipts: () => boolean = () => false) {
    super('transaction/', ledgermq.machine.TransactionRow);
    this.#keepsReceipts = keepsReceipts;
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Size of the records of the open transactions, by producer group. */
  get openBytes(): Omit<ByteTally, 'add'> {
    return this.#openBytes;
  }

  get parkedCount(): number {
    return this.#parked.size;
  }

  /** The share of the limits on open transactions that is used. At 1, a half message that begins a transaction is refused. */
  get fullness(): number {
    const { openTransactionsMax, openTransactionBytesMax } = machineLimits;
    return Math.max(this.#open.size / openTransactionsMax, this.#openBytes.total / openTransactionBytesMax);
  }

  get full(): boolean {
    return this.fullness >= 1;
  }

  get(address: number): Transaction | undefined {
    return this.#open.get(address) ?? this.#parked.get(address);
  }

  /** How a recent transaction ended. */
  receiptOf(address: number): Receipt | undefined {
    return this.receipts.get(String(address));
  }

  /** Transactions whose producers are asked, in the order of the log. */
  open(): IterableIterator<Transaction> {
    return this.#open.values();
  }

  /** Transactions that wait for an operator, in the order of the log. */
  parked(): IterableIterator<Transaction> {
    return this.#parked.values();
  }

  /** Log address of the first half message that is still needed; Infinity if there is none. */
  get firstAddress(): number {
    for (const { storedAt } of this.#open.values()) return storedAt;
    return Infinity;
  }

  /**
   * Whether the transaction ended without a commit while its producer may still have been waiting for the response to
   * the half message. If the producer sends the half message again, that begins another transaction, because the
   * producer could not commit this one.
   */
  isWithdrawn(address: number): boolean {
    return this.#withdrawn.has(address);
  }

  /** Null for a record that does not affect transactions, like most records. */
  stepOf(frame: Buffer, at: number, topicName: string): TransactionStep | null {
    const type = recordSysFlag(frame, at) & SysFlag.TRANSACTION_MASK;
    if (type !== SysFlag.TRANSACTION_PREPARED && type !== SysFlag.TRANSACTION_COMMIT) return null;
    const earlier = recordPreparedTransactionOffset(frame, at);
    if (type === SysFlag.TRANSACTION_PREPARED) {
      return topicName === SystemTopic.HALF ? { ends: null, moves: earlier > 0 ? earlier : null } : null;
    }
    // A committed message that its consumer sends back keeps its type, but not the address. A timer message has its own
    // address.
    return earlier > 0 && topicName !== SystemTopic.TIMER ? { ends: earlier, moves: null } : null;
  }

  /** Why a record must not be stored; null if it may be stored. */
  refusalOf({ ends, moves }: TransactionStep, topicName: string): RecordFate | null {
    if (ends !== null && this.get(ends) === undefined) return RecordFate.TRANSACTION_ENDED;
    if (moves !== null) return this.#open.has(moves) ? null : RecordFate.TRANSACTION_ENDED;
    return this.full && topicName === SystemTopic.HALF ? RecordFate.TOO_MANY_TRANSACTIONS : null;
  }

  /** The record of this step was stored in the topic. */
  stored(
    { ends, moves }: TransactionStep,
    topicName: string,
    frame: Buffer,
    at: number,
    parts: RecordParts,
    address: number,
    queueOffset: number,
    timer: RecordTimer | null = null,
  ): void {
    const moved = moves === null ? undefined : this.#open.get(moves);
    if (moved !== undefined) {
      this.#remove(moved);
      this.#put({ ...moved, storedAt: address });
      return;
    }
    const parked = topicName === SystemTopic.CHECK_MAX_TIME;
    if (!holdsTransactions(topicName)) {
      if (ends !== null) this.end(ends, false, Ending.COMMITTED);
      return;
    }
    const sameSend = parked || (recordSysFlag(frame, at) & SysFlag.UNIQ_KEY_PER_SEND) !== 0;
    if (ends !== null) this.end(ends, parked, sameSend ? Ending.CONTINUED : Ending.REPLACED, address);
    const immunity = textOf(frame, parts, CHECK_IMMUNITY);
    this.#put({
      address,
      storedAt: address,
      bytes: recordTotalSize(frame, at),
      queueOffset,
      producerGroup: textOf(frame, parts, PRODUCER_GROUP),
      storeTimestamp: recordStoreTimestamp(frame, at),
      checks: 0,
      parked,
      checkImmunitySeconds: /^[0-9]{1,10}$/.test(immunity)
        ? Math.min(Number(immunity), CHECK_IMMUNITY_SECONDS_MAX)
        : null,
      ...(timer === null ? {} : { timer }),
    });
    if (this.#parked.size <= machineLimits.parkedTransactionsMax) return;
    for (const oldest of this.#parked.keys()) {
      this.end(oldest, false);
      break;
    }
  }

  /** Returns false if the transaction had already ended. `withdraws`: see `isWithdrawn`. */
  end(address: number, withdraws: boolean, ending: Ending = Ending.CANCELLED, successor = 0): boolean {
    const transaction = this.get(address);
    if (transaction === undefined) return false;
    this.willChange(keyOf(address));
    this.#remove(transaction);
    const { queueOffset } = transaction;
    if (this.#keepsReceipts()) this.receipts.add(String(address), { ending, queueOffset, successor });
    else if (withdraws) this.#withdraw(address);
    return true;
  }

  countCheck(address: number): boolean {
    const transaction = this.#open.get(address);
    if (transaction === undefined) return false;
    this.willChange(keyOf(address));
    this.#open.set(address, { ...transaction, checks: transaction.checks + 1 });
    return true;
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(
      new TransactionTable(),
      rows,
      ({ storedAt, address }) => storedAt || address,
    );
    return () => {
      this.reset();
      this.#open = next.#open;
      this.#parked = next.#parked;
      this.#withdrawn = next.#withdrawn;
      this.#openBytes = next.#openBytes;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const address = Number(key);
    const transaction = this.get(address);
    if (transaction === undefined)
      return this.#withdrawn.has(address) ? { address, withdrawn: true } : undefined;
    const { storedAt, timer } = transaction;
    return {
      ...transaction,
      storedAt: storedAt === address ? 0 : storedAt,
      began: timer?.now,
      due: timer?.due,
    };
  }

  protected addRow({ withdrawn, began, due = 0, ...row }: Plain<Row>): void {
    if (withdrawn) {
      this.#withdrawn.add(row.address);
      return;
    }
    const { address, bytes, queueOffset, producerGroup, storeTimestamp, checks, parked } = row;
    this.#add({
      address,
      storedAt: row.storedAt === 0 ? address : row.storedAt,
      bytes,
      queueOffset,
      producerGroup,
      storeTimestamp,
      checks,
      parked,
      checkImmunitySeconds: row.checkImmunitySeconds ?? null,
      ...(began === undefined ? {} : { timer: { due, now: began } }),
    });
  }

  protected clear(): void {
    this.#open.clear();
    this.#openBytes = new ByteTally();
    this.#parked.clear();
    this.#withdrawn.clear();
  }

  #put(transaction: Transaction): void {
    this.willChange(keyOf(transaction.address));
    this.#add(transaction);
  }

  #add(transaction: Transaction): void {
    const { address, parked, bytes, producerGroup } = transaction;
    (parked ? this.#parked : this.#open).set(address, transaction);
    if (!parked) this.#openBytes.add(producerGroup, bytes);
  }

  #remove({ address, parked, bytes, producerGroup }: Transaction): void {
    (parked ? this.#parked : this.#open).delete(address);
    if (!parked) this.#openBytes.add(producerGroup, -bytes);
  }

  /** A producer can be waiting only for recent half messages. Above the limit, the older half is removed. */
  #withdraw(address: number): void {
    this.#withdrawn.add(address);
    const { withdrawnTransactionsMax } = machineLimits;
    if (this.#withdrawn.size <= withdrawnTransactionsMax) return;
    // Sorted, because the order of the set differs between replicas that were restored at different times.
    const oldest = [...this.#withdrawn].sort((a, b) => a - b).slice(0, withdrawnTransactionsMax / 2);
    for (const one of oldest) {
      this.willChange(keyOf(one));
      this.#withdrawn.delete(one);
    }
  }
}

/** Whether the records of this topic are the half messages of open or parked transactions. */
export function holdsTransactions(topicName: string): boolean {
  return topicName === SystemTopic.HALF || topicName === SystemTopic.CHECK_MAX_TIME;
}

function keyOf(address: number): string {
  return String(address).padStart(ADDRESS_DIGITS, '0');
}

/** The value of a property; empty if there is none. */
function textOf(frame: Buffer, { propertiesAt, propertiesBytes }: RecordParts, name: Buffer): string {
  const found = findProperty(frame, propertiesAt, propertiesBytes, name);
  return found === null ? '' : frame.toString('utf8', found.at, found.at + found.bytes);
}
