import { checkPromotions, windowOf, type LossWindow } from '../checks/promotion-check.ts';
import type { Relaxations } from '../checks/relaxations.ts';
import { disturb, drawLoss, loseMaster, type MasterLoss } from '../faults/master-loss.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawParameters } from '../seed/parameter-drawing.ts';
import type { RunParameters } from '../seed/parameters.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';

const EPISODES = ['passing fault', 'master lost'] as const;
const WORK_MS_MAX = 8_000;

const SURPLUS_FOUND = 'log: found entries of a replaced leader, quarantining them';
/** A member finds its surplus entries once after each loss, or again if it is killed meanwhile. */
const SURPLUS_FOUND_MAX = 10;

const KEEPS_ALL: Partial<RunParameters> = { logBytesMax: 0 };
/**
 * A replaced master soon deletes the entries at which its log diverges from the new master's. With one or two entries in
 * each segment, its log may begin exactly after a snapshot.
 */
const KEEPS_LITTLE: Partial<RunParameters> = {
  bodyBytesMax: 2_048,
  logBytesMax: 16_384,
  segmentBytes: 256,
  snapshotIntervalBytes: 8_192,
  checkpointBytes: 8_192,
  checkpointIntervalMs: 200,
};

/** The messages lost with an ASYNC_MASTER. */
export interface MeasuredLoss {
  readonly kind: MasterLoss;
  /** When each missing message was confirmed, in order, ms after the fault; negative if before it. */
  readonly missingAtMs: readonly number[];
}

type Step = EpisodeStep<(typeof EPISODES)[number]>;

export interface FixedMasterResult extends RunResult<Step> {
  /** Incomplete unless the run keeps its whole log. */
  readonly losses: readonly MeasuredLoss[];
}

/**
 * Runs one seed with a fixed master. Twice there is a transient fault, and then the loss of the master, which an operator replaces by
 * the slave with the longest log.
 */
export async function runSeed(seed: number, options: RunOptions<Step> = {}): Promise<FixedMasterResult> {
  const losses: MeasuredLoss[] = [];
  const scenario: Scenario<Step> = {
    parameters: drawOneGroup,
    schedule: () => episodeSteps([...EPISODES, ...EPISODES]),
    script: (run, schedule) => new FixedMasterScript(run, schedule, losses),
  };
  return { ...(await runScenario(scenario, seed, options)), losses };
}

class FixedMasterScript implements Script {
  readonly relaxes: Relaxations = {
    commitsAcrossPromotions: true,
    acknowledgements: (event) => windowOf(this.#run.world, this.#windows, event) >= 0,
  };
  faults = 0;
  readonly #run: Run;
  readonly #schedule: readonly Step[];
  /** Empty for a SYNC_MASTER. */
  readonly #windows: (LossWindow & { readonly kind: MasterLoss; readonly faultAtMs: number })[] = [];
  readonly #losses: MeasuredLoss[];
  /** When a slave last had everything that the master had committed, ms. */
  #levelAt = 0;
  /** Whether a disk was lost with messages that only one node had, or with its quarantine. */
  #diskLost = false;

  /** @param losses receives the measurements at the end */
  constructor(run: Run, schedule: readonly Step[], losses: MeasuredLoss[]) {
    this.#run = run;
    this.#schedule = schedule;
    this.#losses = losses;
    run.world.onStep(() => this.#compare());
    run.world.onWipe(() => (this.#diskLost = true));
  }

  async play(): Promise<void> {
    const run = this.#run;
    await run.settle('the start');
    for (const step of this.#schedule) {
      const random = run.begin(step);
      await this.#work(random);
      this.faults += 1;
      if (step.episode === 'master lost') await this.#replaceMaster(random);
      else {
        await run.pass(disturb(run.world, this.#master, random).ms);
        await run.settle('a passing fault');
      }
    }
    await this.#work(run.world.random('last sends'));
  }

  check(): void {
    const { world } = this.#run;
    const missing = checkPromotions({
      world,
      master: world.member(this.#master, world.groups[0] ?? ''),
      windows: this.#windows,
      deleted: this.#diskLost || world.parameters.logBytesMax > 0,
    });
    for (const [at, { kind, faultAtMs }] of this.#windows.entries())
      this.#losses.push({ kind, missingAtMs: (missing[at] ?? []).map((atMs) => atMs - faultAtMs) });
    const found = world.coverage.get(SURPLUS_FOUND) ?? 0;
    if (found > SURPLUS_FOUND_MAX)
      world.report('surplus-repeated', `members found surplus entries ${found} times`);
  }

  get #master(): string {
    return this.#run.fixedMaster() ?? '';
  }

  /** Clients send without any fault. */
  async #work(random: SeededRandom): Promise<void> {
    await this.#run.pass(random.between(1_000, WORK_MS_MAX));
  }

  async #replaceMaster(random: SeededRandom): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const loss = drawLoss(random);
    const lost = this.#master;
    const aloneMs = loseMaster(world, lost, loss, random);
    const faultAtMs = world.now;
    const fromMs = this.#levelAt;
    await run.pass(aloneMs);
    await run.promote();
    await this.#work(random);
    world.heal();
    await run.settle(`the return of ${lost} (${loss})`);
    if (world.parameters.masters === 'async')
      this.#windows.push({ address: world.addressOf(lost), fromMs, toMs: world.now, kind: loss, faultAtMs });
  }

  #compare(): void {
    const master = this.#run.master();
    if (master === undefined) return;
    const { commitIndex } = master.status();
    if (
      this.#run.replicas().some((replica) => replica !== master && replica.status().lastIndex >= commitIndex)
    )
      this.#levelAt = this.#run.world.now;
  }
}

/**
 * Pairs and groups of three, with producers only: the run checks which messages survive. A fixed master does not wait for
 * slaves that are too slow, so replication gets no limits that would keep them behind forever.
 */
export function drawOneGroup(root: SeededRandom): RunParameters {
  const random = root.stream('fixed masters');
  return {
    ...drawParameters(root.stream('parameters')),
    masters: random.pick(['sync', 'async']),
    nodes: random.between(2, 3),
    spareNodes: 0,
    groups: 1,
    consumers: 0,
    pushConsumers: 0,
    orderlyConsumers: 0,
    transactionProducers: 0,
    preferredLeader: false,
    flushDiskType: 'SYNC_FLUSH',
    rareStory: null,
    appendEntriesMax: random.pick([64, 1_024]),
    appendBytesMax: random.pick([65_536, 4_194_304]),
    catchUpBytesMax: 1_048_576,
    inflightMessagesMax: random.pick([4, 256]),
    ...random.pick([KEEPS_ALL, KEEPS_LITTLE]),
  };
}
