import type { RunParameters } from '../seed/parameters.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { FaultDrawing } from './fault-drawing.ts';
import type { Fault, FaultKind, FaultStep } from './fault.ts';
import { chooseScenarios, drawScenario } from './scenarios.ts';

/** Relative frequency of the kinds that a seed has selected. */
export const faultWeights: Readonly<Record<FaultKind, number>> = {
  'message-loss': 4,
  'message-duplication': 3,
  'message-delay': 3,
  'message-reorder': 4,
  'partition-halves': 6,
  'partition-one-way': 5,
  'partition-bridge': 3,
  'partition-ring': 3,
  'client-cut': 2,
  'connection-reset': 4,
  kill: 6,
  'power-loss': 6,
  restart: 4,
  'rolling-restart': 1,
  'kill-all': 3,
  pause: 5,
  'name-server-kill': 2,
  'clock-drift': 3,
  'clock-jump': 2,
  'disk-slow': 4,
  'disk-stall': 3,
  'sync-failure': 4,
  'disk-full': 3,
  'bit-rot': 4,
  truncation: 3,
  wipe: 3,
  'learner-add': 2,
  'learner-promote': 3,
  'member-replace': 2,
  'member-remove': 2,
  'leadership-transfer': 4,
  // See `drawDrains`.
  drain: 0,
};

const FAULTS_MIN = 24;
const FAULTS_MAX = 60;
/** The duration to which the numbers of faults refer. */
const PER_MS = 120_000;
const KINDS_MIN = 4;
/** Composition of a plan, see `drawSwarm` and `drawStories`, with weights. */
const MAKES = { swarm: 45, both: 20, scenarios: 35 } as const;
/** Number of different scenarios in a run. */
const STORIES = 3;
/** Start of the first scenario, when there is a leader and the log has entries. */
const STORY_FIRST_MS = 4_000;
/** Pause between two scenarios, so that elections end and members catch up, ms. */
const STORY_GAP_MS = 2_000;
/** The first faults occur while the groups are still starting. */
const FIRST_MS = 1_000;
/** Probability of selecting a kind. Subsets of half of the kinds cover all combinations faster than using all of them. */
const KIND_CHANCE = 0.45;
/** Probability that nodes are drained in a run. */
const DRAIN_CHANCE = 0.2;
const FAULTS_PER_DRAIN = 4;
/** Probability that a run ends with damage that nobody has read. */
const LATENT_CHANCE = 0.15;

/**
 * Draws the faults of one run, ordered by time; the last one ends before `virtualMs`.
 *
 * Swarm testing (Groce et al., ISSTA 2012): each seed omits many kinds, because a kind that is always present can prevent
 * another from having an effect. Number, duration and spacing of the faults vary too.
 */
export function drawFaultPlan(
  random: SeededRandom,
  parameters: RunParameters,
  virtualMs: number,
): readonly FaultStep[] {
  const make = random.stream('make').weighted(MAKES);
  const swarm = make === 'scenarios' ? [] : drawSwarm(random, parameters, virtualMs);
  const stories =
    make === 'swarm'
      ? []
      : drawStories(random.stream('stories'), parameters, virtualMs, make === 'both' ? 2 : 1);
  const rare = tellRareStory(random.stream('rare'), parameters, virtualMs);
  const drains = drawDrains(random.stream('drains'), parameters, virtualMs);
  const latent = drawLatentDamage(random.stream('latent'), parameters, virtualMs);
  return [...swarm, ...stories, ...rare, ...drains, ...latent].sort((a, b) => a.atMs - b.atMs);
}

/** Adds the rare scenario that the limits of the run were made for, if any. It may overlap with all other faults. */
function tellRareStory(random: SeededRandom, parameters: RunParameters, virtualMs: number): FaultStep[] {
  const { rareStory } = parameters;
  if (rareStory === null) return [];
  const endMs = Math.max(1, virtualMs - FIRST_MS);
  const atMs = Math.round(STORY_FIRST_MS + 0.5 * random.real() * Math.max(0, endMs - STORY_FIRST_MS));
  return [...drawScenario(rareStory, random, parameters, { atMs, endMs })];
}

