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
import { ChangedRows } from './changed-rows.ts';
import type { RecordTimer } from './entry-timers.ts';
import { machineLimits } from './machine-limits.ts';
import { readInt64 } from './proto-int64.ts';
import { Ending, Receipts, type Receipt } from './receipts.ts';
import { RecordFate } from './record-outcomes.ts';
import { rowPrefix, type StateChangeList, type StateChanges } from './state-row.ts';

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

const PRODUCER_GROUP: Buffer = Buffer.from(MessageProperty.PRODUCER_GROUP);
const CHECK_IMMUNITY: Buffer = Buffer.from(MessageProperty.CHECK_IMMUNITY_TIME_IN_SECONDS);
const CHECK_IMMUNITY_SECONDS_MAX = 0xffffffff;
/** Rows encoded for a checkpoint in one event-loop iteration. */
const ROWS_PER_TURN = 2_000;
/** Keys are sorted like addresses, so that transactions are restored in the order of the log. */
const ADDRESS_DIGITS = 16;

/**
 * The open transactions. Half messages are ordinary records of RMQ_SYS_TRANS_HALF_TOPIC; this table contains those that
 * still wait for a decision. Only the state machine modifies it.
 *
 * The record that replaces a half message refers to it in `preparedTransactionOffset`, and applying that record ends
 * the transaction. A commit is therefore a single record, and can happen neither partly nor twice.
 */
export class TransactionTable {
  /** By address, in the order of `storedAt`. */
  readonly #open = new Map<number, Transaction>();
  readonly #parked = new Map<number, Transaction>();
  /** By address; see `isWithdrawn`. */
  readonly #withdrawn = new Set<number>();
  #openBytes = 0;
  readonly #rows = new ChangedRows((key, changes) => this.#writeRow(key, changes));
  /** By address. */
  readonly receipts: Receipts = new Receipts(rowPrefix.endedTransaction, machineLimits.receiptsMax);
  readonly #keepsReceipts: () => boolean;

  /** @param keepsReceipts false before cluster version 3, which has `isWithdrawn` in their place */
  constructor(keepsReceipts: () => boolean = () => false) {
    this.#keepsReceipts = keepsReceipts;
  }

  get openCount(): number {
    return this.#open.size;
  }

  get parkedCount(): number {
    return this.#parked.size;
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
    const { openTransactionsMax, openTransactionBytesMax } = machineLimits;
    const full = this.#open.size >= openTransactionsMax || this.#openBytes >= openTransactionBytesMax;
    return full && topicName === SystemTopic.HALF ? RecordFate.TOO_MANY_TRANSACTIONS : null;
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
    this.#rows.willChange(keyOf(address));
    this.#remove(transaction);
    const { queueOffset } = transaction;
    if (this.#keepsReceipts()) this.receipts.add(String(address), { ending, queueOffset, successor });
    else if (withdraws) this.#withdraw(address);
    return true;
  }

  countCheck(address: number): boolean {
    const transaction = this.#open.get(address);
    if (transaction === undefined) return false;
    this.#rows.willChange(keyOf(address));
    this.#open.set(address, { ...transaction, checks: transaction.checks + 1 });
    return true;
  }

  /**
   * Claims all changes so far for a checkpoint, which reads them with `nextChanges`. Returns false if there are none.
   */
  takeChanges(): boolean {
    const receiptsChanged = this.receipts.takeChanges();
    return this.#rows.take() || receiptsChanged;
  }

  /** The next changes that the last `takeChanges` claimed, as of that call; null if none are left. */
  nextChanges(): StateChanges | null {
    return this.#rows.next(ROWS_PER_TURN) ?? this.receipts.nextChanges();
  }

  /** Removes everything before the rows of a snapshot are restored. */
  reset(): void {
    this.#open.clear();
    this.#openBytes = 0;
    this.#parked.clear();
    this.#withdrawn.clear();
    this.#rows.clear();
    this.receipts.reset();
  }

  restoreRow(value: Uint8Array): void {
    const row = ledgermq.machine.TransactionRow.decode(value);
    if (row.withdrawn === true) {
      this.#withdrawn.add(readInt64(row.address));
      return;
    }
    const address = readInt64(row.address);
    const storedAt = readInt64(row.storedAt);
    this.#add({
      address,
      storedAt: storedAt === 0 ? address : storedAt,
      bytes: row.bytes ?? 0,
      queueOffset: readInt64(row.queueOffset),
      producerGroup: row.producerGroup ?? '',
      storeTimestamp: readInt64(row.storeTimestamp),
      checks: row.checks ?? 0,
      parked: row.parked ?? false,
      checkImmunitySeconds: row.checkImmunitySeconds ?? null,
      ...((row.began ?? null) === null
        ? {}
        : { timer: { due: readInt64(row.due), now: readInt64(row.began) } }),
    });
  }

  /** Called after the last row. Rows are restored in the order of their addresses. */
  restored(): void {
    this.receipts.restored();
    const open = [...this.#open.values()].sort((one, other) => one.storedAt - other.storedAt);
    this.#open.clear();
    for (const transaction of open) this.#open.set(transaction.address, transaction);
  }

  #put(transaction: Transaction): void {
    this.#rows.willChange(keyOf(transaction.address));
    this.#add(transaction);
  }

  #add(transaction: Transaction): void {
    const { address, parked, bytes } = transaction;
    (parked ? this.#parked : this.#open).set(address, transaction);
    if (!parked) this.#openBytes += bytes;
  }

  #remove({ address, parked, bytes }: Transaction): void {
    (parked ? this.#parked : this.#open).delete(address);
    if (!parked) this.#openBytes -= bytes;
  }

  /** A producer can be waiting only for recent half messages. Above the limit, the older half is removed. */
  #withdraw(address: number): void {
    this.#withdrawn.add(address);
    const { withdrawnTransactionsMax } = machineLimits;
    if (this.#withdrawn.size <= withdrawnTransactionsMax) return;
    // Sorted, because the order of the set differs between replicas that were restored at different times.
    const oldest = [...this.#withdrawn].sort((a, b) => a - b).slice(0, withdrawnTransactionsMax / 2);
    for (const one of oldest) {
      this.#rows.willChange(keyOf(one));
      this.#withdrawn.delete(one);
    }
  }

  #writeRow(key: string, changes: StateChangeList): void {
    const address = Number(key);
    const withdrawn = this.#withdrawn.has(address) ? { address, withdrawn: true } : null;
    const transaction = this.get(address);
    const row = transaction === undefined ? withdrawn : rowOf(transaction);
    const name = rowPrefix.transaction + key;
    if (row === null) changes.delete(name);
    else changes.put(name, ledgermq.machine.TransactionRow.encode(row).finish());
  }
}

/** Whether the records of this topic are the half messages of open or parked transactions. */
export function holdsTransactions(topicName: string): boolean {
  return topicName === SystemTopic.HALF || topicName === SystemTopic.CHECK_MAX_TIME;
}

function rowOf({ storedAt, timer, ...rest }: Transaction): ledgermq.machine.TransactionRow.$Properties {
  const row = timer === undefined ? rest : { ...rest, began: timer.now, due: timer.due };
  return storedAt === row.address ? row : { ...row, storedAt };
}

function keyOf(address: number): string {
  return String(address).padStart(ADDRESS_DIGITS, '0');
}

/** The value of a property; empty if there is none. */
function textOf(frame: Buffer, { propertiesAt, propertiesBytes }: RecordParts, name: Buffer): string {
  const found = findProperty(frame, propertiesAt, propertiesBytes, name);
  return found === null ? '' : frame.toString('utf8', found.at, found.at + found.bytes);
}
