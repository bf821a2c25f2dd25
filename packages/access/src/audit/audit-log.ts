import type { Clock, LogFields, Logger, TimerHandle } from '@ledgermq/platform';
import type { RecentChanges } from './recent-changes.ts';
import { difference, isSame, type State } from './state.ts';

/** Who has asked for what. */
export interface Attempt {
  /** The authenticated user, or in a refusal the existing user that was claimed. Otherwise null. */
  readonly user: string | null;
  /** The admin token stood in for a user. */
  readonly token?: true;
  /** The IP address of the client. */
  readonly client: string;
  /** A name in `RequestCode`, or an HTTP method and route. */
  readonly request: string;
  /** The broker group. Absent on a name server. */
  readonly group?: string;
}

export interface Change extends Attempt {
  /** Such as "Topic:orders". Null if the request could not be read. */
  readonly resource: string | null;
  /**
   * - `accepted`: it has been started, and `after` is its aim.
   * - `unknown`: it may take effect later, or have too few copies.
   */
  readonly outcome: 'done' | 'accepted' | 'rejected' | 'unknown';
  readonly reason?: string;
  /** The response to an earlier attempt was lost. That one may have made the change. */
  readonly repeated?: true;
  readonly before: State;
  readonly after: State;
}

export interface Refusal extends Attempt {
  /** One of a fixed set of words: each has its own rate limit. */
  readonly reason: string;
  readonly outcome: 'refused' | 'refused-oneway' | 'audited';
  /** The missing permission. */
  readonly action?: string;
  readonly resource?: string;
}

/** Gets whole lines, and never throws. */
export interface AuditLines {
  write(line: string): void;
}

export interface AuditLogPorts {
  /** The server's log. Unlike other fields, `before` and `after` are objects. */
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Gets every entry, whatever the level of the log. */
  readonly file?: AuditLines | undefined;
  /** Gets every change. */
  readonly recent?: Pick<RecentChanges, 'add'>;
  /** Names the server in the file. */
  readonly node: string;
  readonly clock: Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
}

const WINDOW_MS = 60_000;
/** For each reason, so that a flood of anonymous requests does not hide a missing permission. */
const ENTRIES_PER_WINDOW_MAX = 100;
/** Names and remarks may be as long as a request. */
const TEXT_CHARS_MAX = 300;
const STATE_CHARS_MAX = 65_536;

/** What one reason has caused in the current window. */
interface Tally {
  readonly written: Set<string>;
  suppressed: number;
}

/**
 * The audit log of one server. Every change is written. Refusals, and rejected changes without an effect, are written once a minute for
 * each different case; the others are counted. See docs/decisions/0035-audit-log-and-admin-port.md.
 */
export class AuditLog {
  readonly #ports: AuditLogPorts;
  readonly #tallies = new Map<string, Tally>();
  #timer: TimerHandle | null = null;

  constructor(ports: AuditLogPorts) {
    this.#ports = ports;
  }

  change(change: Change): void {
    const { user, client, request, outcome } = change;
    const named = clipped(change);
    const isFutile = outcome === 'rejected' && isSame(change.before, change.after);
    if (
      isFutile &&
      !this.#admits('rejected', `${user} ${client} ${request} ${named.group} ${named.resource}`)
    )
      return;
    const { before, after } = difference(change.before, change.after);
    const entry = { ...named, before: bounded(before), after: bounded(after) };
    this.#write('info', 'administrative change', { audit: 'change', ...entry });
    this.#ports.recent?.add({ time: Math.floor(this.#ports.clock.now()), ...entry });
  }

  refusal(refusal: Refusal): void {
    const { user, client, request, reason, outcome, action, resource } = refusal;
    const lacks = action === undefined ? client : `${action} ${resource}`;
    if (!this.#admits(reason, `${user} ${request} ${lacks}`)) return;
    const text =
      outcome === 'audited' ? 'access control would refuse a request' : 'access control refused a request';
    this.#write('warn', text, { audit: 'refusal', ...clipped(refusal) });
  }

  /** Ends the window, and writes how many entries it has suppressed. */
  flush(): void {
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
    for (const [reason, { suppressed: count }] of this.#tallies) {
      if (count > 0)
        this.#write('warn', 'audit entries were suppressed', { audit: 'suppressed', reason, count });
    }
    this.#tallies.clear();
  }

  #admits(reason: string, key: string): boolean {
    this.#timer ??= this.#ports.clock.setTimer(WINDOW_MS, () => this.flush());
    const tally = this.#tallies.get(reason) ?? { written: new Set<string>(), suppressed: 0 };
    this.#tallies.set(reason, tally);
    const admitted = tally.written.size < ENTRIES_PER_WINDOW_MAX && !tally.written.has(key);
    if (admitted) tally.written.add(key);
    else tally.suppressed += 1;
    return admitted;
  }

  #write(level: 'info' | 'warn', text: string, entry: object): void {
    const { logger, file, node, clock } = this.#ports;
    logger[level](text, entry as LogFields);
    file?.write(`${JSON.stringify({ time: clock.now(), node, ...entry })}\n`);
  }
}

function clipped<Entry extends object>(entry: Entry): Entry {
  const long = Object.entries(entry).filter(
    ([, value]) => typeof value === 'string' && value.length > TEXT_CHARS_MAX,
  );
  // Half of a surrogate pair is left out too.
  const cut = (text: string): string => `${text.slice(0, TEXT_CHARS_MAX).replace(/[\ud800-\udbff]$/, '')}…`;
  return { ...entry, ...Object.fromEntries(long.map(([name, text]: [string, string]) => [name, cut(text)])) };
}

function bounded(state: State): Readonly<Record<string, unknown>> | null {
  const characters = JSON.stringify(state).length;
  return characters <= STATE_CHARS_MAX ? state && { ...state } : { tooLarge: characters };
}
