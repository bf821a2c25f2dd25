import type { Change } from '@ledgermq/admin';
import type { ClusterView } from '@ledgermq/protocol';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { Terminal } from '../world/terminal.ts';
import type { Changes } from './changes.ts';
import type { Site } from './site.ts';

/** A command of an operator, and what its success must mean. The conditions share no code with the plan's own check. */
export interface Errand {
  readonly command: string;
  readonly args?: readonly unknown[];
  change(changes: Changes): Change;
  /** Must hold at the moment at which the command succeeds. Nodes may be down then. */
  isDone?(): boolean;
  /** Must come to hold for the state of every node, whatever happens after the success. */
  isShownBy?(view: ClusterView): boolean;
  /** Must come to hold once the cluster is whole. */
  hasEffect?(): boolean;
  /** Whether another task has made this one pointless or impossible, so that it may be refused. */
  isMoot?(): boolean;
  /** What the operator does after a failure, instead of running the command again. Null: nothing. */
  readonly fallback?: Errand | null | undefined;
  /** How long the command says to wait after a run that was killed. */
  readonly blockedMs?: number;
  /** @param fields of the command's result */
  onSuccess?(fields: object): void;
  /** The task leaves too few copies for the loss of a disk. */
  readonly needsAllDisks?: boolean;
  /** Default: any machine. */
  readonly terminal?: Terminal;
}

/** Chooses the arguments of a task, and prepares the machines for it. Null if the cluster gives no occasion. */
export type Drawing = (site: Site, random: SeededRandom) => Errand | null | Promise<Errand | null>;
