import type { Command } from '../../../machine/command.ts';
import type { Duty, DutyRun, Steps } from '../../../replica/duties/duty.ts';
import { RETRY_MS_MAX } from '../../common/caller.ts';
import type { ClientOrigin } from './client-origins.ts';
import type { SendAttempts } from './send-attempts.ts';
import type { ServiceContext } from '../../common/service-context.ts';

/** Time for a response to reach its client before it is recorded in the log. */
const CONFIRM_MS = 100;
/** While sends go on, a confirmation waits this much longer for one of their entries. That of the last send does not. */
const SHARING_MS = 30;
/** The Go client notices a broken connection only by its timeout of 3 s. */
const RETRY_WAIT_MS = 4_000;

/**
 * Records in the log up to which address sends were answered, so that after the loss of this master the next one treats
 * only the last sends as possible retries. Writes nothing while there are no sends.
 */
export class AnswerConfirmations implements Duty {
  readonly name = 'answer-confirmations';
  readonly #context: ServiceContext;
  readonly #attempts: SendAttempts;
  /** The run, while it waits for an answer. */
  #idle: DutyRun | null = null;
  /** The confirmation that waits for another entry. */
  #held: Command | null = null;
  /** A response that is not yet confirmed may not have reached its client. */
  #isInDoubt = false;

  constructor(context: ServiceContext, attempts: SendAttempts) {
    this.#context = context;
    this.#attempts = attempts;
    context.replica.proposer.beforeEntry?.(() => this.#release());
  }

  *work(run: DutyRun): Steps {
    const { replica, clock } = this.#context;
    let earlierEndAt = clock.monotonic() + RETRY_MS_MAX;
    /** The value at the last check. Those responses have had their time. */
    let answeredTo = 0;
    let confirmedTo = 0;
    for (;;) {
      if (answeredTo > confirmedTo) {
        yield* run.sleep(SHARING_MS);
        this.#release();
        yield* run.sleep(CONFIRM_MS - SHARING_MS);
      } else {
        this.#idle = run;
        yield earlierEndAt - clock.monotonic();
        this.#idle = null;
      }
      // The next master must expect the retry. Later responses wait with it, because the log has only one address.
      if (this.#isInDoubt) {
        this.#isInDoubt = false;
        answeredTo = this.#attempts.answeredTo;
        yield* run.sleep(RETRY_WAIT_MS);
      }
      const earlierEnded = clock.monotonic() >= earlierEndAt;
      if (earlierEnded) earlierEndAt = Infinity;
      const earlierTerms = earlierEnded && replica.earlierSendsOpen();
      if (earlierTerms || answeredTo > confirmedTo) {
        confirmedTo = answeredTo;
        this.#hold({ type: 'confirmAnswers', storedBefore: answeredTo, earlierTerms });
      }
      if (this.#attempts.answeredTo <= confirmedTo) this.#release();
      answeredTo = this.#attempts.answeredTo;
    }
  }

  end(): void {
    this.#isInDoubt = false;
    this.#held = null;
  }

  /** The next master must not mistake new messages for retries of sends that this master has answered. */
  lastCommand(): Command {
    const { allAnswered, answeredTo } = this.#attempts;
    const storedBefore = allAnswered ? this.#context.replica.appliedEnd : answeredTo;
    return { type: 'confirmAnswers', storedBefore, earlierTerms: false };
  }

  /** A send was answered. */
  answered(): void {
    this.#idle?.wakeIn(CONFIRM_MS);
    this.#idle = null;
  }

  /** The connection of a client broke. */
  broke({ unanswered, answeredAt, closedAt }: ClientOrigin): void {
    if (unanswered > 0 || closedAt - answeredAt < 2 * CONFIRM_MS) this.#isInDoubt = true;
  }

  #hold(command: Command): void {
    this.#held = command;
  }

  /** If this command is lost, the next one includes it. */
  #release(): void {
    const command = this.#held;
    this.#held = null;
    if (command !== null) this.#context.replica.proposer.propose(command);
  }
}
