import type { Relaxations } from '../checks/relaxations.ts';
import type { Program } from '../machines/program-host.ts';
import type { RunParameters } from '../seed/parameters.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import type { ClientPorts } from '../workload/client-ports.ts';
import type { Run } from './run.ts';

/** A kind of run. The runner adds the invariants. `Step` is a fault as plain data, which shrinking may remove from the schedule. */
export interface Scenario<Step> {
  parameters(root: SeededRandom): RunParameters;
  schedule(random: SeededRandom, parameters: RunParameters): readonly Step[];
  /** Called before any machine starts. */
  script(run: Run, schedule: readonly Step[]): Script;
}

/** The workload, faults and further checks of one run. */
export interface Script {
  readonly relaxes: Relaxations;
  /** The number of faults that were applied. */
  readonly faults: number;
  /** The number of acknowledged operations; default: the sends in the history. */
  readonly acked?: number;
  /** The program of the clients that send raw commands; default: `RawClient`. */
  client?(ports: ClientPorts): Program;
  /** Injects the faults and ends them, except for those that it leaves to the liveness phase. */
  play(): Promise<void>;
  /** Further checks, when the clients have stopped and the cluster has converged. */
  check?(): void;
}

/** Faults that belong together, and begin when the previous ones are over. */
export interface EpisodeStep<Name extends string = string> {
  readonly episode: Name;
  /** Names its random stream, so that it makes the same choices when other episodes are removed. */
  readonly stream: string;
}

export function episodeSteps<Name extends string>(names: readonly Name[]): EpisodeStep<Name>[] {
  return names.map((episode, at) => ({ episode, stream: `episode ${at + 1}` }));
}
