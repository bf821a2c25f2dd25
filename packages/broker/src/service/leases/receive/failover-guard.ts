import type { Caller } from '../../common/caller.ts';
import { NOT_MASTER, settling, type NotDone, type Settle } from '../../common/refusal.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { Received, ReceiveRequest } from '../lease-requests.ts';

/**
 * The time after the end of its wait in which a POP request may go on to the next master, ms. RocketMQ's POP
 * consumers listen for 10 s, and the other half is for reaching that master.
 */
const LISTENING_MS = 5_000;
const ASK_AGAIN: NotDone = { type: 'unknown', reason: 'the master has changed; repeat the request' };

/**
 * Keeps a change of master from leaving messages with a receive whose response nobody reads.
 *
 * Such messages would stay hidden until their lease ends. Two rules prevent that. A receive that an earlier
 * master may have answered gets no new messages. And a repeated receive gets an empty answer only from a
 * master that is known to be current, because a replaced one may not know what the first attempt has leased.
 */
export class FailoverGuard {
  readonly #context: ServiceContext;
  /** The monotonic time at which this replica became master. */
  #masterSince = -Infinity;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  becameMaster(): void {
    this.#masterSince = this.#context.clock.monotonic();
  }

  /**
   * Whether an earlier master may have answered a repetition of this receive. An empty answer leaves no trace in the log, so the receive must
   * get no new messages. A client that still listens asks again.
   */
  predatesMaster({ repetition }: ReceiveRequest, caller: Caller): boolean {
    return repetition !== undefined && (caller.repeated === true || caller.arrivedAt < this.#masterSince);
  }

  /** Passes the result of a receive on, unless it would end an attempt that may have messages. */
  answer(
    request: ReceiveRequest,
    caller: Caller,
    result: Received | NotDone,
    settle: Settle<Received | NotDone>,
  ): void {
    const { leadership } = this.#context;
    const isRepetition = (request.repetition ?? 0) > 0 || caller.repeated === true;
    if (result.type === 'unknown') settle(this.#inDoubt(request, caller, result));
    else if (result.type !== 'received' || result.messages.length > 0) settle(result);
    // A client that does not wait would conclude that there are no messages.
    else if (request.holdMs === 0 && this.predatesMaster(request, caller)) settle(ASK_AGAIN);
    else if (!isRepetition || leadership.readsAreCurrent()) settle(result);
    else {
      // A master that has been replaced does not know what the attempt has leased.
      leadership.confirm((confirmed) =>
        settling(settle, () => settle(confirmed ? result : this.#inDoubt(request, caller, ASK_AGAIN))),
      );
    }
  }

  /**
   * The answer to a receive with an unknown outcome. POP consumers do not repeat an attempt after an error,
   * so their request goes on to the next master.
   */
  #inDoubt({ attemptId, repetition, holdMs }: ReceiveRequest, caller: Caller, doubt: NotDone): NotDone {
    const { clock, leadership } = this.#context;
    if (attemptId === null || repetition !== undefined || leadership.current().leading) return doubt;
    return clock.monotonic() - caller.arrivedAt < holdMs + LISTENING_MS ? NOT_MASTER : doubt;
  }
}
