import { mapConcurrently } from '@ledgermq/client/internal';
import { countOf, durationText, listed } from '@ledgermq/platform';
import { encodeAclInfo, encodeUserInfo, RequestCode, TopicPerm } from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Progress, Step } from '../task/task.ts';
import { messagesEverIn, remaindersOf, unconsumedIn, type Remainder } from './account.ts';
import { copyLetters } from './copy-letters.ts';
import type { Migration } from './migration.ts';
import {
  brokerPermissionOf,
  isHeldAtSource,
  isRouted,
  isWritable,
  missingAccess,
  missingGroups,
  missingMembers,
  movesOf,
  phaseOf,
  prepareStages,
  releaseStages,
  seedsOf,
  switchStages,
  type Move,
} from './moves.ts';
import { AT_ONCE } from './side.ts';
import type { Direction } from './state.ts';
import { endsOf, type Survey } from './survey.ts';

/** The times follow from RocketMQ's defaults, in proportion to the 30 s between two route requests of a client. */
const REBALANCE_SHARE = 20 / 30;
const COMMIT_SHARE = 5 / 30;

function stepIf(needed: boolean, description: string, run: Step['run']): Step[] {
  return needed ? [{ description, run }] : [];
}

/** Plans the steps of a migration from a survey. Each step reads the clusters again when it runs. */
export class Steps {
  readonly #migration: Migration;
  readonly #survey: Survey;
  readonly #direction: Direction;

  constructor(migration: Migration, survey: Survey, direction: Direction = migration.state.direction) {
    this.#migration = migration;
    this.#survey = survey;
    this.#direction = direction;
  }

