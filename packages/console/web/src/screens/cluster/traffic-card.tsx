import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { asApiError, type ApiError } from '../../data/http.ts';
import { Figure } from '../../parts/layout.tsx';
import { Failure } from '../../parts/notices.tsx';
import { number } from '../../text/format.ts';
import { NO_TRAFFIC, SENDS_KEPT, TestTraffic, TRAFFIC_NAME, type Tally } from './test-traffic.ts';

/** Sends that take this many times the median stand out. */
const SLOW_FACTOR = 4;
const TALLEST_MS = 3000;

function SendTimes({ sendsMs }: Pick<Tally, 'sendsMs'>): VNode {
  const median = sendsMs.map((ms) => ms ?? Infinity).sort((a, b) => a - b)[sendsMs.length >> 1] ?? 0;
  return (
    <svg class="sends" viewBox={`0 0 ${SENDS_KEPT} 1`} preserveAspectRatio="none" aria-hidden="true">
      {sendsMs.map((ms, index) => {
        const height = ms === null ? 1 : Math.min(1, 0.05 + Math.sqrt(ms / TALLEST_MS));
        const tone = ms === null ? 'critical' : ms > SLOW_FACTOR * median ? 'series-3' : 'series-1';
        return (
          <rect
            class={tone}
            x={SENDS_KEPT - sendsMs.length + index}
            y={1 - height}
            width={0.7}
            height={height}
          />
        );
      })}
    </svg>
  );
}

function Counters({ tally }: { readonly tally: Tally }): VNode {
  const { sent, received, storedTwice, failed, slowestMs, sendsMs } = tally;
  return (
    <>
      <dl class="figures">
        <Figure label="Sent" value={number(sent)} />
        <Figure label="Received" value={number(received)} tone={received === sent ? 'good' : 'warning'} />
        <Figure
          label="Stored twice"
          value={number(storedTwice)}
          tone={storedTwice > 0 ? 'critical' : undefined}
        />
        <Figure label="Failed sends" value={number(failed)} tone={failed > 0 ? 'warning' : undefined} />
        <Figure label="Slowest send" value={number(slowestMs)} unit="ms" />
      </dl>
      <figure>
        <figcaption class="legend">Time of each send</figcaption>
        <SendTimes sendsMs={sendsMs} />
      </figure>
    </>
  );
}

interface TrafficProps {
  readonly brokerNames: readonly string[];
  readonly onRunning: (runs: boolean) => void;
}

export function TrafficCard({ brokerNames, onRunning }: TrafficProps): VNode {
  const [traffic, setTraffic] = useState<TestTraffic | null>(null);
  const [tally, setTally] = useState<Tally | null>(null);
  const [failure, setFailure] = useState<ApiError | null>(null);
  useEffect(() => () => traffic?.stop(), [traffic]);
  useEffect(() => onRunning(traffic !== null), [traffic, onRunning]);

  function start(): void {
    const started = new TestTraffic(setTally);
    setTraffic(started);
    setTally(NO_TRAFFIC);
    setFailure(null);
    void started
      .run(brokerNames)
      .catch((error: unknown) => setFailure(asApiError(error)))
      .finally(() => setTraffic(null));
  }

  return (
    <section class="card" aria-label="Test traffic">
      <div class="padded traffic">
        {tally === null ? (
          <p>
            <strong>Watch a failover.</strong> Start the traffic, then kill or pause a master below. This page
            sends messages to the topic {TRAFFIC_NAME} and receives them: the two counts stay equal.
          </p>
        ) : (
          <Counters tally={tally} />
        )}
        <button
          type="button"
          class={traffic === null ? 'primary' : undefined}
          onClick={() => (traffic === null ? start() : traffic.stop())}
        >
          {traffic === null ? 'Start traffic' : 'Stop traffic'}
        </button>
      </div>
      {failure !== null && <Failure error={failure} />}
    </section>
  );
}
