import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { timeOfDay } from '../text/format.ts';
import { axisEnd, CHART_HEIGHT, PLOT, useWidth, ValueAxis, yOf } from './chart-frame.tsx';

export interface Series {
  readonly name: string;
  readonly colour: 1 | 2 | 3;
  /** One for each time; null leaves a gap. */
  readonly values: readonly (number | null)[];
}

interface LineChartProps {
  readonly times: readonly number[];
  readonly series: readonly Series[];
  readonly format: (value: number | null | undefined) => string;
}

type Point = readonly [x: number, y: number];

const SPAN_MS_MIN = 60_000;

/** The stretches between gaps. */
function runsOf(points: readonly (Point | null)[]): Point[][] {
  const runs: Point[][] = [[]];
  for (const point of points) {
    if (point === null) runs.push([]);
    else runs.at(-1)?.push(point);
  }
  return runs.filter((run) => run.length > 0);
}

function Line({ run }: { readonly run: readonly Point[] }): VNode {
  const line = `M${run.map(([x, y]) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}h0`;
  return (
    <>
      <path class="area" d={`${line}V${PLOT.bottom}H${run[0]?.[0] ?? 0}z`} />
      <path class="line" d={line} />
    </>
  );
}

/** The legend shows the last values, or those under the pointer. */
export function LineChart({ times, series, format }: LineChartProps): VNode {
  const [svg, width] = useWidth();
  const [pointer, setPointer] = useState<number | null>(null);
  const last = times.at(-1) ?? Date.now();
  const span = Math.max(SPAN_MS_MIN, last - (times[0] ?? last));
  const xOf = (time: number): number => width - ((last - time) / span) * (width - PLOT.left);
  const end = axisEnd(Math.max(0, ...series.flatMap(({ values }) => values.map((value) => value ?? 0))));
  const pointed = pointer === null ? -1 : times.findIndex((time) => xOf(time) >= pointer);
  const pointedTime = times[pointed];

  return (
    <figure class="chart">
      <figcaption class="legend">
        {series.map(({ name, colour, values }) => (
          <span class={`series-${colour}`}>
            <i class="dot" />
            {name} <strong>{format(values.at(pointed))}</strong>
          </span>
        ))}
        {pointedTime !== undefined && <span>at {timeOfDay(pointedTime)}</span>}
      </figcaption>
      <svg
        ref={svg}
        height={CHART_HEIGHT}
        aria-hidden="true"
        onPointerMove={(event) => setPointer(event.clientX - event.currentTarget.getBoundingClientRect().x)}
        onPointerLeave={() => setPointer(null)}
      >
        <ValueAxis end={end} width={width} />
        {(['start', 'middle', 'end'] as const).map((anchor, index) => {
          const time = last - span + (index * span) / 2;
          return (
            <text x={xOf(time)} y={CHART_HEIGHT - 4} text-anchor={anchor}>
              {timeOfDay(time)}
            </text>
          );
        })}
        {series.map(({ colour, values }) => (
          <g class={`series-${colour}`}>
            {runsOf(
              values.map((value, index) =>
                value === null ? null : [xOf(times[index] ?? last), yOf(value, end)],
              ),
            ).map((run) => (
              <Line run={run} />
            ))}
          </g>
        ))}
        {pointedTime !== undefined && (
          <line class="cursor" x1={xOf(pointedTime)} x2={xOf(pointedTime)} y1={PLOT.top} y2={PLOT.bottom} />
        )}
      </svg>
    </figure>
  );
}
