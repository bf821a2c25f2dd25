import type { Operation } from '../history/operation.ts';

/** An operation and its interpretation by a model. */
export interface Step<Action> {
  readonly operation: Operation;
  readonly action: Action;
}

/**
 * The sequential behaviour that concurrent operations are compared with. It may be nondeterministic: an operation then has
 * several possible results, and a history is correct if some choice explains it.
 */
export interface Model<State, Action> {
  readonly name: string;
  /**
   * The effect of an operation on the model; null if it does not concern the model.
   *
   * @throws CheckerError OPERATION_INVALID
   */
  read(operation: Operation): Action | null;
  /** Independent objects, each with its operations. */
  partition(steps: readonly Step<Action>[]): ReadonlyMap<string, readonly Step<Action>[]>;
  readonly initial: State;
  /**
   * The possible states after the operation takes effect in this state with its recorded result; empty if it cannot. For an
   * unknown outcome: all possible states, whatever the result.
   */
  step(state: State, step: Step<Action>): readonly State[];
  /** Equal exactly for states that no operation can distinguish. */
  keyOf(state: State): string;
  describe(state: State): string;
}

/** Partitions by a name in each action. */
export function partitionBy<Action>(
  steps: readonly Step<Action>[],
  keyOf: (action: Action) => string,
): Map<string, Step<Action>[]> {
  return Map.groupBy(steps, ({ action }) => keyOf(action));
}
