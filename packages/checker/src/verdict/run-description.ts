import { isObject } from '@ledgermq/platform';
import { CheckerError } from '../errors.ts';
import { WORKLOADS, type Workload } from '../history/workload.ts';

/** The description of a run and its minimum requirements: the file run.json next to a history. */
export interface RunDescription {
  /** Commit of the programs under test. */
  readonly commit: string;
  /** Wall clock at time 0 of the history, in milliseconds since 1970. */
  readonly startedAt: number;
  readonly seed: number;
  readonly workloads: readonly Workload[];
  /** Kinds of faults that had to be injected. */
  readonly faults: readonly string[];
  readonly durationMs: number;
  /** The command that repeats the run. */
  readonly command: string;
  readonly cluster: {
    readonly nodes: number;
    readonly groups: number;
    readonly namesrvs: number;
    readonly roles: 'elected' | 'classic';
    readonly flushDiskType: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
    readonly profile: string;
  };
  readonly clients: readonly string[];
  readonly machine: { readonly cpus: number; readonly model: string; readonly node: string };
  readonly expected: {
    /** Acknowledged sends per second over the whole run. */
    readonly acknowledgedPerSecond: number;
    /** Minimum number of faults of each kind that must take effect and hit operations. */
    readonly faultsPerKind: number;
    /** Longest time without an acknowledgement in a group that has a majority. */
    readonly recoveryMs: number;
    /** Values of `f` that the history must contain, as a successful operation or as a mark. */
    readonly functions: readonly string[];
  };
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Reads the text of run.json. Unknown fields are ignored.
 *
 * @throws CheckerError RUN_DESCRIPTION_INVALID
 */
export function parseRunDescription(text: string): RunDescription {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (cause) {
    throw new CheckerError('RUN_DESCRIPTION_INVALID', 'run.json is not valid JSON', { cause });
  }
  const run = fieldsOf(parsed, 'the description');
  const cluster = fieldsOf(run['cluster'], 'cluster');
  const machine = fieldsOf(run['machine'] ?? {}, 'machine');
  const expected = fieldsOf(run['expected'], 'expected');
  return {
    commit: textOf(run, 'commit'),
    startedAt: numberOf(run, 'startedAt'),
    seed: numberOf(run, 'seed'),
    workloads: textsOf(run, 'workloads').map(workload),
    faults: textsOf(run, 'faults'),
    durationMs: numberOf(run, 'durationMs'),
    command: textOf(run, 'command'),
    cluster: {
      nodes: numberOf(cluster, 'nodes'),
      groups: numberOf(cluster, 'groups'),
      namesrvs: numberOf(cluster, 'namesrvs'),
      roles: oneOf(cluster, 'roles', ['elected', 'classic']),
      flushDiskType: oneOf(cluster, 'flushDiskType', ['SYNC_FLUSH', 'ASYNC_FLUSH']),
      profile: typeof cluster['profile'] === 'string' ? cluster['profile'] : 'default',
    },
    clients: textsOf(run, 'clients'),
    machine: {
      cpus: typeof machine['cpus'] === 'number' ? machine['cpus'] : 0,
      model: typeof machine['model'] === 'string' ? machine['model'] : '',
      node: typeof machine['node'] === 'string' ? machine['node'] : '',
    },
    expected: {
      acknowledgedPerSecond: numberOf(expected, 'acknowledgedPerSecond'),
      faultsPerKind: numberOf(expected, 'faultsPerKind'),
      recoveryMs: numberOf(expected, 'recoveryMs'),
      functions: expected['functions'] === undefined ? [] : textsOf(expected, 'functions'),
    },
  };
}

function fieldsOf(value: unknown, name: string): Fields {
  if (isObject(value)) return value;
  throw invalid(`${name} is not an object`);
}

function textOf(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value === 'string') return value;
  throw invalid(`${name} is not a string`);
}

function numberOf(fields: Fields, name: string): number {
  const value = fields[name];
  if (typeof value === 'number' && value >= 0) return value;
  throw invalid(`${name} is not a number from 0`);
}

function textsOf(fields: Fields, name: string): readonly string[] {
  const value = fields[name];
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value;
  throw invalid(`${name} is not a list of strings`);
}

function oneOf<T extends string>(fields: Fields, name: string, values: readonly T[]): T {
  const found = values.find((value) => value === fields[name]);
  if (found !== undefined) return found;
  throw invalid(`${name} is not ${values.join(' or ')}`);
}

function workload(name: string): Workload {
  const found = WORKLOADS.find((known) => known === name);
  if (found !== undefined) return found;
  throw invalid(`there is no workload ${name}`);
}

function invalid(what: string): CheckerError {
  return new CheckerError('RUN_DESCRIPTION_INVALID', `run.json: ${what}`);
}
