import type { Relaxations } from '../checks/relaxations.ts';
import { EPISODES, MoveEpisodes, type MoveEpisode } from '../moves/episodes.ts';
import { Readers } from '../moves/readers.ts';
import { Sender, TASKS } from '../moves/sender.ts';
import { Site } from '../operator/site.ts';
import type { RunOptions, RunResult } from '../run/run-result.ts';
import type { Run } from '../run/run.ts';
import { runScenario } from '../run/runner.ts';
import { episodeSteps, type EpisodeStep, type Scenario, type Script } from '../run/scenario.ts';
import { drawJobParameters } from '../seed/parameter-drawing.ts';

type Step = EpisodeStep<MoveEpisode>;

const EPISODES_PER_RUN = 8;
const CATCH_UP_MS = 120_000;

const moves: Scenario<Step> = {
  parameters(root) {
    const random = root.stream('moves');
    return { ...drawJobParameters(root), groups: random.pick([2, 3]), nodes: random.pick([1, 1, 3]) };
  },
  schedule(random) {
    const episodes: MoveEpisode[] = Array.from({ length: EPISODES_PER_RUN }, () => random.weighted(EPISODES));
    episodes[random.nextInt(3)] = 'move';
    return episodeSteps(episodes);
  },
  script: (run, schedule) => new MoveScript(run, schedule),
};

/** Runs one seed in which deploys move a topic, add priorities and change filters, under late, stopped and broadcasting consumers. */
export function runSeed(seed: number, options: RunOptions<Step> = {}): Promise<RunResult<Step>> {
  return runScenario(moves, seed, options);
}

class MoveScript implements Script {
  readonly relaxes: Relaxations = { historyOfTopics: [TASKS] };
  faults = 0;
  readonly #schedule: readonly Step[];
  readonly #site: Site;
  readonly #sender = new Sender();
  readonly #readers: Readers;

  constructor(run: Run, schedule: readonly Step[]) {
    this.#schedule = schedule;
    this.#site = new Site(run);
    this.#readers = new Readers(run);
  }

  get acked(): number {
    return this.#sender.sent.length;
  }

  async play(): Promise<void> {
    const [{ run, world }, sender, readers] = [this.#site, this.#sender, this.#readers];
    const episodes = new MoveEpisodes(this.#site, sender, readers);
    await this.#site.rest();
    await episodes.begin(world.random('applications'));
    sender.start(world);
    await run.pass(5_000);
    for (const step of this.#schedule) {
      this.faults += 1;
      await episodes.play(step.episode, run.begin(step));
    }
    sender.isClosed = true;
    await run.until('the last send has ended', () => !sender.isSending, { checker: 'send-failed' });
    for (const reader of readers.all) await reader.start();
    await readers.add({ group: 'last', client: 'Worker', fromFirst: true, byKey: true });
    await run.eventually(
      () => readers.all.every((one) => one.missing(sender.sent).length === 0),
      CATCH_UP_MS,
      1_000,
    );
    await episodes.examine('the last episode');
  }

  check(): void {
    for (const reader of this.#readers.all) reader.check(this.#sender.sent);
  }
}
