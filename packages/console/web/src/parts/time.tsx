import type { VNode } from 'preact';
import { dateAndTime, relative, UNKNOWN } from '../text/format.ts';

interface TimeProps {
  readonly time: number | null;
}

/** "3 min ago", with the exact time as its title. */
export function Ago({ time }: TimeProps): VNode {
  if (time === null) return <>{UNKNOWN}</>;
  return <time title={dateAndTime(time)}>{relative(time, Date.now())}</time>;
}

/** The exact time, in the time zone of the browser. */
export function Moment({ time }: TimeProps): VNode {
  if (time === null) return <>{UNKNOWN}</>;
  return (
    <time class="mono" title={new Date(time).toISOString()}>
      {dateAndTime(time)}
    </time>
  );
}
