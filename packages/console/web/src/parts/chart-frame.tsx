import type { RefObject, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { compact } from '../text/format.ts';

/** The area between the axes, in pixels. */
export const PLOT = { left: 38, top: 6, bottom: 136 } as const;
export const CHART_HEIGHT = 158;

/** Charts are drawn at their real width, so that text and lines keep their size. */
export function useWidth(): readonly [RefObject<SVGSVGElement | null>, number] {
  const svg = useRef<SVGSVGElement>(null);
  const [width, setWidth] = useState(320);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (svg.current !== null) observer.observe(svg.current);
    return () => observer.disconnect();
  }, []);
  return [svg, width];
}

/** The lowest round number that is at least `highest` and whose half is round too. */
export function axisEnd(highest: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, highest)));
  return ([2, 3, 4, 6, 8].find((step) => step * power >= highest && (step * power) % 2 === 0) ?? 10) * power;
}

export function yOf(value: number, end: number): number {
  return PLOT.bottom - (value / end) * (PLOT.bottom - PLOT.top);
}

export function ValueAxis({ end, width }: { readonly end: number; readonly width: number }): VNode {
  return (
    <g>
      {[0, end / 2, end].map((value) => (
        <>
          <line class="grid" x1={PLOT.left} x2={width} y1={yOf(value, end)} y2={yOf(value, end)} />
          <text x={PLOT.left - 8} y={yOf(value, end) + 4} text-anchor="end">
            {compact(value)}
          </text>
        </>
      ))}
    </g>
  );
}
