import type { Cluster } from '@ledgermq/client/internal';
import { countOf, listed } from '@ledgermq/platform';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Step, Task, TaskResult } from '../task/task.ts';
import { remaindersOf, topicCounts } from './account.ts';
import { findingsOf } from './findings.ts';
import type { Migration } from './migration.ts';
import { isRouted } from './moves.ts';
import { readBroker } from './read-broker.ts';
import { Side } from './side.ts';
import type { MigrationState } from './state.ts';
import { refuseFor, Steps } from './steps.ts';
import { isAttached, type BrokerSurvey, type Survey } from './survey.ts';

export function startMigration(migration: Migration): Change {
  return changeOf(migration, 'migrate start', () => startTask(migration));
}

/** @param waits whether to wait for what ends by itself, instead of refusing. */
export function finishMigration(migration: Migration, waits: boolean): Change {
  return changeOf(migration, 'migrate finish', () => finishTask(migration, waits));
}

export function detachMigration(ledgermq: Cluster, state: MigrationState): Change {
  return {
    name: 'migrate finish',
    clock: ledgermq.ports.clock,
    locks: [],
    plan: () => detachTask(ledgermq, state),
  };
}

/** @param force for a LedgerMQ that is down, and so cannot hold a lock. */
export function rollBackMigration(migration: Migration, force: boolean): Change {
  const change = changeOf(migration, 'migrate rollback', () =>
    (force ? forcedRollbackTask : rollbackTask)(migration),
  );
  return force ? { ...change, locks: [] } : change;
}

function changeOf({ clock, lock }: Migration, name: Change['name'], plan: () => Promise<Task>): Change {
  return { name, clock, locks: [lock], plan };
}

async function startTask(migration: Migration): Promise<Task> {
  const survey = await migration.surveyAll();
  const warnings = warningsOf(migration, survey);
  return {
    title: `move the traffic of ${migration.state.cluster} to LedgerMQ`,
    steps: recorded(migration, new Steps(migration, survey).moveTraffic()),
    warnings,
    question: 'Start?',
    unmet: async () => unmoved(migration.state, await migration.survey()),
    result: () =>
      resultOf(
        migration,
        'are in LedgerMQ. `ledgermq migrate status` shows what RocketMQ still has to deliver',
      ),
  };
}

async function finishTask(migration: Migration, waits: boolean): Promise<Task> {
  if (migration.state.direction === 'back')
    throw new CommandError(
      'the migration is being rolled back; run `ledgermq migrate rollback`, or `start` again',
    );
  const survey = await migration.surveyAll();
  const remainders = remaindersOf(migration.state, survey);
  const blocking = remainders.filter(({ ends }) => ends === 'operator' || (ends === 'waiting' && !waits));
  const mayWait = blocking.every(({ ends }) => ends === 'waiting');
  refuseFor(blocking, mayWait ? ['--wait waits for them'] : []);
  const isDone = migration.state.done && remainders.length === 0;
  return {
    title: `finish the move of ${migration.state.cluster} to LedgerMQ`,
    steps: isDone ? [] : recorded(migration, new Steps(migration, survey).empty(), { done: true }),
    question: 'Finish?',
    unmet: async () => remaindersOf(migration.state, await migration.surveyAll()).map(({ text }) => text),
    result: () =>
      resultOf(
        migration,
        "are in LedgerMQ, and RocketMQ's brokers can be stopped. Its name servers are needed until all clients use LedgerMQ's; " +
          'then run `ledgermq migrate finish --detach`',
      ),
  };
}

/** Needs nothing of RocketMQ, which may be gone. */
async function detachTask(ledgermq: Cluster, state: MigrationState): Promise<Task> {
  if (state.direction !== 'in' || !state.done) throw new CommandError('run `ledgermq migrate finish` first');
  const side = new Side('LedgerMQ', ledgermq);
  const options = { isInternal: (): boolean => true, thorough: false };
  const read = async (): Promise<BrokerSurvey[]> =>
    Promise.all((await ledgermq.brokers()).map((name) => readBroker(side, name, options)));
  return {
    title: "leave RocketMQ's name servers",
    steps: detachSteps(side, (await read()).filter(isAttached)),
    unmet: async () => (await read()).filter(isAttached).map(({ name }) => `${name} still registers there`),
    question: `Clients that still use ${state.namesrvs.join(';')} will find no broker. Continue?`,
    result: () => ({ fields: { detached: true }, sentence: "LedgerMQ has left RocketMQ's name servers" }),
  };
}

