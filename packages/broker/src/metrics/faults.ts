import { ThrottledWarnings, type Clock, type LogFields, type Logger } from '@ledgermq/platform';

/** Lines that one source may log per interval. Further errors are only counted. */
const LINES_MAX = 10;
const INTERVAL_MS = 10_000;
/** An error message may quote a client's data. */
const TEXT_LENGTH_MAX = 500;
const STACK_LENGTH_MAX = 4_000;

interface Source {
  count: number;
  intervalFrom: number;
  lines: number;
  /** Errors since the last line. */
  notLogged: number;
}

/** The unexpected errors that a replica survives. Each is counted, and logged with its stack. */
export class Faults {
  /** For expected failures that nobody else would learn of. They are not counted. */
  readonly warnings: ThrottledWarnings;
  readonly #logger: Logger;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #sources: Map<string, Source> = new Map();

  constructor(logger: Logger, clock: Pick<Clock, 'monotonic'>) {
    this.#logger = logger;
    this.#clock = clock;
    this.warnings = new ThrottledWarnings(logger, clock);
  }

  /** @param source a label of the metric, and therefore a constant: `request`, `callback` or the name of a duty */
  report(source: string, text: string, error: unknown, fields: LogFields = {}): void {
    const now = this.#clock.monotonic();
    const state = this.#sources.get(source) ?? { count: 0, intervalFrom: now, lines: 0, notLogged: 0 };
    this.#sources.set(source, state);
    state.count += 1;
    if (now - state.intervalFrom >= INTERVAL_MS) {
      state.intervalFrom = now;
      state.lines = 0;
    }
    if (state.lines === LINES_MAX) {
      state.notLogged += 1;
      return;
    }
    const { notLogged } = state;
    state.lines += 1;
    state.notLogged = 0;
    const stack = error instanceof Error ? (error.stack?.slice(-STACK_LENGTH_MAX) ?? null) : null;
    this.#logger.error(text, { source, ...fields, error: errorText(error), stack, notLogged });
  }

  /** Errors since the process started, by source. */
  counts(): ReadonlyMap<string, number> {
    // An alert on an increase needs a sample before the first error.
    const counts = new Map([['request', 0]]);
    for (const [source, { count }] of this.#sources) counts.set(source, count);
    return counts;
  }
}

export function errorText(error: unknown): string {
  const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return text.slice(0, TEXT_LENGTH_MAX);
}
