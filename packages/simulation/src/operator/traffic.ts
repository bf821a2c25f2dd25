import {
  checkHistory,
  checkKeyOrder,
  collectHistory,
  describeAnomaly,
  type HistoryRecorder,
} from '@ledgermq/checker';
import { WALL_START_MS } from '../machines/machine-clock.ts';
import { recorderOf } from '../record/history.ts';
import type { Reporter } from '../record/reporter.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { Terminal } from '../world/terminal.ts';
import { idsIn, type Chronicle } from './chronicle.ts';
import { Consumers } from './consumers.ts';
import { AUDITING, BY_KEY, EVENTS, KEYED, LEASING, LETTERS, PULLING, RARE } from './names.ts';
import { Senders } from './senders.ts';

const SUBSCRIPTIONS = [
  [BY_KEY, KEYED],
  [LEASING, EVENTS],
  [PULLING, EVENTS],
  [PULLING, RARE],
  [AUDITING, LETTERS],
] as const;

/** The applications of an administered cluster, with a history that spans its broker groups. */
export class Traffic {
  readonly senders: Senders;
  readonly consumers: Consumers;
  /** Dead letters that an operator wanted deleted. */
  readonly discarded: Set<string> = new Set();
  readonly #world: SimWorld;
  readonly #chronicle: Chronicle;
  readonly #history: HistoryRecorder;

  constructor(world: SimWorld, chronicle: Chronicle) {
    this.#world = world;
    this.#chronicle = chronicle;
    this.#history = recorderOf(
      () => world.now,
      ({ type, f, value }) => {
        if (type !== 'invoke')
          world.note({ node: null, kind: 'client', text: `${f} ${type} ${JSON.stringify(value)}` });
      },
    );
    this.senders = new Senders(world, this.#history, chronicle);
    this.consumers = new Consumers(world, this.#history, chronicle);
  }

  get acked(): number {
    return this.#history.records.filter(({ type, f }) => type === 'ok' && f !== 'deliver').length;
  }

  /** Whether nothing is on its way to a consumer. */
  get isFinished(): boolean {
    const { replicas, letters } = this.#chronicle;
    const isIdle = replicas.every(
      ({ timers, transactions, tables }) => timers.size + transactions.openCount + tables.leases.count === 0,
    );
    const hasAll = ([group, topic]: readonly [string, string]): boolean =>
      idsIn(replicas, topic).every(
        (id) => this.consumers.hasConsumed(group, id) || (group === LEASING && letters.has(id)),
      );
    return this.senders.open === 0 && isIdle && SUBSCRIPTIONS.every(hasAll);
  }

  start(): void {
    new Terminal(this.#world, 'shop').serve((session) => this.senders.run(session));
    this.consumers.start();
  }

  /** Applies all rules of the checker. Only a repeated delivery is allowed. */
  check(reporter: Reporter): void {
    for (const workload of ['push', 'transactions', 'delay'])
      this.#history.mark('operator', 'caught-up', { workload });
    const history = { ...collectHistory(this.#history.records), finalLogs: this.#chronicle.finalLogs() };
    const { log, deliveries, leases, transactions, timers } = checkHistory(history, {
      startedAt: WALL_START_MS,
    });
    const anomalies = [log, ...deliveries, leases, transactions, timers].flatMap((one) => one.anomalies);
    for (const anomaly of [...anomalies, ...checkKeyOrder(history)])
      if (anomaly.type !== 'redelivered') reporter.report(anomaly.type, describeAnomaly(anomaly));
    this.#checkLetters(reporter);
  }

  #checkLetters(reporter: Reporter): void {
    const kept = idsIn(this.#chronicle.replicas, LETTERS);
    for (const id of this.#chronicle.letters) {
      const copies = kept.filter((one) => one === id).length;
      if (copies > 1) reporter.report('letter-repeated', `${id} is a dead letter ${copies} times`);
      if (this.discarded.has(id)) continue;
      if (copies === 0 && !this.consumers.hasConsumed(LEASING, id))
        reporter.report('letter-lost', `the dead letter ${id} is gone, and was neither deleted nor resent`);
      if (!this.consumers.hasConsumed(AUDITING, id))
        reporter.report('unseen', `the dead letter ${id} never reached ${AUDITING}`);
    }
  }
}
