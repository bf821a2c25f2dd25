import type { VNode } from 'preact';
import type { Step } from '../../data/api.ts';
import { Moment } from '../../parts/time.tsx';

const TONES = {
  half: 'neutral',
  abandoned: 'critical',
  delayed: 'neutral',
  topic: 'good',
  'delayed-retry': 'warning',
  retry: 'warning',
  'dead-letter': 'critical',
} as const;

export function Journey({ steps }: { readonly steps: readonly Step[] }): VNode {
  return (
    <ol class="journey">
      {steps.map(({ place, time, text }) => (
        <li>
          <span class={`dot ${TONES[place]}`} />
          <Moment time={time} />
          <span>{text}</span>
        </li>
      ))}
    </ol>
  );
}
