import { execute } from '@ledgermq/admin';
import { asError } from '@ledgermq/client/internal';
import { RunAborted } from '../run/run.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { Terminal, type Command } from '../world/terminal.ts';
import { Changes } from './changes.ts';
import type { Errand } from './errand.ts';
import { CALM_MS, type Site } from './site.ts';

const MISHAPS = { none: 4, killed: 3, restart: 1, 'lost disk': 1, 'power cut': 1 } as const;
export type Mishap = keyof typeof MISHAPS;

/** For one command in a healthy cluster, with the wait for the lock of a killed one. */
const TASK_MS = 100_000;
const BUGS = [TypeError, RangeError, ReferenceError, SyntaxError];

interface Attempt {
  readonly errand: Errand;
  readonly command: Command;
  /** The share of its steps that have begun. */
  progress: number;
}

/**
 * Runs commands, disturbs them, and repeats them.
 *
 * - `task-untrue`: a command succeeded without its end state.
 * - `task-failed`, `task-stuck`: a command that ran alone in a healthy cluster failed, or did not end.
 */
export class Operators {
  readonly #site: Site;
  readonly #terminals: readonly Terminal[];

  constructor(site: Site) {
    this.#site = site;
    this.#terminals = ['ops1', 'ops2'].map((id) => new Terminal(site.world, id));
  }

  /** Runs one or two commands at once. A mishap strikes during one of the steps of the first. */
  async perform(
    errands: readonly Errand[],
    random: SeededRandom,
    mishap: Mishap = random.weighted(MISHAPS),
  ): Promise<void> {
    const site = this.#site;
    const attempts: Attempt[] = [];
    for (const errand of errands) {
      if (attempts.length > 0) await site.run.pass(random.pick([0, 0, 30, 1_000]));
      attempts.push(this.#start(errand));
    }
    if (mishap !== 'none') await this.#strike(mishap, attempts, random);
    for (const attempt of attempts) await this.#awaitEnd(attempt);
    if (mishap === 'none' && attempts.length === 1)
      for (const attempt of attempts) this.#requireSuccess(attempt);
    const isShaken = mishap !== 'none' && mishap !== 'killed';
    const done: Errand[] = [];
    // What has begun is finished first, as a retirement demands of another.
    for (const { errand, command } of attempts.toSorted((one, other) => other.progress - one.progress)) {
      const next = errand.fallback === undefined ? errand : errand.fallback;
      if (command.outcome.type === 'done') done.push(errand);
      else if (next !== null && (await this.#repeat(next))) done.push(next);
    }
    for (const errand of done) await this.#confirm(errand);
    if (isShaken) await site.rest();
  }

  async #repeat(errand: Errand): Promise<boolean> {
    // No group becomes whole before its recovery.
    if (errand.command === 'recover') await this.#site.run.pass(CALM_MS);
    else await this.#site.rest();
    await this.#site.run.pass(errand.blockedMs ?? 0);
    const attempt = this.#start(errand);
    await this.#awaitEnd(attempt);
    this.#requireSuccess(attempt);
    return attempt.command.outcome.type === 'done';
  }

  #start(errand: Errand): Attempt {
    const { world } = this.#site;
    const terminal = errand.terminal ?? this.#terminals.find(({ isBusy }) => !isBusy);
    if (terminal === undefined) throw new Error('too many commands at once');
    const note = (text: string): void => world.note({ node: terminal.host.id, kind: 'task', text });
    note(`$ ${titleOf(errand)}`);
    const command = terminal.start(async (session) => {
      const { fields } = await execute(errand.change(new Changes(session)), {
        planned: ({ warnings = [] }) => warnings.forEach(note),
        starting: ({ description }, index, { steps }) => {
          attempt.progress = (index + 1) / steps.length;
          note(description);
          return note;
        },
      })
        .then((task) => task.result())
        .catch((error: unknown) => {
          note(`failed: ${asError(error).message}`);
          if (BUGS.some((type) => error instanceof type))
            world.report('uncaught', `${titleOf(errand)}: ${asError(error).stack}`);
          throw error;
        });
      note('succeeded');
      if (errand.isDone?.() === false)
        world.report('task-untrue', `${titleOf(errand)} succeeded without its end state`);
      errand.onSuccess?.(fields);
    });
    const attempt = { errand, command, progress: 0 };
    return attempt;
  }

  async #strike(mishap: Mishap, attempts: readonly Attempt[], random: SeededRandom): Promise<void> {
    const site = this.#site;
    const [first] = attempts;
    if (first === undefined) return;
    const share = random.real();
    await site.run.pass(TASK_MS, () => first.progress > share || hasEnded(first));
    const delayMs = random.real() * random.pick([2, 10, 50, 500]) * site.world.parameters.latencyMs;
    await site.run.pass(delayMs, () => hasEnded(first));
    const mayLoseDisk = attempts.every(({ errand }) => errand.needsAllDisks !== true);
    if (mishap === 'killed') first.command.kill();
    else if (mishap === 'power cut') await site.powerCut(random, mayLoseDisk && random.chance(0.5));
    else await site.restart(random, mayLoseDisk && mishap === 'lost disk');
  }

  async #awaitEnd(attempt: Attempt): Promise<void> {
    const { run, world } = this.#site;
    const { errand, command } = attempt;
    // A retirement ends when the routes of the group have gone.
    const expiryMs = errand.command === 'brokers retire' ? Math.max(0, this.#site.staleUntil - world.now) : 0;
    if (!(await run.pass(TASK_MS + expiryMs, () => hasEnded(attempt))))
      this.#abort('task-stuck', `${titleOf(errand)} does not end`);
    world.count(`task ${errand.command}: ${command.outcome.type}`);
  }

  #requireSuccess({ errand, command: { outcome } }: Attempt): void {
    if (outcome.type === 'failed' && errand.isMoot?.() !== true)
      this.#abort('task-failed', `${titleOf(errand)}: ${asError(outcome.error).message}`);
  }

  async #confirm(errand: Errand): Promise<void> {
    const site = this.#site;
    await site.settle();
    const holds = (): boolean =>
      site.views.every((view) => errand.isShownBy?.(view) !== false) && errand.hasEffect?.() !== false;
    await site.run.until(`the success of ${titleOf(errand)} shows`, holds, { checker: 'task-untrue' });
  }

  #abort(checker: string, message: string): never {
    this.#site.world.report(checker, message);
    throw new RunAborted();
  }
}

function hasEnded({ command }: Attempt): boolean {
  return command.outcome.type !== 'running';
}

function titleOf({ command, args = [] }: Errand): string {
  return [command, ...args.map(String)].join(' ');
}
