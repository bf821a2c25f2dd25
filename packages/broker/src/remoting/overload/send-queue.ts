import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { ClientConnection } from '../../service/common/caller.ts';
import { finalRefusal } from '../../service/common/refusal.ts';
import { answer, answerThrown } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import { FairQueue } from './fair-queue.ts';
import { SendWindow, type Demand } from './send-window.ts';

/** A request that adds messages to the log: a send or a step. */
export interface QueuedSend {
  readonly context: RequestContext;
  readonly bytes: number;
  /** A refusal may reach the application, whose timeout is unknown. `@ledgermq/client` retries until its deadline instead. */
  readonly failsIfRefused?: boolean;
  execute(): void;
}

/** A connection, or the "ip:port" of a client of another replica. */
export type Sender = ClientConnection | string;

export interface SendQueuePorts {
  /** Size of all proposals that have no outcome yet. */
  readonly pendingBytes: () => number;
  /** See `SendBacklog.usage`. */
  readonly memoryUsage: (unreadBytes: number) => number;
  readonly counters: Pick<MessageCounters, 'sendFailed' | 'sendWaits'>;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info'>;
}

interface Waiter {
  readonly send: QueuedSend;
  readonly load: number;
  readonly queuedAt: number;
}

/** The load of a request is its size and this, which stands for its objects and its CPU time. */
export const REQUEST_LOAD = 1_024;
const WAIT_MS_MAX = 2_000;
/** Under overload, wait and commit together stay below this time, and so below the clients' timeout of 3 s. */
const RESPONSE_MS_MAX = 2_500;
/** A queue that has shrunk to this share holds the rest of a burst. */
const BURST_REST_SHARE = 0.6;
/** That rest may wait longer. The Java client gives an asynchronous send 4 s or more. */
const BURST_WAIT_MS_MAX = 4_000;
/** A queue that grew for longer may shrink only because a gateway refuses the new load. */
const BURST_ARRIVAL_MS_MAX = 1_700;
/** A burst is over if the queue has shrunk by this share of what it has passed on: little new load arrives. */
const DRAINING_SHARE = 0.75;
/** Then a timeout of a client cannot keep the disk busy, so this much may wait for clients with a long timeout. */
const DRAINING_BYTES_MAX = 32 * 1024 * 1024;
const DRAINING_WAIT_MS_MAX = 60_000;
/** An earlier attempt may be stored, so a refusal would leave the outcome unknown. */
const REPEATED_WAIT_MS_MAX = 6_000;
/** A repetition has already waited at the former master. If it outlasts the timeout of a client that retries, both attempts are written. */
const RETRIED_REPEAT_WAIT_MS_MAX = 1_000;
/** A send that has used up its time during an election still gets a chance. */
const WAIT_MS_MIN = 300;
/** A client with no more load waiting is not the cause of an overload. It may use a reserve above the memory limit. */
const LIGHT_LOAD_MAX = 256 * 1024;
const USAGE_WITH_RESERVE = 1.25;
/** See `#forgetStuck`. */
const STUCK_MS = 1_000;
const IDLE_LOG_BYTES_MAX = 64 * 1024;
/** A master that returns sends is handing over, and would return the next ones out of order. */
const HANDOVER_MS = 300;
const SCAN_MS = 20;
/** Limits of the work in one event-loop iteration. */
const ADMITTING_MS_MAX = 10;
const REFUSED_PER_SCAN = 2_000;

const OVERLOADED = finalRefusal('overloaded');

/**
 * Lets sends wait before the log of a master, where they can still be refused, and where they delay no command. They enter the log as
 * `SendWindow` allows, and their clients take turns. See docs/decisions/0092-sends-wait-before-the-log.md.
 */
export class SendQueue {
  readonly #ports: SendQueuePorts;
  readonly #window = new SendWindow();
  readonly #waiting = new FairQueue<Sender, Waiter>();
  /** The load of the one-way sends that wait. */
  readonly #onewayLoads = new WeakMap<ClientConnection, number>();
  /** The load of the admitted sends without a response. `#forgetStuck` replaces the object. */
  #inLog = { load: 0 };
  /** The most that has waited since the queue was empty, or a send was refused. */
  #peakLoad = 0;
  /** Monotonic times of the first wait since the queue was empty, and of that peak. */
  #formedAt = 0;
  #peakAt = 0;
  /** The load that has left the queue since that peak. */
  #passedLoad = 0;
  /** Monotonic time of the last admission. */
  #admittedAt = 0;
  /** Monotonic time since which the log has worked on its present load: the last commit, or the admission to an empty log. */
  #busySince = 0;
  /** Monotonic time since which the present load was admitted: the admission of the last committed send, or that to an empty log. */
  #admittingSince = 0;
  #stopping = false;
  #heldUntil = -Infinity;
  #scheduled = false;
  #timer: TimerHandle | null = null;

  constructor(ports: SendQueuePorts) {
    this.#ports = ports;
  }

  get count(): number {
    return this.#waiting.count;
  }

