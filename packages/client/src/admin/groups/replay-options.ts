import { inspect } from 'node:util';
import { badOptions } from '../../errors.ts';
import { isRecord, requireNames, type Names } from '../../options/option-names.ts';
import { readResetPosition } from './reset-position.ts';

/** Options of `replay`. At least one of `from` and `key` is required. */
export interface ReplayOptions {
  /**
   * Only messages that were stored at or after this time: a `Date`, ms since 1970, a text such as `'2026-12-24T18:00Z'`, or a time before
   * now such as `'10m'`. `'start'` is the oldest stored message. Default: `'start'`, if there is a `key`.
   */
  readonly from?: Date | number | string | undefined;
  /** Only messages that were stored before this time, in the same forms. Default: the moment of the call. */
  readonly to?: Date | number | string | undefined;
  /** Only messages that have this among their `keys`, or as their sharding key or deduplication key. Default: all. */
  readonly key?: string | undefined;
  /** Stores nothing, and returns what the call would do. Default false. */
  readonly dryRun?: boolean | undefined;
}

/** What a replay has done with the messages of its range. */
export interface ReplayResult {
  /** The copies that were stored. The filters of the group still apply to them. */
  readonly replayed: number;
  /** Those of the copies that have the body with which the dead letter of their message was corrected. */
  readonly corrected: number;
  /** Messages that were left out because the group has not finished them. It gets them anyway. */
  readonly unfinished: number;
  /** Messages that were left out because they are dead letters of the group. Resend those. */
  readonly deadLetters: number;
  /** Whether retention or a purge may have deleted messages of the range. */
  readonly truncated: boolean;
}

/** The messages that a group is to get again. Times are in ms since 1970. */
export interface Replay {
  readonly group: string;
  readonly topic: string;
  readonly from: 'start' | number;
  readonly to: 'end' | number;
  readonly key: string | null;
}

const REPLAY_OPTIONS: Names<ReplayOptions> = { from: true, to: true, key: true, dryRun: true };

/** Reads the options for the library, the HTTP API and the command line. @throws MQClientException ERR_MQ_BAD_OPTIONS */
export function readReplay(group: string, topic: string, options: ReplayOptions, now: number): Replay {
  if (!isRecord(options))
    throw badOptions(`expected options such as { from: '2h' }, not ${inspect(options)}`);
  requireNames(options, REPLAY_OPTIONS);
  const { key, dryRun = false } = options;
  if (typeof dryRun !== 'boolean') throw badOptions(`dryRun must be true or false, not ${inspect(dryRun)}`);
  if (key !== undefined && (typeof key !== 'string' || key === ''))
    throw badOptions(`key must be a text that is not empty, not ${inspect(key)}`);
  if (key === undefined && options.from === undefined)
    throw badOptions('which messages? give from or key; from "start" replays all that are stored');
  const read = (name: 'from' | 'to', absent: 'start' | 'end'): 'start' | 'end' | number => {
    if (options[name] === undefined) return absent;
    const reading = readResetPosition(options[name], now);
    if (reading.type === 'invalid') throw badOptions(`${name}: ${reading.problem}`);
    return reading.to;
  };
  const [from, to] = [read('from', 'start'), read('to', 'end')];
  if (from === 'end' || to === 'start' || (from !== 'start' && to !== 'end' && from >= to))
    throw badOptions('from must be earlier than to');
  return { group, topic, from, to, key: key ?? null };
}
