import type { GroupPort, Proposal } from '../../replica/group-port.ts';
import type { CommandOutcome, SendOutcome } from '../../replica/outcome.ts';
import { DONE, notDone, settling, type Done, type NotDone, type Refusal, type Settle } from './refusal.ts';

/**
 * The work for a request that has to wait, written like an async function with `yield*` for `await`. Unlike a promise it
 * continues within the callback for which it waited. So it sees the state that its own entry left and not that of later
 * entries, and a record that was fetched for it is still in memory.
 */
export type Operation<Result> = Generator<(resume: () => void) => void, Result, void>;

/** Runs an operation. If it throws, the error becomes the result. */
export function perform<Result>(operation: Operation<Result | Refusal>, settle: Settle<Result>): void {
  const resume = (): void => {
    settling(settle, () => {
      const step = operation.next();
      if (step.done === true) settle(step.value);
      else step.value(resume);
    });
  };
  resume();
}

/** Calls `start`, and continues with the value that it passes to `done`. It must not call `done` twice. */
export function* waitFor<Value = void>(start: (done: (value: Value) => void) => void): Operation<Value> {
  let result: Value | undefined;
  yield (resume) =>
    start((value) => {
      result = value;
      resume();
    });
  return result as Value;
}

/** Runs the operations at the same time. The results are in the order in which they end. */
export function* all<Result>(operations: readonly Operation<Result>[]): Operation<(Result | Refusal)[]> {
  const results: (Result | Refusal)[] = [];
  if (operations.length === 0) return results;
  yield (resume) => {
    for (const operation of operations) {
      perform<Result | Refusal>(operation, (result) => {
        if (results.push(result) === operations.length) resume();
      });
    }
  };
  return results;
}

export function proposed({ proposer }: GroupPort, command: Proposal): Operation<CommandOutcome> {
  return waitFor((done) => proposer.propose(command, done));
}

export function resultOf(outcome: CommandOutcome | SendOutcome): Done | NotDone {
  return outcome.type === 'applied' || outcome.type === 'stored' ? DONE : notDone(outcome);
}