  /** Approximate memory of the waiting sends. */
  get bytes(): number {
    return this.#waiting.load;
  }

  /** Whether a send of this client waits here, and the client for its response. */
  owesResponse(connection: ClientConnection): boolean {
    return this.#waiting.loadOf(connection) > (this.#onewayLoads.get(connection) ?? 0);
  }

  /** Whether there is memory for a send of this size. */
  hasMemoryFor(sender: Sender, bytes: number, unreadBytes: number = 0): boolean {
    const usage = this.#ports.memoryUsage(unreadBytes);
    if (usage < 1) return true;
    return (
      this.count > 0 && usage < USAGE_WITH_RESERVE && this.#waiting.loadOf(sender) + bytes <= LIGHT_LOAD_MAX
    );
  }

  /** Whether this client's next one-way send should stay unread, because a refusal would not reach the client. */
  pausesOneway(connection: ClientConnection): boolean {
    if (this.count > 0 && (this.#onewayLoads.get(connection) ?? 0) >= LIGHT_LOAD_MAX) return true;
    return !this.hasMemoryFor(connection, 0);
  }

  /** Executes the send, unless it would have to wait. */
  tryAdmit(send: QueuedSend): boolean {
    if (this.count > 0) return false;
    const now = this.#ports.clock.monotonic();
    if (!this.#hasRoom(now)) return false;
    this.#admit(send, now);
    return true;
  }

  /** Executes the send in its turn, or refuses it. One-way sends wait without a time limit. */
  push(send: QueuedSend): void {
    const { context, bytes } = send;
    const sender = context.forwardedFor ?? context.connection;
    const now = this.#ports.clock.monotonic();
    if (context.clientWaits && !this.hasMemoryFor(sender, bytes)) {
      this.refuse(context);
    } else if (
      !context.clientWaits &&
      (this.#stopping || this.#ports.memoryUsage(0) >= 2 * USAGE_WITH_RESERVE)
    ) {
      // Replicas of 0.3.0 may forward more than fits here. The log has its own limit.
      this.#admit(send, now);
    } else {
      const load = bytes + REQUEST_LOAD;
      this.#waiting.push(sender, { send, load, queuedAt: now });
      if (this.count === 1) this.#formedAt = now;
      if (this.count === 1 || this.#waiting.load > this.#peakLoad) {
        this.#peakLoad = this.#waiting.load;
        this.#passedLoad = 0;
        this.#peakAt = now;
      }
      this.#addOneway(context, load);
      this.#timer ??= this.#ports.clock.setTimer(SCAN_MS, this.#scan);
    }
  }

  refuse(context: RequestContext): void {
    const { counters, clock, logger } = this.#ports;
    if (!counters.sendWaits.isRefusing(clock.monotonic()))
      logger.info('overloaded: sends are refused', { waiting: this.count });
    counters.sendFailed(OVERLOADED.reason);
    counters.sendWaits.refused();
    this.#peakLoad = 0;
    answer(context, OVERLOADED);
  }

  /** This replica is no longer master, or stops. The waiting sends return to the router, in the order of each client. */
  handBack(): void {
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
    for (const { send, load } of this.#waiting.takeWhile(() => true)) {
      this.#addOneway(send.context, -load);
      send.context.retry();
    }
  }

  /** The node is about to stop. One-way sends enter the log at once from now on, because nobody would repeat them. */
  flush(): void {
    this.#stopping = true;
    for (const { send, load } of this.#waiting.takeWhile(() => true)) {
      this.#addOneway(send.context, -load);
      if (send.context.clientWaits) send.context.retry();
      else this.#admit(send, this.#ports.clock.monotonic());
    }
  }

  #addOneway({ oneway, connection }: RequestContext, load: number): void {
    if (oneway) this.#onewayLoads.set(connection, (this.#onewayLoads.get(connection) ?? 0) + load);
  }

  #hasRoom(now: number): boolean {
    if (now - this.#admittedAt > STUCK_MS) this.#forgetStuck();
    return this.#window.hasRoom(this.#inLog.load, now);
  }

  /** An admitted send may wait for something other than the log, such as a slave or its client, or get no response at all. */
  #forgetStuck(): void {
    if (this.#ports.pendingBytes() < IDLE_LOG_BYTES_MAX) this.#inLog = { load: 0 };
  }

  /** A send counts from here, because a large batch reaches the log only in a later event-loop iteration. */
  #admit(send: QueuedSend, admittedAt: number): void {
    const { context } = send;
    const { clock } = this.#ports;
    const inLog = this.#inLog;
    const load = send.bytes + REQUEST_LOAD;
    const loadInLog = (inLog.load += load);
    const wasFirst = loadInLog === load;
    if (wasFirst) {
      this.#busySince = admittedAt;
      this.#admittingSince = admittedAt;
    }
    const from = this.#busySince;
    const admittingMs = admittedAt - this.#admittingSince;
    let counted = load;
    let usesLog = false;
    this.#admittedAt = admittedAt;
    context.onEnd((ending) => {
      inLog.load -= counted;
      counted = 0;
      if (ending === 'retried' && this.count > 0) this.#heldUntil = clock.monotonic() + HANDOVER_MS;
      if (this.count > 0) this.#schedule();
      if (ending !== 'executed' || !usesLog || inLog !== this.#inLog) return;
      const now = clock.monotonic();
      this.#busySince = now;
      this.#admittingSince = admittedAt;
      this.#window.stored(loadInLog, now - from, wasFirst, this.#demand(now), now, admittingMs);
    });
    context.begin();
    try {
      send.execute();
    } catch (error) {
      answerThrown(context, error);
    }
    usesLog = context.mayHaveProposed || context.connection.hasTasks === true;
    if (usesLog) return;
    // A repetition that waits for its original must not take the room of others.
    inLog.load -= counted;
    counted = 0;
  }

  #demand(now: number): Demand {
    const { sendWaits } = this.#ports.counters;
    if (sendWaits.isCalm(now)) return this.count === 0 ? 'light' : 'heavy';
    return sendWaits.isRefusing(now) ? 'refusing' : 'heavy';
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#ports.clock.immediate(this.#admitWaiting);
  }

  readonly #admitWaiting = (): void => {
    const { clock, counters } = this.#ports;
    this.#scheduled = false;
    const from = clock.monotonic();
    for (let now = from; now >= this.#heldUntil && this.#hasRoom(now); now = clock.monotonic()) {
      if (now - from >= ADMITTING_MS_MAX) {
        this.#schedule();
        return;
      }
      const waiter = this.#waiting.take(overtakesNothing);
      if (waiter === null) return;
      const { send, load, queuedAt } = waiter;
      this.#addOneway(send.context, -load);
      this.#passedLoad += load;
      counters.sendWaits.waited(now - queuedAt, now);
      // The scan has not seen those behind a send that may wait longer.
      if (!isOverdue(waiter, this.#waitMsMax(send.failsIfRefused === true, now) + WAIT_MS_MIN, now))
        this.#admit(send, now);
      else this.#expire(send);
    }
  };

  readonly #scan = (): void => {
    const { clock, counters } = this.#ports;
    const now = clock.monotonic();
    // Removing overdue sends shrinks the queue too, so the limits are fixed before.
    const [shortMs, longMs] = [this.#waitMsMax(false, now), this.#waitMsMax(true, now)];
    for (const { send, queuedAt } of this.#waiting.takeWhile(
      (one) => isOverdue(one, one.send.failsIfRefused === true ? longMs : shortMs, now),
      REFUSED_PER_SCAN,
    )) {
      counters.sendWaits.waited(now - queuedAt, now);
      this.#expire(send);
    }
    this.#timer = this.count === 0 ? null : clock.setTimer(SCAN_MS, this.#scan);
    if (this.count > 0) this.#schedule();
  };

  #expire(send: QueuedSend): void {
    if (send.context.abandoned) return;
    // So short a wait shows no overload, and must not shorten the waits of other clients.
    if (isGatewayRepeat(send) && send.failsIfRefused !== true) answer(send.context, OVERLOADED);
    else this.refuse(send.context);
  }

  #waitMsMax(failsIfRefused: boolean, now: number): number {
    if (this.#ports.counters.sendWaits.isRefusing(now))
      return Math.max(WAIT_MS_MAX / 2, RESPONSE_MS_MAX - this.#window.targetMs);
    if (failsIfRefused && this.#isDraining(now)) return DRAINING_WAIT_MS_MAX;
    return this.#waiting.load < BURST_REST_SHARE * this.#peakLoad ? BURST_WAIT_MS_MAX : WAIT_MS_MAX;
  }

  #isDraining(now: number): boolean {
    const { load, count } = this.#waiting;
    return (
      this.#peakAt - this.#formedAt < BURST_ARRIVAL_MS_MAX &&
      this.#peakLoad - load > DRAINING_SHARE * this.#passedLoad &&
      load - count * REQUEST_LOAD <= DRAINING_BYTES_MAX &&
      now - this.#admittedAt < WAIT_MS_MAX
    );
  }
}

/** A replica that forwards a send repeats it too, but gives up sooner. */
function isGatewayRepeat({ context }: QueuedSend): boolean {
  return context.repeated && context.forwardedFor === null;
}

function isOverdue({ send, queuedAt }: Waiter, waitMsMax: number, now: number): boolean {
  const { context, failsIfRefused } = send;
  if (!context.clientWaits) return false;
  if (context.abandoned) return true;
  const repeatedMs = failsIfRefused === true ? REPEATED_WAIT_MS_MAX : RETRIED_REPEAT_WAIT_MS_MAX;
  const limitMs = isGatewayRepeat(send) ? repeatedMs : waitMsMax;
  return now - queuedAt >= WAIT_MS_MIN && now - context.arrivedAt >= limitMs;
}

/** The task of a connection may be the rest of an earlier batch. */
function overtakesNothing({ send }: Waiter): boolean {
  return send.context.connection.hasTasks !== true;
}