async function rollbackTask(migration: Migration): Promise<Task> {
  const survey = await migration.surveyAll();
  const { state } = migration;
  const task = {
    title: `move the traffic of ${state.cluster} back to RocketMQ`,
    question: 'Roll back?',
    unmet: async () => unmoved(migration.state, await migration.surveyRocketMQ()),
    result: () => resultOf(migration, 'are in RocketMQ with their original permissions'),
  };
  if (state.done) return { ...task, steps: [] };
  const steps = new Steps(migration, survey);
  // Without routes to it, LedgerMQ has got no message yet, or has been emptied already.
  const isUnused = !isRouted(survey.ledgermq) && topicsAreOpen(migration, survey);
  const all = isUnused
    ? steps.unseal('source')
    : [
        ...steps.moveTraffic(),
        ...steps.empty(),
        ...detachSteps(migration.ledgermq, survey.ledgermq.brokers),
        { description: 'wait until LedgerMQ has left the routes', run: () => migration.untilDetached() },
        ...steps.unseal('source'),
      ];
  return {
    ...task,
    steps: recorded(migration, all, { done: true }),
    warnings: isUnused ? [] : warningsOf(migration, survey),
  };
}

function unmoved(state: MigrationState, survey: Survey): string[] {
  const topics = topicCounts(state, survey).filter(({ phase }) => phase !== 'moved');
  return topics.length === 0 ? [] : [`not moved: ${listed(topics.map(({ topic }) => topic))}`];
}

function topicsAreOpen(migration: Migration, survey: Survey): boolean {
  const { state } = migration;
  const alone = { ...survey, ledgermq: { ...survey.ledgermq, brokers: [] } };
  return !state.forced && topicCounts(state, alone).every(({ phase }) => phase === 'moved');
}

async function forcedRollbackTask(migration: Migration): Promise<Task> {
  migration.state = { ...migration.state, forced: true };
  const steps = new Steps(migration, await migration.surveyRocketMQ());
  return {
    title: 'open RocketMQ to producers at once',
    steps: recorded(migration, [...steps.unseal('target'), ...steps.openTarget()]),
    warnings: [
      'messages in LedgerMQ stay there until it runs again, and ordered topics lose their order',
      'consumers that take leases, such as a Worker, get no messages from RocketMQ, which also lacks the job features',
    ],
    question: 'Continue?',
    unmet: async () => unmoved(migration.state, await migration.surveyRocketMQ()),
    result: () => ({
      fields: { forced: true },
      sentence:
        'RocketMQ has its original permissions. When LedgerMQ runs again, run `ledgermq migrate rollback`',
    }),
  };
}

function detachSteps(side: Side, brokers: readonly BrokerSurvey[]): Step[] {
  return brokers.map((broker) => ({
    description: `unregister ${broker.name} from RocketMQ's name servers`,
    run: () => side.putSetting(broker, 'extraNamesrvAddr', ''),
  }));
}

/** @throws CommandError if there are problems. */
function warningsOf({ state }: Migration, survey: Survey): readonly string[] {
  const { problems, warnings } = findingsOf(state, survey);
  if (problems.length === 0) return warnings;
  throw new CommandError(
    ['nothing was changed, because:', ...problems.map((text) => `  ${text}`)].join('\n'),
  );
}

/** Saves the state before the first step, and `outcome` after the last. */
function recorded(
  migration: Migration,
  steps: readonly Step[],
  outcome: Partial<MigrationState> = {},
): Step[] {
  return steps.map((step, at) => ({
    description: step.description,
    async run(progress) {
      if (at === 0) migration.save({ done: false });
      await step.run(progress);
      if (at === steps.length - 1) migration.save(outcome);
    },
  }));
}

async function resultOf(migration: Migration, predicate: string): Promise<TaskResult> {
  migration.save();
  const { state } = migration;
  const topics = topicCounts(state, await migration.survey());
  const copiedLetters = state.letters
    .flatMap(({ arrived }) => arrived)
    .reduce((sum, [from, to]) => sum + to - from, 0);
  const letters = copiedLetters === 0 ? '' : `${countOf(copiedLetters, 'dead letter')} copied. `;
  return {
    fields: { direction: state.direction, done: state.done, topics, copiedLetters },
    sentence: `${letters}All topics (${topics.length}) ${predicate}`,
  };
}
