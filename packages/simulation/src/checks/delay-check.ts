import type { GroupReplica } from '@ledgermq/broker';
import { decodeProperties, type MessageRecord } from '@ledgermq/protocol';
import type { DeferredHistory } from '../record/deferred-history.ts';
import { reportAnomalies, type Reporter } from '../record/reporter.ts';
import { idOfText } from '../workload/message-text.ts';
import { DELAYED_TOPIC } from '../workload/topology.ts';
import type { Member } from '../world/member.ts';
import { recordsFrom } from './queue-records.ts';

/** Sources of error in the time of a master; see `ClockErrors`. */
export interface DelayCheckPorts {
  readonly delayed: DeferredHistory;
  /** Milliseconds by which the time of a master of the run may be ahead. */
  readonly aheadMs: () => number;
  /** This master got its time from wall clocks. */
  readonly byWallClocks: (master: string, others: readonly string[]) => void;
  /** The fastest clock of the run: local milliseconds per real one. */
  readonly fastestClock: () => number;
  readonly count: (mark: string) => void;
}

const QUEUE_ID = 0;

/**
 * Records for the checker when delayed messages enter their queue. It looks at every replica after each step of its node, so that
 * time is exact. `delay-forgotten`: a replica has timers left at the end.
 */
export class DelayCheck {
  readonly #ports: DelayCheckPorts;
  readonly #reporter: Reporter;
  /** The offset up to which each replica was read since its last start. */
  readonly #readTo: WeakMap<GroupReplica, number> = new WeakMap();
  /** Replicas that got their time from wall clocks. */
  readonly #byWallClocks: WeakSet<GroupReplica> = new WeakSet();
  /** The delivered messages, by group, id and offset. */
  readonly #copies: Map<string, { readonly id: string }> = new Map();

  constructor(ports: DelayCheckPorts, reporter: Reporter) {
    this.#ports = ports;
    this.#reporter = reporter;
  }

  saw({ id, group, replica }: Member): void {
    if (replica === null) return;
    this.#lookAtClock(id, replica);
    const bounds = replica.queues.bounds(DELAYED_TOPIC, QUEUE_ID);
    if (bounds === null) return;
    const from = Math.max(this.#readTo.get(replica) ?? 0, bounds.minOffset);
    if (from >= bounds.maxOffset) return;
    let next = from;
    for (const record of recordsFrom(
      replica,
      { topic: DELAYED_TOPIC, queueId: QUEUE_ID },
      from,
      bounds.maxOffset,
    )) {
      next = record.queueOffset + 1;
      this.#delivered(group, record);
    }
    this.#readTo.set(replica, next);
  }

  /** At the end, when no more messages are waiting. */
  finish(members: readonly Member[]): void {
    for (const { id, group, replica } of members) {
      const waiting = replica?.inspect().derived.timers.size ?? 0;
      if (waiting > 0)
        this.#reporter.report('delay-forgotten', `${group}: ${waiting} messages still wait at ${id}`);
    }
    this.#judge(true);
  }

  #judge(isComplete: boolean): void {
    const outcome = { where: DELAYED_TOPIC, kept: [...this.#copies.values()], isComplete };
    reportAnomalies(this.#reporter, this.#ports.delayed.anomalies(outcome));
  }

  #lookAtClock(id: string, replica: GroupReplica): void {
    if (this.#byWallClocks.has(replica) || !replica.leadership.current().leading) return;
    const { timeByWallClocks, consensus } = replica.inspect();
    if (!timeByWallClocks()) return;
    this.#byWallClocks.add(replica);
    const { voters, votersOutgoing, learners } = consensus.configuration;
    const members = new Set([...voters, ...votersOutgoing, ...learners]);
    members.delete(id);
    this.#ports.byWallClocks(id, [...members]);
    this.#ports.count('delivery time taken from wall clocks');
  }

  #delivered(group: string, { queueOffset, body, properties }: MessageRecord): void {
    const { delayed, aheadMs, fastestClock, count } = this.#ports;
    const id = `${group}/${idOfText(body)}`;
    if (this.#copies.has(`${id} ${queueOffset}`)) return;
    this.#copies.set(`${id} ${queueOffset}`, { id });
    if (!delayed.has(id) || decodeProperties(properties).get('REAL_TOPIC') !== DELAYED_TOPIC)
      this.#reporter.report('content', `${id} at offset ${queueOffset} was not sent with a delay`);
    delayed.visible({ id, aheadMs: aheadMs(), rate: fastestClock() });
    count(`delayed message delivered${aheadMs() > 1_000 ? ' by a clock that may be wrong' : ''}`);
    // Also after 1, 2, 4, ... messages, so that a run which never converges still names the broken rule.
    if (Number.isInteger(Math.log2(this.#copies.size))) this.#judge(false);
  }
}
