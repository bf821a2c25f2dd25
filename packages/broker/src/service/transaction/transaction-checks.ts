import type { MessageRecord } from '@ledgermq/protocol';
import { audienceOf, type ProducerChecks } from './producer-checks.ts';
import { restoredSince } from '../../machine/machine-settings.ts';
import type { Transaction } from '../../machine/tables/transactions.ts';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import { rewrite, proposeIn } from '../delay/rewrite.ts';
import type { WaitingMessages } from '../delay/waiting-messages.ts';
import { checkRequest } from './check-request.ts';
import { placeOfCommit } from './half-record.ts';
import { parking } from './parking.ts';
import { nextCheckAgeMs, QUICK_CHECKS, TransactionAges } from './transaction-ages.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { dropsMessage } from '../delay/destinations.ts';

/** Transactions whose producers are asked together, and the size of their messages. One command counts their checks. */
const CHECKED_AT_ONCE = 256;
const CHECKED_BYTES_MAX = 1024 * 1024;
/** Pause for producers that have not read their checks yet. */
const BUSY_MS = 50;
const HOUR_MS = 3_600_000;
/** The share of the limits on open transactions from which undecided ones must make room for those of other producers. */
const CROWDED = 0.9;

/** A transaction that is due for a check. */
interface Due {
  readonly transaction: Transaction;
  /** See `audienceOf`. */
  readonly audience: string;
}

/** A transaction whose producer is about to be asked. */
interface Check extends Due {
  readonly request: ReturnType<typeof checkRequest>;
}

/**
 * Asks producers for the state of open transactions. A producer whose database is away cannot know it, so the master keeps asking,
 * less often after `QUICK_CHECKS`.
 *
 * A transaction is abandoned at a `transactionCheckMax` that is set, at the age of the retention, or after `QUICK_CHECKS` while the
 * table of open transactions is nearly full. Its message then moves to TRANS_CHECK_MAX_TIME_TOPIC for an operator. Only checks that
 * are sent to a producer with a checker count.
 */
export class TransactionChecks implements Duty {
  readonly name = 'transaction-checks';
  readonly #context: ServiceContext;
  readonly #messages: WaitingMessages;
  readonly #producers: ProducerChecks;
  #rounds = 0;
  /** The term in which `#roundAt` was set. */
  #term: number | null = null;
  /** Monotonic time of the next round. */
  #roundAt = Infinity;
  /** The run, while it waits for the next round. */
  #idle: DutyRun | null = null;

  constructor(context: ServiceContext, messages: WaitingMessages, producers: ProducerChecks) {
    this.#context = context;
    this.#messages = messages;
    this.#producers = producers;
  }