  /** Everything up to the point at which producers and consumers use the target. */
  moveTraffic(): Step[] {
    const moves = this.#moves(this.#survey);
    const waiting = moves.filter((move) => phaseOf(move) === 'waiting');
    const { target } = endsOf(this.#survey, this.#direction);
    const opposite = new Steps(this.#migration, this.#survey, this.#direction === 'in' ? 'back' : 'in');
    return [
      ...this.unseal('target'),
      ...this.#copyAccess(),
      ...this.#copyGroups(),
      ...this.#prepare(moves),
      ...this.#attach(),
      ...opposite.#completeHeld(moves.filter(isHeldAtSource)),
      ...stepIf(waiting.length > 0, `wait until the consumers are connected to ${target.name}`, (progress) =>
        this.#awaitConsumers(progress),
      ),
      ...this.#switchAndRelease(
        waiting,
        moves.filter((move) => move.holds),
      ),
    ];
  }

  /** From there up to the point at which the source holds nothing of value. */
  empty(): Step[] {
    const migration = this.#migration;
    const { source, target } = endsOf(this.#survey, this.#direction);
    const { source: side } = endsOf(migration, this.#direction);
    const open = source.brokers.filter(isWritable);
    return [
      // A read-only broker refuses the retries of its messages, so it must be empty before.
      ...stepIf(
        open.length > 0,
        `wait for the messages, timers and transactions in ${source.name}`,
        (progress) => this.#awaitEmpty(progress),
      ),
      ...stepIf(open.length > 0, `make the brokers of ${source.name} read-only`, async () => {
        const now = open.map((broker) => [broker.name, brokerPermissionOf(broker)] as const);
        migration.save({ brokerPermissions: [...new Map([...now, ...migration.state.brokerPermissions])] });
        for (const broker of open)
          await side.putSetting(
            broker,
            'brokerPermission',
            String(brokerPermissionOf(broker) & TopicPerm.read),
          );
      }),
      {
        description: `wait until all clients have the new routes, and check that ${source.name} stays empty`,
        run: async (progress) => {
          await this.#wait(this.#routesMs, 'clients refresh their routes', progress);
          await this.#awaitEmpty(progress);
        },
      },
      {
        description: `copy the dead letters to ${target.name}, and compare the counts`,
        run: async (progress) => {
          await copyLetters(migration, progress);
          const survey = await migration.surveyAll();
          refuseFor(remaindersOf(migration.state, survey));
        },
      },
    ];
  }

  /** Gives the brokers that `empty` has made read-only their permission again. */
  unseal(end: 'source' | 'target'): Step[] {
    const { name, brokers } = endsOf(this.#survey, this.#direction)[end];
    const side = endsOf(this.#migration, this.#direction)[end];
    const restore = async (): Promise<void> => {
      const originals = new Map(this.#migration.state.brokerPermissions);
      for (const broker of brokers) {
        const original = originals.get(broker.name);
        if (original !== undefined) await side.putSetting(broker, 'brokerPermission', String(original));
        originals.delete(broker.name);
      }
      this.#migration.save({ brokerPermissions: [...originals] });
    };
    const sealed = new Map(this.#migration.state.brokerPermissions);
    const needed = end === 'source' || brokers.some((broker) => sealed.has(broker.name));
    return stepIf(needed, `restore the permission of the brokers of ${name}`, restore);
  }

  /** Opens the target at once. */
  openTarget(): Step[] {
    const moves = this.#moves(this.#survey).filter((move) => phaseOf(move) !== 'moved');
    const description = `restore the permissions of ${countOf(moves.length, 'topic')}`;
    return stepIf(moves.length > 0, description, async () => {
      // The permissions of the brokers, which routes show too, may have been restored since.
      const survey = await this.#migration.surveyRocketMQ();
      for (const move of this.#moves(survey, moves)) await this.#migration.apply(switchStages(move), survey);
    });
  }

  get #routesMs(): number {
    return this.#migration.routeRefreshMs * (1 + COMMIT_SHARE);
  }

  get #pollMs(): number {
    return this.#migration.routeRefreshMs * COMMIT_SHARE;
  }

  #moves(survey: Survey, only?: readonly Move[]): Move[] {
    const moves = movesOf(this.#migration.state, survey, this.#direction);
    if (only === undefined) return moves;
    const topics = new Set(only.map(({ topic }) => topic));
    return moves.filter(({ topic }) => topics.has(topic));
  }

  #copyAccess(): Step[] {
    const { users, acls } = missingAccess(this.#survey);
    const { ledgermq } = this.#migration;
    const broker = this.#survey.ledgermq.brokers[0]?.name ?? '';
    const description = `copy ${countOf(users.length, 'user')} and ${countOf(acls.length, 'access list')}`;
    return stepIf(this.#direction === 'in' && users.length + acls.length > 0, description, async () => {
      for (const user of users)
        await ledgermq.call(
          broker,
          RequestCode.AUTH_CREATE_USER,
          { username: user.username ?? '' },
          encodeUserInfo(user),
        );
      for (const acl of acls)
        await ledgermq.call(
          broker,
          RequestCode.AUTH_CREATE_ACL,
          { subject: acl.subject ?? '' },
          encodeAclInfo(acl),
        );
    });
  }

  #copyGroups(): Step[] {
    const { source, target } = endsOf(this.#survey, this.#direction);
    const { target: side } = endsOf(this.#migration, this.#direction);
    const groups = missingGroups(source, target);
    const count = new Set(groups.map(({ config }) => config.groupName)).size;
    return stepIf(count > 0, `create ${countOf(count, 'consumer group')} in ${target.name}`, (progress) =>
      each(groups, progress, ({ broker, config }) => side.putGroup(broker, config)),
    );
  }

  #prepare(planned: readonly Move[]): Step[] {
    const migration = this.#migration;
    const { target } = endsOf(this.#survey, this.#direction);
    const { target: side } = endsOf(migration, this.#direction);
    const routed = isRouted(target);
    const created = planned.filter((move) => prepareStages(move, routed).length > 0);
    const seeded = planned.filter((move) => phaseOf(move) === 'waiting' || seedsOf(move).length > 0);
    return [
      ...stepIf(
        created.length > 0,
        `prepare ${countOf(created.length, 'topic')} in ${target.name}, closed to producers`,
        (progress) =>
          each(created, progress, (move) =>
            migration.apply(prepareStages(move, routed), this.#survey, routed),
          ),
      ),
      ...stepIf(
        seeded.length > 0,
        'let the consumer groups start at the beginning of the new queues',
        async (progress) => {
          const seeds = this.#moves(await migration.survey(), seeded).flatMap(seedsOf);
          await each(seeds, progress, (seed) => side.putOffset(seed));
        },
      ),
    ];
  }

  #attach(): Step[] {
    const migration = this.#migration;
    const addresses = migration.state.namesrvs.join(';');
    const brokers = this.#survey.ledgermq.brokers.filter(
      ({ settings }) => settings.get('extraNamesrvAddr') !== addresses,
    );
    return stepIf(
      brokers.length > 0,
      `register ${listed(brokers.map(({ name }) => name))} with ${addresses}`,
      async () => {
        for (const broker of brokers)
          await migration.ledgermq.putSetting(broker, 'extraNamesrvAddr', addresses);
        for (const broker of (await migration.survey()).ledgermq.brokers) {
          const [sample] = broker.topics.values();
          if (sample !== undefined) await migration.untilRouted(broker, sample.topicName, sample.perm);
        }
      },
    );
  }

  /** Their connections show that the consumers can reach the target, and that it accepts their keys. */
  async #awaitConsumers(progress: Progress): Promise<void> {
    const startedAt = this.#migration.clock.monotonic();
    for (; ; await this.#migration.pause(this.#pollMs)) {
      const moves = this.#moves(await this.#migration.survey()).filter((move) => phaseOf(move) === 'waiting');
      const missing = [...new Set(moves.flatMap(missingMembers))];
      if (missing.length > 0) {
        progress(`not connected yet: ${listed(missing)}`);
        continue;
      }
      if (!moves.some(({ readers }) => readers.some(({ broadcasting }) => broadcasting))) return;
      // A connection shows that a client has the new route of one topic, not of all.
      const routesMs = Math.max(this.#pollMs, startedAt + this.#routesMs - this.#migration.clock.monotonic());
      return this.#wait(
        routesMs + this.#migration.routeRefreshMs * REBALANCE_SHARE,
        'broadcasting consumers find the new queues',
        progress,
      );
    }
  }

  #completeHeld(held: readonly Move[]): Step[] {
    const moves = this.#moves(this.#survey, held);
    return this.#switchAndRelease(
      moves.filter((move) => phaseOf(move) === 'waiting'),
      moves,
    );
  }

  #switchAndRelease(waiting: readonly Move[], holding: readonly Move[]): Step[] {
    const migration = this.#migration;
    const { source, target } = endsOf(this.#survey, this.#direction);
    const ordered = listed(holding.map(({ topic }) => topic));
    return [
      ...stepIf(
        waiting.length > 0,
        `move the producers of ${countOf(waiting.length, 'topic')} to ${target.name}`,
        async (progress) => {
          const survey = await migration.survey();
          // One at a time: RocketMQ changes its topics in turn, and the stages of an ordered one must follow each other closely.
          await each(
            this.#moves(survey, waiting),
            progress,
            (move) => migration.apply(switchStages(move), survey),
            1,
          );
        },
      ),
      ...stepIf(
        holding.length > 0,
        `open ${ordered} in ${target.name} to consumers when drained in ${source.name}`,
        (progress) => this.#release(holding, progress),
      ),
    ];
  }

  /** A topic is drained if two surveys in a row find nothing to consume, and no message arrived between them. */
  async #release(holding: readonly Move[], progress: Progress): Promise<void> {
    const migration = this.#migration;
    await this.#wait(this.#routesMs, 'producers refresh their routes', progress);
    for (let ends = new Map<string, string>(); ; await migration.pause(this.#pollMs)) {
      const survey = await migration.survey();
      const remainders = remaindersOf({ ...migration.state, direction: this.#direction }, survey);
      const unconsumed = unconsumedIn(remainders);
      const before = ends;
      const left = new Set<string | null>();
      ends = new Map();
      for (const move of this.#moves(survey, holding).filter((one) => phaseOf(one) !== 'moved')) {
        const { topic, from } = move;
        if (phaseOf(move) === 'waiting')
          throw new CommandError(`the permissions of ${topic} have changed meanwhile; run the command again`);
        const end = JSON.stringify(from.map(({ broker }) => broker.queues.get(topic)));
        if (!unconsumed.has(topic)) ends.set(topic, end);
        if (!unconsumed.has(topic) && before.get(topic) === end)
          await migration.apply(releaseStages(move), survey);
        else left.add(topic);
      }
      if (left.size === 0) return;
      const reasons = remainders.filter(({ kind, topic }) => kind === 'unconsumed' && left.has(topic));
      progress(reasons.length > 0 ? textOf(reasons) : 'checking that no more messages arrive');
    }
  }

  /** The same rule for a whole cluster. */
  async #awaitEmpty(progress: Progress): Promise<void> {
    const migration = this.#migration;
    for (let before: number | null = null; ; await migration.pause(this.#pollMs)) {
      const survey = await migration.survey();
      const remainders = remaindersOf(migration.state, survey);
      refuseFor(remainders.filter(({ ends }) => ends === 'operator'));
      const left = remainders.filter(({ ends }) => ends === 'waiting');
      const end = left.length > 0 ? null : messagesEverIn(endsOf(survey, this.#direction).source);
      if (end !== null && end === before) return;
      progress(left.length > 0 ? textOf(left) : 'checking that no more messages arrive');
      before = end;
    }
  }

  async #wait(ms: number, reason: string, progress: Progress): Promise<void> {
    const end = this.#migration.clock.monotonic() + ms;
    for (let left = ms; left > 0; left = end - this.#migration.clock.monotonic()) {
      progress(`${reason}: ${durationText(left)} left`);
      await this.#migration.pause(Math.min(left, this.#pollMs));
    }
  }
}

function textOf(remainders: readonly Remainder[]): string {
  return listed(
    remainders.map(({ text }) => text),
    '; ',
  );
}

/** @throws CommandError unless there are none. */
export function refuseFor(remainders: readonly Remainder[], remedy: readonly string[] = []): void {
  if (remainders.length === 0) return;
  const lines = remainders.map(({ text }) => `  ${text}`);
  throw new CommandError(['stopped, because messages would be lost:', ...lines, ...remedy].join('\n'));
}

async function each<Item>(
  items: readonly Item[],
  progress: Progress,
  call: (item: Item) => Promise<void>,
  atOnce: number = AT_ONCE,
): Promise<void> {
  let done = 0;
  await mapConcurrently(items, atOnce, async (item) => {
    await call(item);
    done += 1;
    progress(`${done} of ${items.length}`);
  });
}