/** Maintenance goes on beside whatever else happens, also during scenarios. */
function drawDrains(random: SeededRandom, parameters: RunParameters, virtualMs: number): FaultStep[] {
  if (!random.chance(DRAIN_CHANCE)) return [];
  const times = drawTimes(random.stream('times'), virtualMs).filter((_, at) => at % FAULTS_PER_DRAIN === 0);
  return times.map((atMs) => {
    const drawing = new FaultDrawing(random, parameters.groups, parameters.nodes, virtualMs - atMs);
    return { atMs, fault: drawing.draw('drain') };
  });
}

/** Earlier damage is almost always found by a restart, so the scrub would have nothing to find. */
function drawLatentDamage(random: SeededRandom, { groups }: RunParameters, virtualMs: number): FaultStep[] {
  if (!random.chance(LATENT_CHANCE)) return [];
  const at = { role: 'follower', group: random.nextInt(groups), pick: random.nextInt(2) } as const;
  const fault = {
    kind: 'bit-rot',
    at,
    file: 'segment-sealed',
    where: random.real(),
    bits: 1,
    downMs: null,
  } as const;
  return [{ atMs: Math.max(1, virtualMs - FIRST_MS), fault }];
}

function drawSwarm(random: SeededRandom, parameters: RunParameters, virtualMs: number): FaultStep[] {
  const weights = drawKinds(random.stream('kinds'));
  const times = drawTimes(random.stream('times'), virtualMs);
  const draws = random.stream('faults');
  return times.map((atMs) => {
    const drawing = new FaultDrawing(draws, parameters.groups, parameters.nodes, virtualMs - atMs);
    return { atMs, fault: drawing.draw(draws.weighted(weights)) };
  });
}

/** Consecutive scenarios of a few kinds; `sparse` multiplies the time between them. */
function drawStories(
  random: SeededRandom,
  parameters: RunParameters,
  virtualMs: number,
  sparse: number,
): FaultStep[] {
  const names = chooseScenarios(random, parameters, STORIES);
  const endMs = Math.max(1, virtualMs - FIRST_MS);
  const steps: FaultStep[] = [];
  for (let atMs = STORY_FIRST_MS, story = 0; atMs < endMs; story += 1) {
    const name = names[story % names.length];
    if (name === undefined) break;
    const told = drawScenario(name, random, parameters, { atMs, endMs });
    steps.push(...told);
    const lastMs = told.reduce((last, { atMs: at, fault }) => Math.max(last, at + lasting(fault)), atMs);
    atMs = Math.round(lastMs + sparse * (STORY_GAP_MS / 2 + random.exponential(STORY_GAP_MS)));
  }
  return steps;
}

function lasting(fault: Fault): number {
  if ('forMs' in fault) return fault.forMs;
  return 'downMs' in fault ? (fault.downMs ?? 0) : 0;
}

function drawKinds(random: SeededRandom): Readonly<Record<FaultKind, number>> {
  const possible = (Object.keys(faultWeights) as FaultKind[]).filter((kind) => faultWeights[kind] > 0);
  const chosen = random
    .shuffle(possible)
    .filter((_, place) => place < KINDS_MIN || random.chance(KIND_CHANCE));
  const weights = chosen.map((kind) => [kind, faultWeights[kind] * (0.2 + random.exponential(1))]);
  // Kinds that were not selected are omitted, so that they cannot be drawn.
  return Object.fromEntries(weights) as Record<FaultKind, number>;
}

/** Times that are spread evenly, or clustered with pauses in between. */
function drawTimes(random: SeededRandom, virtualMs: number): number[] {
  const count = Math.max(1, Math.round((random.between(FAULTS_MIN, FAULTS_MAX) * virtualMs) / PER_MS));
  const range = Math.max(1, virtualMs - 2 * FIRST_MS);
  const centres = random.chance(0.5)
    ? Array.from({ length: random.between(2, 8) }, () => random.real())
    : null;
  const times = Array.from({ length: count }, () => {
    const share = centres === null ? random.real() : random.pick(centres) + 0.03 * (random.real() - 0.5);
    return Math.round(FIRST_MS + Math.min(1, Math.max(0, share)) * range);
  });
  return times.sort((a, b) => a - b);
}
