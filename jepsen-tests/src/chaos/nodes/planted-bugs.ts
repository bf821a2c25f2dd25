import type { Case } from '@ledgermq/checker';
import { mutants, type Mutant } from '@ledgermq/simulation/mutants';
import type { FaultKind } from '../faults/fault-kinds.ts';
import type { WorkloadName } from '../workloads/workloads.ts';

/** A bug of the broker with the run that must find it. */
export interface PlantedBug {
  readonly bug: Mutant;
  readonly workload: WorkloadName;
  readonly faults: readonly FaultKind[];
  readonly seconds: number;
  /** The case that must be invalid, and strings of which at least one must appear in its detail. */
  readonly shows: { readonly name: string; readonly oneOf: readonly string[] };
}

/** Whether the cases of a run show what the bug must cause. A case that is only unknown proves nothing. */
export function isShownBy({ shows }: PlantedBug, cases: readonly Case[]): boolean {
  return cases.some(
    ({ name, verdict, detail }) =>
      name === shows.name && verdict === 'invalid' && shows.oneOf.some((text) => detail.includes(text)),
  );
}

/** An acknowledged message is missing, or another one has its offset. */
const LOSS = { name: 'log', oneOf: ['lost-prefix', 'lost-middle', 'lost-suffix', 'inconsistent-offsets'] };

function known(name: string): Mutant {
  const found = mutants.find((mutant) => mutant.name === name);
  if (found === undefined) throw new Error(`the simulation has no bug ${name}`);
  return found;
}

const DEDUPLICATION = 'packages/broker/dist/src/machine/retries/send-deduplication.js';

const swallowedSends: Mutant = {
  name: 'different-sends-count-as-retries',
  breaks: 'a message is not stored if the UNIQ_KEY of another one differs only in its last two characters',
  module: DEDUPLICATION,
  find: 'dedupWindow.find(topicNumber, frame, keys.uniqKeyAt, keys.uniqKeyBytes,',
  replace: 'dedupWindow.find(topicNumber, frame, keys.uniqKeyAt, keys.uniqKeyBytes - 2,',
  also: [
    {
      module: DEDUPLICATION,
      find: 'content === null ? keys.uniqKeyBytes : content.length',
      replace: 'content === null ? keys.uniqKeyBytes - 2 : content.length',
    },
  ],
  expectedCheckers: [],
};

const timersFireTwice: Mutant = {
  name: 'timers-fire-twice',
  breaks: 'a delayed message is delivered twice',
  module: 'packages/broker/dist/src/service/delay/timer-delivery.js',
  find: 'timers: delivered }, records,',
  replace: 'timers: delivered }, records.flatMap((record) => [record, record]),',
  expectedCheckers: [],
};

const keysIgnored: Mutant = {
  name: 'leases-pass-their-key',
  breaks: 'a message is leased while an earlier one of its key waits for its retry',
  module: 'packages/broker/dist/src/service/leases/receive/queue-dispatcher.js',
  find: 'if (this.#queue.rowsOf(key) !== undefined)',
  replace: 'if (false)',
  expectedCheckers: [],
};

/** A leader that has lost its quorum steps down, which hides most stale reads. */
const staleReads: Mutant = {
  ...known('reads-without-quorum'),
  name: 'stale-reads',
  also: [known('no-check-quorum')],
};

/** Queries of the last offset stay correct, so only the pulls can show this bug. */
const staleEmptyPulls: Mutant = {
  name: 'stale-empty-pulls',
  breaks: 'a master that was replaced answers a pull with "no new message"',
  module: 'packages/broker/dist/src/service/pull/pull-operation.js',
  find: 'if (found || attempt.confirmed) {',
  replace: 'if (true) {',
  also: [
    known('no-check-quorum'),
    // A master also stops serving pulls when its lease ends, which is before a successor is elected.
    {
      module: 'packages/broker/dist/src/replica/leadership/master-role.js',
      find: 'this.current().leading && this.#consensus.leaseValid;',
      replace: 'this.current().leading;',
    },
  ],
  expectedCheckers: [],
};

export const plantedBugs: readonly PlantedBug[] = [
  {
    bug: known('commit-index-of-the-faster'),
    workload: 'log',
    faults: ['partition-one-way', 'isolate-master'],
    seconds: 20,
    shows: LOSS,
  },
  {
    bug: known('vote-not-persisted'),
    workload: 'log',
    faults: ['kill-voters'],
    seconds: 40,
    shows: { name: 'elections', oneOf: ['two masters'] },
  },
  {
    bug: known('consumer-offsets-go-back'),
    workload: 'registers',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'registers', oneOf: ['not-linearizable'] },
  },
  {
    bug: known('half-messages-visible'),
    workload: 'transactions',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'transactions', oneOf: ['aborted-read', 'precommitted-read'] },
  },
  {
    bug: timersFireTwice,
    workload: 'delay',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'delay', oneOf: ['duplicate'] },
  },
  {
    bug: keysIgnored,
    workload: 'leases',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'leases', oneOf: ['key-overtaken'] },
  },
  {
    bug: known('lapses-count'),
    workload: 'leases',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'leases', oneOf: ['unearned-dead-letter'] },
  },
  {
    bug: known('busy-key-blocks-its-queue'),
    workload: 'leases',
    faults: ['leadership-transfer'],
    seconds: 10,
    shows: { name: 'leases', oneOf: ['late-delivery'] },
  },
  {
    bug: known('levels-take-turns'),
    workload: 'jobs',
    faults: ['kill-follower'],
    seconds: 10,
    shows: { name: 'jobs', oneOf: ['priority-passed'] },
  },
  {
    bug: staleReads,
    workload: 'log',
    faults: ['isolate-master'],
    seconds: 25,
    shows: { name: 'log', oneOf: ['stale-read', 'watermark-regression'] },
  },
  {
    bug: staleEmptyPulls,
    workload: 'log',
    faults: ['isolate-master'],
    seconds: 25,
    shows: { name: 'log', oneOf: ['stale-read', 'watermark-regression'] },
  },
  { bug: swallowedSends, workload: 'log', faults: ['kill-master'], seconds: 10, shows: LOSS },
];

/** A bug of this list or of the simulation. */
export function bugNamed(name: string): Mutant {
  const bug = [...plantedBugs.map((planted) => planted.bug), ...mutants].find((one) => one.name === name);
  if (bug === undefined) throw new Error(`there is no bug ${name}`);
  return bug;
}

/** Arguments with which Node changes lines of the broker while loading it. */
export function argumentsWithBug(name: string): readonly string[] {
  const hook = new URL('./plant-bug.js', import.meta.url);
  hook.searchParams.set('bug', bugNamed(name).name);
  return ['--import', hook.href];
}
