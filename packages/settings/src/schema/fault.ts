import { suggestionOf } from '@ledgermq/platform';
import { nearestPath } from './nearest-path.ts';

/** A configuration error: one value that is invalid, missing or unknown. */
export interface Fault {
  /** Such as "groups[0].members[1].id". */
  readonly path: string;
  /** The value that was given; undefined if there is none. */
  readonly value: unknown;
  /** The allowed values; null if no setting has this name. */
  readonly allowed: string | null;
  /** The setting that an unknown name probably refers to. */
  readonly nearest?: string;
  /** What to do about a setting that no longer exists. */
  readonly remedy?: string;
  /** File and line, such as "broker.conf:12". */
  readonly at?: string;
  /** A syntax error in the file, if it concerns no particular value. */
  readonly problem?: string;
}

const VALUE_CHARS_MAX = 80;
/** What precedes a secret that is part of another value, because of a misplaced bracket or a missing line break. */
const BEFORE_SECRET = /(secret|token|password)(key)?[\\"'\s]*[=:]|PRIVATE KEY-----/i;

/** The fault of a name that is not a setting, with the most similar of the `known` paths. */
export function unknownSetting(path: string, value: unknown, known: readonly string[]): Fault {
  const nearest = nearestPath(path, known);
  return { path, value, allowed: null, ...(nearest === undefined ? {} : { nearest }) };
}

/** A human-readable, one-line description. */
export function describeFault(fault: Fault): string {
  return `${fault.at === undefined ? '' : `${fault.at}: `}${fault.problem ?? problemOf(fault)}`;
}

function problemOf({ path, value, allowed, nearest, remedy }: Fault): string {
  if (remedy !== undefined) return `${path} is no longer a setting: ${remedy}`;
  if (allowed === null) {
    return `${path} is not a setting${suggestionOf(nearest)}`;
  }
  return `${path} must be ${allowed}${value === undefined ? '; it is missing' : `, not ${shown(value)}`}`;
}

function shown(value: unknown): string {
  const json = JSON.stringify(value) ?? typeof value;
  const secret = BEFORE_SECRET.exec(json.slice(0, VALUE_CHARS_MAX));
  const end = secret === null ? VALUE_CHARS_MAX : secret.index + secret[0].length;
  return json.length > end ? `${json.slice(0, end)}…` : json;
}
