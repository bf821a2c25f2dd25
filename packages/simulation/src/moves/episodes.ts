import { createTopic, execute, updateTopic } from '@ledgermq/admin';
import type { DefaultMQAdmin, EnsureTopicOptions } from '@ledgermq/client';
import type { TopicSettings } from '@ledgermq/client/internal';
import { createAdmin } from '@ledgermq/client/ports';
import { leavesFor } from '@ledgermq/protocol';
import type { Site } from '../operator/site.ts';
import type { SeededRandom } from '../seed/seeded-random.ts';
import { doctorWarnings } from '../world/doctor.ts';
import { Terminal, type Command, type Session } from '../world/terminal.ts';
import type { Readers } from './readers.ts';
import { TAGS, TASKS, type Sender } from './sender.ts';

/** With their weights. */
export const EPISODES = {
  move: 4,
  undo: 2,
  priorities: 3,
  queues: 1,
  limit: 2,
  'consumer stops': 3,
  'late consumer': 2,
  'filter changes': 3,
  'a minute passes': 1,
  'old queues expire': 1,
} as const;
export type MoveEpisode = keyof typeof EPISODES;

type Work<Result = unknown> = (admin: DefaultMQAdmin, session: Session) => Promise<Result>;

const LIMITED = 'limited';
const FILTERED = 'filtered';
/** The only refusal that a healthy cluster may give. */
const INDIVISIBLE = /cannot be divided among/;
/** A consumer returns before its absence deserves a warning. */
const AWAY_MS = 100_000;

/**
 * Deploys that change a topic and its consumers. A node may restart during a change, or its caller may be killed; it is then repeated.
 *
 * - `task-failed`: a healthy cluster refused a change.
 * - `doctor-warns`: there is a warning that the cluster did not have at first.
 * - `schedule-lost`: the topic does not have its schedule exactly once.
 */
export class MoveEpisodes {
  readonly #site: Site;
  readonly #sender: Sender;
  readonly #readers: Readers;
  readonly #terminal: Terminal;
  #firstWarnings: readonly string[] = [];
  #filtersByKey = false;

  constructor(site: Site, sender: Sender, readers: Readers) {
    this.#site = site;
    this.#sender = sender;
    this.#readers = readers;
    this.#terminal = new Terminal(site.world, 'deploy');
  }

