import { drawFaultPlan } from '../faults/fault-plan.ts';
import type { FaultStep } from '../faults/fault.ts';
import { TAIL_FACTOR } from '../machines/link.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import { runScenario } from '../run/runner.ts';
import type { Scenario } from '../run/scenario.ts';
import { drawLastingParameters } from '../seed/parameter-drawing.ts';
import type { RunParameters } from '../seed/parameters.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { overlappingFaults } from './elected.ts';

const VIRTUAL_MS = 9_000;
/**
 * The least capacity of replication. The clients cause up to 12.5 entries per second, and a member that has missed a round of
 * 65 s must catch up within 60 s while they go on.
 */
const ENTRIES_PER_SECOND_MIN = 26;
/** The average size of an entry while the master has a backlog. */
const ENTRY_BYTES = 500;
/** The mean latency of the slowest link that can be drawn, as a multiple of `latencyMs`. */
const SLOWEST_LINK_FACTOR = 1.2;

/** Runs one seed that consists mostly of the liveness phase, with a light load and often a gateway. */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  return runScenario(lastingFaults(options.virtualMs ?? VIRTUAL_MS), seed, options);
}

export function lastingFaults(virtualMs: number): Scenario<FaultStep> {
  // The plan is cut in the middle, so that the phase finds faults under way.
  const schedule = (random: SeededRandom, parameters: RunParameters): FaultStep[] =>
    drawFaultPlan(random, parameters, 2 * virtualMs).filter(({ atMs }) => atMs < virtualMs);
  return {
    ...overlappingFaults(virtualMs),
    parameters(root) {
      const drawn = drawLastingParameters(root);
      const lastingDelays = schedule(root.stream('faults'), drawn).map(({ atMs, fault }) =>
        fault.kind === 'message-delay' && atMs + fault.forMs >= virtualMs ? fault.addedMs : 0,
      );
      const needed = messagesInFlightFor(drawn, Math.max(0, ...lastingDelays));
      return { ...drawn, inflightMessagesMax: Math.max(drawn.inflightMessagesMax, needed) };
    },
    schedule,
  };
}

/**
 * The smallest replication window that carries the load. A follower gets one window per round trip: with one entry in each
 * message and a round trip of 54 ms, a window of one message carries 18.5 entries per second.
 *
 * @param addedMs the delay that a fault adds to each direction of a link
 */
function messagesInFlightFor(parameters: RunParameters, addedMs: number): number {
  const { latencyMs, latencyTail, syncMs, appendEntriesMax, appendBytesMax, catchUpBytesMax } = parameters;
  const oneWayMs = (SLOWEST_LINK_FACTOR * latencyMs + addedMs) * (1 + latencyTail * (TAIL_FACTOR - 1));
  const messageBytes = Math.min(appendBytesMax, catchUpBytesMax);
  const entriesPerMessage = Math.min(appendEntriesMax, messageBytes / ENTRY_BYTES);
  return Math.ceil((ENTRIES_PER_SECOND_MIN * (2 * oneWayMs + syncMs)) / 1_000 / entriesPerMessage);
}
