import { sleep, Turns, type Clock } from '@ledgermq/platform';
import { Gauge, Registry } from 'prom-client';
import type { Buckets } from './buckets.ts';

export type Labels = Record<string, string>;

/** The current values of a metric, each with its labels. A generator may be paused between two values. */
export type Samples<Value = number> = () => Iterable<readonly [Labels, Value]>;

export type MetricsClock = Pick<Clock, 'monotonic' | 'setTimer' | 'immediate'>;

/** Minimum interval between two pages: generating one takes time of the event loop, and clients are not authenticated. */
export const PAGE_PAUSE_MS = 100;
/** Lines that are formatted without a pause. */
const LINES_AT_ONCE = 200;

/** One line of the page, as prom-client takes it. */
interface Line {
  readonly metricName?: string;
  readonly labels: Labels;
  readonly value: number;
}

/** The samples of another thread, by metric. Addends are added to the samples with the same labels. */
export type PagePart = ReadonlyMap<string, { readonly text: string; readonly addends: readonly Line[] }>;

interface Family {
  readonly name: string;
  readonly lines: () => Iterable<Line>;
}

/**
 * A page of metrics that reads their values when it is generated. The values are counted elsewhere, because prom-client's
 * `inc` and `observe` would cost more than the measured operations.
 */
export class SampledMetrics {
  readonly #registry: Registry = new Registry();
  readonly #common: Labels;
  readonly #clock: MetricsClock;
  readonly #families: Family[] = [];
  readonly #preparations: (() => void | Promise<void>)[] = [];
  /** What the library formats next. */
  #lines: Line[] = [];
  #others: () => Promise<readonly PagePart[]> = () => Promise.resolve([]);
  #making: Promise<string> | null = null;
  #madeAt = -Infinity;

  /** @param common the first labels of every sample. */
  constructor(common: Labels, clock: MetricsClock) {
    this.#common = common;
    this.#clock = clock;
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** `prepare` runs before each page. */
  before(prepare: () => void | Promise<void>): void {
    this.#preparations.push(prepare);
  }

  add(type: 'counter' | 'gauge', name: string, help: string, samples: Samples): void {
    const common = this.#common;
    this.#register(type, name, help, function* () {
      for (const [own, value] of samples()) yield { labels: { ...common, ...own }, value };
    });
  }

  /** @param perUnit how many units of the samples make one of the metric. */
  addHistogram(name: string, help: string, samples: Samples<Buckets>, perUnit = 1): void {
    const common = this.#common;
    this.#register('histogram', name, help, function* () {
      for (const [own, buckets] of samples()) yield* linesOf(name, { ...common, ...own }, buckets, perUnit);
    });
  }

  /** Every page also has these parts, as far as their metrics are added here too. */
  include(parts: () => Promise<readonly PagePart[]>): void {
    this.#others = parts;
  }

  /**
   * The samples for the page of another thread. Only one call may be in progress.
   *
   * @param isUnique whether no other thread can have a sample with these labels
   */
  async part(isUnique: (labels: Labels) => boolean): Promise<PagePart> {
    await this.#prepare();
    const turns = new Turns(this.#clock);
    const part = new Map<string, { text: string; addends: Line[] }>();
    for (const { name, lines } of this.#families) {
      const addends: Line[] = [];
      const unique = function* (): Generator<Line> {
        for (const line of lines()) {
          if (isUnique(line.labels)) yield line;
          else addends.push(line);
        }
      };
      part.set(name, { text: (await this.#portions(name, unique(), turns)).join('\n'), addends });
    }
    return part;
  }

  /** Concurrent requests get the same page. */
  text(): Promise<string> {
    this.#making ??= this.#make().finally(() => {
      this.#madeAt = this.#clock.monotonic();
      this.#making = null;
    });
    return this.#making;
  }

  /** The library cannot be given the counts of buckets, or a part of the samples, so this replaces the method that reads them. */
  #register(type: string, name: string, help: string, lines: Family['lines']): void {
    const get = (): object => ({ name, help, type, values: this.#lines });
    Object.assign(new Gauge({ name, help, registers: [this.#registry] }), { get });
    this.#families.push({ name, lines });
  }

  async #make(): Promise<string> {
    const clock = this.#clock;
    const pauseMs = this.#madeAt + PAGE_PAUSE_MS - clock.monotonic();
    if (pauseMs > 0) await sleep(clock, pauseMs);
    const [others] = await Promise.all([this.#others(), this.#prepare()]);
    const turns = new Turns(clock);
    const texts: string[] = [];
    for (const { name, lines } of this.#families) {
      const shares = others.flatMap((part) => part.get(name) ?? []);
      const addends = shares.flatMap((share) => share.addends);
      const own = addends.length === 0 ? lines() : summed([...lines(), ...addends]);
      texts.push(await this.#format(name, []), ...(await this.#portions(name, own, turns)));
      texts.push(...shares.flatMap(({ text }) => (text === '' ? [] : text)), '');
    }
    return texts.join('\n');
  }

  async #prepare(): Promise<void> {
    await Promise.all(this.#preparations.map(async (prepare) => prepare()));
  }

  async #portions(name: string, lines: Iterable<Line>, turns: Turns): Promise<string[]> {
    const head = await this.#format(name, []);
    const texts: string[] = [];
    for (const some of inPortions(lines)) {
      texts.push((await this.#format(name, some)).slice(head.length + 1));
      if (turns.isOver) await turns.next();
    }
    return texts;
  }

  #format(name: string, lines: Line[]): Promise<string> {
    this.#lines = lines;
    return this.#registry.getSingleMetricAsString(name);
  }
}

function summed(lines: readonly Line[]): Iterable<Line> {
  const sums = new Map<string, Line>();
  for (const line of lines) {
    const key = JSON.stringify([line.metricName, line.labels]);
    sums.set(key, { ...line, value: line.value + (sums.get(key)?.value ?? 0) });
  }
  return sums.values();
}

function* inPortions(lines: Iterable<Line>): Generator<Line[]> {
  let portion: Line[] = [];
  for (const line of lines) {
    if (portion.push(line) < LINES_AT_ONCE) continue;
    yield portion;
    portion = [];
  }
  if (portion.length > 0) yield portion;
}

function linesOf(
  name: string,
  labels: Labels,
  { bounds, counts, count, sum }: Buckets,
  perUnit: number,
): Line[] {
  let below = 0;
  const lines: Line[] = bounds.map((bound, at) => {
    below += counts[at] ?? 0;
    return { metricName: `${name}_bucket`, labels: { ...labels, le: String(bound / perUnit) }, value: below };
  });
  lines.push({ metricName: `${name}_bucket`, labels: { ...labels, le: '+Inf' }, value: count });
  lines.push({ metricName: `${name}_sum`, labels, value: sum / perUnit });
  lines.push({ metricName: `${name}_count`, labels, value: count });
  return lines;
}