  async begin(random: SeededRandom): Promise<void> {
    const { world } = this.#site;
    this.#firstWarnings = (await this.#perform((_, session) => doctorWarnings(world, session))) ?? [];
    await this.#perform(async (admin, session) => {
      for (const broker of world.groups)
        await execute(
          createTopic(session.admin, `on-${broker}`, { oneBrokerGroup: true, queues: 1 }, { broker }),
        );
      await admin.ensureTopic(TASKS, { queues: random.pick([2, 4]), oneBrokerGroup: random.chance(0.3) });
      await admin.ensureSchedule(TASKS, 'yearly', { cron: '0 0 1 7 *', message: { body: '-1' } });
    });
    this.#filtersByKey = random.chance(0.5);
    await this.#readers.add({ group: LIMITED, client: 'Worker', byKey: random.chance(0.5) });
    await this.#readers.add({ group: 'pulling', client: 'Consumer', byKey: random.chance(0.5) });
    await this.#readers.add({ group: 'caches', client: 'broadcast' });
    for (const tag of ['mail', 'pdf'] as const)
      await this.#readers.add({ group: FILTERED, client: 'Worker', tags: [tag], byKey: this.#filtersByKey });
  }

  async play(episode: MoveEpisode, random: SeededRandom): Promise<void> {
    const { run, world } = this.#site;
    for (const reader of this.#readers.all)
      if (reader.stoppedAt !== null && (world.now - reader.stoppedAt > AWAY_MS || random.chance(0.15)))
        await reader.start();
    await this.#actions(random)[episode]();
    await run.pass(random.pick([500, 3_000, 12_000]));
    await this.examine(episode);
  }

  async examine(after: string): Promise<void> {
    const { world } = this.#site;
    await this.#perform(async (_, session) => {
      for (const warning of await doctorWarnings(world, session))
        if (!this.#firstWarnings.includes(warning))
          world.report('doctor-warns', `after ${after}: ${warning}`);
      const { length } = await session.admin.schedules.list(TASKS);
      if (length !== 1) world.report('schedule-lost', `after ${after} there are ${length} schedules`);
    });
  }

  #actions(random: SeededRandom): Record<MoveEpisode, () => Promise<unknown>> {
    const { run, world } = this.#site;
    const readers = this.#readers;
    const declare = (options: EnsureTopicOptions): Promise<void> => {
      const isCommand = options.queues === undefined && random.chance(0.3);
      world.note({
        node: null,
        kind: 'task',
        text: `${isCommand ? 'topics update' : 'ensureTopic'} ${JSON.stringify(options)}`,
      });
      return this.#change(random, !isCommand, (admin, session) =>
        isCommand
          ? execute(updateTopic(session.admin, TASKS, options as Omit<TopicSettings, 'retention'>))
          : admin.ensureTopic(TASKS, options),
      );
    };
    const stopOne = async (group?: string): Promise<void> => {
      const running = readers.all.filter(
        ({ kind, stoppedAt }) =>
          stoppedAt === null && kind.client !== 'broadcast' && kind.group === (group ?? kind.group),
      );
      if (running.length > 0) await random.pick(running).stop(random.chance(0.5));
    };
    return {
      move: () =>
        declare(
          random.chance(0.4) ? { oneBrokerGroup: true } : { colocateWith: `on-${random.pick(world.groups)}` },
        ),
      undo: () => declare({ oneBrokerGroup: false }),
      queues: () => declare({ queues: random.between(5, 9) }),
      priorities: async () => {
        const sender = this.#sender;
        const levels = sender.levels > 0 && random.chance(0.4) ? 0 : Math.max(sender.levels + 1, 3);
        if (levels === 0) sender.levels = 0;
        await run.until('the last send has ended', () => !sender.isSending);
        await declare({ priorityLevels: levels || null });
        sender.levels = levels;
      },
      limit: () => {
        const limits = { [TASKS]: { concurrency: random.pick([1, 2, 5]) } };
        return this.#change(random, true, (admin) => admin.ensureGroup(LIMITED, { limits }));
      },
      'consumer stops': stopOne,
      'late consumer': () => {
        const client = random.pick(['Worker', 'Consumer', 'broadcast'] as const);
        const byKey = client !== 'broadcast' && random.chance(0.5);
        return readers.add({
          group: `late${readers.all.length}`,
          client,
          byKey,
          fromFirst: random.chance(0.6),
        });
      },
      'filter changes': async () => {
        const tags = random.shuffle([...TAGS]).slice(random.nextInt(TAGS.length));
        await readers.add({ group: FILTERED, client: 'Worker', tags, byKey: this.#filtersByKey });
        await stopOne(FILTERED);
      },
      'a minute passes': () => run.pass(80_000),
      'old queues expire': () => this.#expireOldQueues(),
    };
  }

  /** As the manual tells an operator who does not want to wait. */
  async #expireOldQueues(): Promise<void> {
    const { run, world } = this.#site;
    const isLeft = (group: string): boolean =>
      run.replicas(group).some(({ topics }) => leavesFor(topics.get(TASKS)?.attributes ?? {}) !== null);
    const left = world.groups.filter(isLeft);
    for (const broker of left)
      await this.#perform((_, { admin }) =>
        execute(updateTopic(admin, TASKS, { retention: '10s' }, { broker })),
      );
    await run.until('the old queues are deleted', () => !left.some(isLeft), { withinMs: 120_000 });
    for (const sent of this.#sender.sent) sent.isGivenUp ||= left.includes(sent.brokerName);
    if (left.length > 0) world.count('old queues deleted');
  }

  /** @param mayBeKilled false for a command, whose lock would outlast it */
  async #change(random: SeededRandom, mayBeKilled: boolean, work: Work): Promise<void> {
    const site = this.#site;
    if (random.chance(0.35)) {
      const command = this.#start(work);
      await site.run.pass(random.real() * 80 * site.world.parameters.latencyMs);
      if (mayBeKilled && random.chance(0.3)) command.kill();
      else await site.restart(random, false);
      await this.#end(command);
      await site.rest();
    }
    await this.#perform(work);
  }

  /** Null after a refusal. */
  async #perform<Result>(work: Work<Result>): Promise<Result | null> {
    const command = this.#start(work);
    await this.#end(command);
    const { outcome } = command;
    if (outcome.type === 'done') return outcome.result;
    const text = outcome.type === 'failed' ? String(outcome.error) : outcome.type;
    if (!INDIVISIBLE.test(text)) this.#site.run.abort('task-failed', text);
    this.#site.world.count('change refused for a limit');
    return null;
  }

  #start<Result>(work: Work<Result>): Command<Result> {
    return this.#terminal.start((session) => work(createAdmin(session.options, session.client), session));
  }

  #end(command: Command): Promise<void> {
    return this.#site.run.until('the change has ended', () => command.outcome.type !== 'running', {
      checker: 'task-stuck',
    });
  }
}