  *work(run: DutyRun): Steps {
    const { replica, config, clock } = this.#context;
    const ages = new TransactionAges(replica.timers);
    const { term } = replica.leadership.current();
    // The duty also begins again after each lapse of the master's lease, which must not postpone the round.
    if (term !== this.#term) this.#roundAt = clock.monotonic() + config.transactionCheckInterval;
    this.#term = term;
    for (;;) {
      this.#idle = run;
      do yield Math.max(1, Math.ceil(this.#roundAt - clock.monotonic()));
      while (clock.monotonic() < this.#roundAt);
      this.#idle = null;
      this.#roundAt = clock.monotonic() + config.transactionCheckInterval;
      ages.nextRound();
      this.#rounds += 1;
      yield* this.#round(run, ages, this.#roundAt);
    }
  }

  /** A test cluster has moved the group clock on, which brings the next round nearer. */
  skip(ms: number): void {
    this.#roundAt -= ms;
    this.#idle?.wakeIn(0);
  }

  /** The time until a round that asks a connected producer, ms; 0 while any round is due or runs. */
  nextInMs(): number {
    const { replica, config, clock } = this.#context;
    const roundInMs = this.#idle === null ? 0 : Math.ceil(this.#roundAt - clock.monotonic());
    if (roundInMs <= 0) return 0;
    const ages = new TransactionAges(replica.timers);
    let soonest = Infinity;
    for (const transaction of replica.transactions.open()) {
      if (!this.#producers.canAsk(transaction.producerGroup)) continue;
      soonest = Math.min(soonest, nextCheckAgeMs(transaction, config) - ages.of(transaction));
    }
    return Math.max(roundInMs, soonest);
  }

  *#round(run: DutyRun, ages: TransactionAges, nextRoundAt: number): Steps {
    const { replica, config, clock } = this.#context;
    const checksMax =
      config.transactionCheckMax || (replica.transactions.fullness >= CROWDED ? QUICK_CHECKS : Infinity);
    /** Age at which a half message is abandoned even if its producer could never be asked. */
    const reservedMs = Math.max(1, config.store.retention.fileReservedTime) * HOUR_MS;
    const ageMsMax = restoredSince(replica.tables.configuration.settings, clock.now() - reservedMs)
      ? Infinity
      : reservedMs;
    const givenUp: Transaction[] = [];
    const due: Transaction[] = [];
    for (const transaction of Array.from(replica.transactions.open())) {
      const ageMs = ages.of(transaction);
      const isDue = ageMs >= nextCheckAgeMs(transaction, config);
      if (transaction.checks >= checksMax || (isDue && ageMs > ageMsMax)) givenUp.push(transaction);
      else if (isDue) due.push(transaction);
      if (run.spend()) yield 0;
    }
    yield* rewrite(run, this.#messages, parking(this.#context), givenUp);
    const addressed = yield* this.#withAudiences(run, due);
    yield* this.#askCandidates(run, addressed);
    let rest = yield* this.#ask(run, addressed);
    if (rest.length === 0) return;
    const groups = new Set(rest.map(({ audience }) => audience));
    yield* run.settled(this.#producers.findElsewhere(groups));
    for (;;) {
      rest = yield* this.#ask(run, rest);
      if (clock.monotonic() + BUSY_MS >= nextRoundAt) return;
      for (const group of groups) if (this.#producers.stateOf(group) === 'absent') groups.delete(group);
      rest = rest.filter(({ audience }) => groups.has(audience));
      if (rest.length === 0) return;
      yield* run.sleep(BUSY_MS);
    }
  }

  /** Only the half message tells its topic, so it is read if permissions depend on that. */
  *#withAudiences(run: DutyRun, transactions: readonly Transaction[]): Steps<readonly Due[]> {
    const { authenticationEnabled, accessAuditOnly } = this.#context.config;
    if (!authenticationEnabled || accessAuditOnly)
      return transactions.map((transaction) => ({ transaction, audience: transaction.producerGroup }));
    const due: Due[] = [];
    for (const { address } of transactions) {
      if (run.spend()) yield 0;
      const one = yield* this.#read(run, address, (transaction, half) => {
        return { transaction, audience: audienceOf(transaction.producerGroup, placeOfCommit(half).topic) };
      });
      if (one !== null) due.push(one);
    }
    return due;
  }

  /** Asks the producers that may have no checker, unless one that has a checker is about to get the first check. */
  *#askCandidates(run: DutyRun, due: readonly Due[]): Steps {
    const { brokerName } = this.#context.replica;
    for (const { transaction, audience } of due) {
      if (run.spend()) yield 0;
      if (!this.#producers.hasCandidates(audience)) continue;
      if (transaction.checks === 0 && this.#producers.canAsk(audience)) continue;
      const request = yield* this.#read(run, transaction.address, (current, half) =>
        checkRequest(current, half, brokerName),
      );
      if (request === null) continue;
      this.#producers.askCandidates(
        audience,
        request.header,
        request.record,
        this.#rounds + transaction.queueOffset,
      );
      // Lets the connections write, since the message was queued once for each candidate.
      yield 0;
    }
  }

  /** Asks the producers that are ready, and returns the transactions of the others. */
  *#ask(run: DutyRun, due: readonly Due[]): Steps<readonly Due[]> {
    const rest: Due[] = [];
    const checks: Check[] = [];
    let bytes = 0;
    for (const one of due) {
      const { transaction, audience } = one;
      if (run.spend()) yield 0;
      if (this.#producers.stateOf(audience) !== 'ready') {
        rest.push(one);
        continue;
      }
      const check = yield* this.#read(run, transaction.address, (current, half) => {
        return {
          transaction: current,
          audience,
          request: checkRequest(current, half, this.#context.replica.brokerName),
        };
      });
      if (check === null) continue;
      checks.push(check);
      bytes += transaction.bytes;
      if (checks.length < CHECKED_AT_ONCE && bytes < CHECKED_BYTES_MAX) continue;
      yield* this.#send(run, checks.splice(0));
      bytes = 0;
    }
    if (checks.length > 0) yield* this.#send(run, checks);
    return rest;
  }

  /** Null if the transaction has ended, is dropped, or is set aside. Such a check is not counted. */
  *#read<Result>(
    run: DutyRun,
    address: number,
    use: (transaction: Transaction, half: MessageRecord) => Result,
  ): Steps<Result | null> {
    const { transactions, proposer } = this.#context.replica;
    const transaction = transactions.get(address);
    if (transaction === undefined || transaction.parked || run.aside.has(transaction.storedAt)) return null;
    const { storedAt } = transaction;
    try {
      const half = yield* this.#messages.load(run, storedAt);
      if (dropsMessage(this.#context, half)) {
        proposer.propose({ type: 'endTransactions', addresses: [address], fromCheck: false });
        return null;
      }
      const result = use(transaction, half);
      run.aside.delete(storedAt);
      return result;
    } catch (error) {
      const stillWaits = (): boolean => transactions.get(address)?.storedAt === storedAt;
      if (stillWaits()) run.aside.add(storedAt, error, stillWaits);
      return null;
    }
  }

  *#send(run: DutyRun, checks: readonly Check[]): Steps {
    const { replica } = this.#context;
    const addresses = checks.map(({ transaction }) => transaction.address);
    // If the count was not applied, the next round or the next master asks.
    if (!(yield* proposeIn(run, replica, { type: 'countTransactionChecks', addresses }))) return;
    const sent = checks
      .filter(({ transaction }) => replica.transactions.get(transaction.address) !== undefined)
      .map(({ audience, request }) => this.#producers.ask(audience, request.header, request.record));
    yield* run.settled(Promise.all(sent));
  }
}
