import type { ClientWork, GroupAgenda, TestState, TestSubscription, TimeSkip } from '@ledgermq/protocol';
import { LeaseEnding } from '../../machine/tables/leases/lease-table.ts';
import type { Proposal } from '../../replica/group-port.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import { proposed, resultOf, type Operation } from '../common/operation.ts';
import { DONE, NOT_MASTER, type Done, type NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { TimerDelivery } from '../delay/timer-delivery.ts';
import type { LeaseService } from '../leases/lease-service.ts';
import type { OffsetCommitRules } from '../offsets/offset-commit-rules.ts';
import type { ScheduleRuns } from '../schedules/schedule-runs.ts';
import type { TransactionChecks } from '../transaction/transaction-checks.ts';
import { clientWork, subscriptionsOf } from './client-work.ts';
import type { SecondDeliveries } from './second-deliveries.ts';

export interface TestControlParts {
  readonly clients: ClientRegistry;
  readonly commitRules: OffsetCommitRules;
  readonly leases: LeaseService;
  readonly timerDelivery: TimerDelivery;
  readonly scheduleRuns: ScheduleRuns;
  readonly transactionChecks: TransactionChecks;
  readonly secondDeliveries: SecondDeliveries;
}

/** Items of `GroupAgenda.clientWork`. Further ones appear when these have ended. */
const CLIENT_WORK_MAX = 10_000;
const EXTENSIONS_PER_COMMAND = 1_024;
/** Writes the state of the group clock to the log. */
const RECORD_TIME: Proposal = { type: 'removeTimers', timers: [] };

/** What the process that has started a test cluster can do with one replica. See docs/decisions/0088-tests-skip-time.md. */
export class TestControls {
  readonly #context: ServiceContext;
  readonly #parts: TestControlParts;

  constructor(context: ServiceContext, parts: TestControlParts) {
    this.#context = context;
    this.#parts = parts;
  }

  follow({ skippedMs, deliveredTwice }: TestState): void {
    this.#parts.scheduleRuns.runAhead(skippedMs);
    this.#parts.secondDeliveries.groups = new Set(deliveredTwice);
  }

  /** Calls must not overlap. */
  *skip({ ms, until }: TimeSkip): Operation<Done | NotDone> {
    const { replica, leadership } = this.#context;
    const { leases, timerDelivery, transactionChecks } = this.#parts;
    if (!leadership.current().leading) return NOT_MASTER;
    // A lease that began or was renewed between the extensions and the skip would end at once.
    leases.pause();
    try {
      const earlier = resultOf(yield* proposed(replica, RECORD_TIME));
      if (earlier.type !== 'done' || replica.timers.now() >= until) return earlier;
      for (const command of [...this.#extensions(ms)]) {
        const extended = resultOf(yield* proposed(replica, command));
        if (extended.type !== 'done') return extended;
      }
      if (!leadership.current().leading) return NOT_MASTER;
      replica.timers.skip(ms);
      timerDelivery.arrived();
      transactionChecks.skip(ms);
    } finally {
      leases.resume();
    }
    const recorded = resultOf(yield* proposed(replica, RECORD_TIME));
    return recorded.type === 'done' ? DONE : recorded;
  }

  /** Null unless this replica is the master. */
  agenda(told: readonly TestSubscription[]): GroupAgenda | null {
    const { replica, leadership } = this.#context;
    const { clients, commitRules, leases, scheduleRuns, transactionChecks } = this.#parts;
    if (!leadership.current().leading) return null;
    const now = replica.timers.now();
    const nextInMs = Math.min(
      Math.min(replica.timers.nextDue, this.#nextRetryAt(now), leases.throttles.nextEnd(now)) - now,
      scheduleRuns.nextInMs(),
      transactionChecks.nextInMs(),
    );
    const subscriptions = subscriptionsOf(clients);
    const all = new Map([...told, ...subscriptions].map((one) => [`${one.group} ${one.topic}`, one]));
    const work: ClientWork[] = [];
    for (const one of clientWork(replica, commitRules, leases.throttles, [...all.values()]))
      if (work.push(one) === CLIENT_WORK_MAX) break;
    const { brokerName } = replica;
    return {
      brokerName,
      now,
      nextInMs: nextInMs === Infinity ? null : nextInMs,
      clientWork: work,
      subscriptions,
    };
  }

  /** Commands after which each running lease lasts `ms` longer. */
  *#extensions(ms: number): Generator<Proposal> {
    const { tables, timers } = this.#context.replica;
    const now = timers.now();
    for (const { group, topic, queueId, rows } of tables.leases.all()) {
      const slots: number[] = [];
      for (let slot = rows.start; slot < rows.end; slot += 1)
        if (rows.isInFlight(slot, now)) slots.push(slot);
      while (slots.length > 0) {
        const some = slots.splice(0, EXTENSIONS_PER_COMMAND);
        const queue = {
          topic,
          queueId,
          offsets: some.map((slot) => rows.offset(slot)),
          leases: some.map((slot) => rows.lease(slot)),
          endings: some.map(() => LeaseEnding.EXTEND),
          delays: some.map((slot) => Math.ceil(rows.visibleAt(slot) - now)),
        };
        yield { type: 'settleLeases', group, time: now + ms, queues: [queue] };
      }
    }
  }

  /** When the next message that was given back becomes visible. */
  #nextRetryAt(now: number): number {
    let next = Infinity;
    for (const { rows } of this.#context.replica.tables.leases.all()) {
      for (let slot = rows.start; slot < rows.end; slot += 1) {
        const waits = rows.isUsed(slot) && !rows.isHeld(slot) && rows.visibleAt(slot) > now;
        if (waits) next = Math.min(next, rows.visibleAt(slot));
      }
    }
    return next;
  }
}
