import { Turns } from '@ledgermq/platform';
import { TRAFFIC_STEP_MS, TRAFFIC_STEPS, type TrafficPoint } from '@ledgermq/protocol';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { Sample, type Figures, type Series } from './sample.ts';
import { Sampler } from './sampler.ts';

type Context = Pick<ServiceContext, 'replica' | 'leadership' | 'clock'>;

/** After a longer break, as of a paused process, a rate would not describe its step. */
const BREAK_MS = 2.5 * TRAFFIC_STEP_MS;

/** The traffic and lag of the last hour, in the memory of one replica; see docs/decisions/0078-replicas-keep-the-last-hour.md. */
export class LastHour {
  readonly #context: Context;
  readonly #sampler: Sampler;
  /** Oldest first. */
  #samples: readonly Sample[] = [];
  #count = 0;
  /** Monotonic time of the last sample; NaN if the next one cannot be compared with it. */
  #sampledAt = NaN;
  #isSampling = false;
  #stopped = false;

  constructor(context: Context, clients: Pick<ClientRegistry, 'consumerGroup'>) {
    this.#context = context;
    this.#sampler = new Sampler(context.replica, clients);
  }

  /** Memory of the rows of all samples. */
  get bytes(): number {
    return this.#samples.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** To be called at least once in each step. Works in short turns, and never rejects. */
  async sample(): Promise<void> {
    const { replica, clock } = this.#context;
    if (this.#isSampling) return;
    this.#isSampling = true;
    try {
      const turns = new Turns(clock);
      const steps = this.#sampling();
      while (!this.#stopped && steps.next().done !== true) if (turns.isOver) await turns.next();
    } catch (error) {
      replica.faults.report('callback', 'a sample of the traffic has failed', error);
    } finally {
      this.#isSampling = false;
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  total(): TrafficPoint[] {
    return this.#samples.map((sample) => pointOf(sample, sample.head.total));
  }

  /** Null if there is no such topic. */
  ofTopic(topic: string): TrafficPoint[] | null {
    if (this.#context.replica.topics.get(topic) === undefined) return null;
    const points = this.#pointsOf([this.#sampler.seriesOf(topic, null)]);
    return points.map((point) => ({ ...point, consumed: null, lag: null }));
  }

  /**
   * The sum over the topics in which the group has offsets now, because the permissions are checked for these. Null if there are none.
   *
   * @param only one of them
   */
  ofGroup(group: string, only: string | null): TrafficPoint[] | null {
    const topics = this.#context.replica.offsets
      .topicsOf(group)
      .filter((one) => only === null || one === only);
    return topics.length === 0
      ? null
      : this.#pointsOf(topics.map((one) => this.#sampler.seriesOf(one, group)));
  }

  #pointsOf(series: readonly (Series | undefined)[]): TrafficPoint[] {
    const wanted = new Map(series.flatMap((one) => (one === undefined ? [] : [[one.id, one] as const])));
    return this.#samples.flatMap((sample) => {
      const sum = sample.sumOf(wanted);
      return sum === null ? [] : [pointOf(sample, sum)];
    });
  }

  *#sampling(): Generator<void, void> {
    const { leadership, clock } = this.#context;
    if (!this.#isInTouch()) {
      this.#sampledAt = NaN;
      return;
    }
    const time = Math.floor(clock.now() / TRAFFIC_STEP_MS) * TRAFFIC_STEP_MS;
    if (time === this.#samples.at(-1)?.head.time) return;
    const now = clock.monotonic();
    const hasRates = now - this.#sampledAt <= BREAK_MS;
    const seconds = hasRates ? (now - this.#sampledAt) / 1_000 : NaN;
    const head = { number: (this.#count += 1), time, byMaster: leadership.current().leading, hasRates };
    // A sample that fails leaves some counters old and some new.
    this.#sampledAt = NaN;
    const { total, rows } = yield* this.#sampler.read(head.number, seconds);
    this.#sampledAt = now;
    // The wall clock may have been set back.
    const isKept = (at: number): boolean => at < time && at > time - TRAFFIC_STEPS * TRAFFIC_STEP_MS;
    const kept = this.#samples.filter((sample) => isKept(sample.head.time));
    this.#samples = [...kept, new Sample({ ...head, total }, rows)];
  }

  /** A replica that is cut off would record no traffic, and then all of it at once. */
  #isInTouch(): boolean {
    const { replica, leadership } = this.#context;
    const { leader } = leadership.current();
    return (
      leader !== null &&
      !leadership.masterAway() &&
      !replica.monitor.disconnected().includes(leader) &&
      !replica.monitor.longWork().some(({ work }) => work === 'replay' || work === 'snapshot-in')
    );
  }
}

function pointOf({ head: { time, byMaster } }: Sample, { stored, consumed, lag }: Figures): TrafficPoint {
  return { time, byMaster, stored: rounded(stored), consumed: rounded(consumed), lag: rounded(lag) };
}

function rounded(figure: number): number | null {
  return Number.isFinite(figure) ? Math.round(100 * figure) / 100 : null;
}
