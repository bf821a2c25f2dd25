import { Buffer } from 'node:buffer';
import { inspect, types } from 'node:util';
import { readMoment } from '@ledgermq/platform';
import { badOptions } from '../../errors.ts';
import { nameOf } from '../../message/topic.ts';
import { isRecord, requireNames, type Names } from '../../options/option-names.ts';
import { encodeValue } from '../../producer/typed-message.ts';
import type { LetterSelection, ResendOptions } from './dead-letters.ts';
import type { LetterFilter } from './letter-filter.ts';
import type {
  CorrectionOptions,
  DeadLetterCorrection,
  DeadLetterDeletion,
  DeadLetterFilter,
  DeadLetterQuery,
  DeadLetterResendOptions,
  DeadLetterSelection,
} from './letter-types.ts';

// The arguments of the methods of `Admin` for dead letters. Each function throws ERR_MQ_BAD_OPTIONS for what it does not know.

export const FILTER: Names<DeadLetterFilter> = { key: true, reason: true, since: true, until: true };
export const DELETION: Names<DeadLetterDeletion> = { ...FILTER, resent: true };
export const CORRECTING: Names<CorrectionOptions> = {
  toTopic: true,
  trustOrigin: true,
  force: true,
  dryRun: true,
};
export const RESENDING: Names<DeadLetterResendOptions> = { ...CORRECTING, rate: true };
const QUERY: Names<DeadLetterQuery> = { ...DELETION, limit: true };
const LISTED = 100;

export function readQuery(
  query: DeadLetterQuery,
  now: number,
): { readonly filter: LetterFilter; readonly resent: boolean | undefined; readonly limit: number } {
  requireNames(query, QUERY);
  const { resent, limit = LISTED } = query;
  if (!Number.isSafeInteger(limit) || limit < 1) throw wrong('limit', 'a whole number from 1', limit);
  return { filter: readFilter(query, now), resent: readSwitch('resent', resent), limit };
}

/** @param conditions the names that a filter may have */
export function readSelection(
  selection: DeadLetterSelection<DeadLetterDeletion>,
  conditions: object,
  now: number,
): LetterSelection {
  const given: [string, unknown][] = isRecord(selection) ? Object.entries(selection) : [];
  if (given.length === 0)
    throw badOptions(
      `which dead letters? expected { ids }, a filter such as { key }, or { all: true }, not ${inspect(selection)}`,
    );
  requireNames(selection, { ids: true, all: true, ...conditions });
  for (const [name, value] of given) {
    if (value === undefined) throw badOptions(`${name} is undefined; leave it out if it is not to select`);
    if ((name === 'all' || name === 'resent') && value !== true) throw wrong(name, 'true', value);
    if ((name === 'all' || name === 'ids') && given.length > 1)
      throw badOptions('give either ids, or a filter, or all');
  }
  if ('all' in selection) return {};
  if (!('ids' in selection)) return { ...readFilter(selection, now), resent: selection.resent === true };
  const { ids } = selection;
  if (!Array.isArray(ids)) throw wrong('ids', 'an array', ids);
  return { ids: ids.map((id: unknown) => readText('an id', id)) };
}

/** @param names the options of the method */
export function readOptions(options: DeadLetterResendOptions, names: object): ResendOptions {
  requireNames(options, names);
  const { rate, trustOrigin } = options;
  const toTopic = readSwitch('toTopic', options.toTopic) ?? false;
  if (rate !== undefined && !(typeof rate === 'number' && rate > 0)) throw wrong('rate', 'above 0', rate);
  if (trustOrigin !== undefined && !toTopic) throw badOptions('trustOrigin needs toTopic');
  return {
    toTopic,
    trustOrigin: trustOrigin === undefined ? undefined : readText('trustOrigin', trustOrigin),
    force: readSwitch('force', options.force) ?? false,
    dryRun: readSwitch('dryRun', options.dryRun) ?? false,
    ...(rate !== undefined && { rate }),
  };
}

/** The new body, and for a value the topic whose codec has encoded it. */
export function readCorrection<T>(correction: DeadLetterCorrection<T>): {
  readonly body: Buffer;
  readonly topic: string | null;
} {
  requireNames(correction, { body: true, topic: true, value: true });
  if ('body' in correction && Object.keys(correction).length === 1)
    return { body: readBody(correction.body), topic: null };
  if ('body' in correction || !('value' in correction) || !isRecord(correction.topic))
    throw badOptions('a correction is { body }, or { topic, value } with a result of topic()');
  const { topic, value } = correction;
  return { topic: nameOf(topic), body: readBody(encodeValue(topic, { value }).body) };
}

export function readText(name: string, value: unknown): string {
  if (typeof value === 'string' && value.trim() !== '') return value;
  throw wrong(name, 'some text', value);
}

function readBody(body: unknown): Buffer {
  if ((typeof body === 'string' || types.isUint8Array(body)) && body.length > 0) return Buffer.from(body);
  throw wrong('body', 'a string or bytes, and not empty', body);
}

function readFilter({ key, reason, since, until }: DeadLetterFilter, now: number): LetterFilter {
  const filter = {
    key: key === undefined ? undefined : readText('key', key),
    reason: reason === undefined ? undefined : readText('reason', reason),
    since: readTime('since', since, now),
    until: readTime('until', until, now),
  };
  if ((filter.since ?? -Infinity) > (filter.until ?? Infinity)) throw badOptions('since is after until');
  return filter;
}

function readTime(name: string, given: unknown, now: number): number | undefined {
  if (given === undefined) return undefined;
  if (types.isDate(given) && !Number.isNaN(given.getTime())) return given.getTime();
  const reading = readMoment(typeof given === 'string' ? given : inspect(given), now);
  if (reading.type === 'time') return reading.ms;
  throw badOptions(`${name} is no time, but ${inspect(given)}: ${reading.problem}`);
}

function readSwitch(name: string, value: unknown): boolean | undefined {
  if (value === undefined || typeof value === 'boolean') return value;
  throw wrong(name, 'true or false', value);
}

function wrong(name: string, expected: string, value: unknown): Error {
  return badOptions(`${name} must be ${expected}, not ${inspect(value, { depth: 0, maxStringLength: 40 })}`);
}
