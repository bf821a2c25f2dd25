import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { events, type Outcome } from '../data/http.ts';
import { Sentence } from '../parts/notices.tsx';

const SUCCESS_MS = 8000;

/** Tells how the last change has ended. Only a success goes away by itself. */
export function Announcement(): VNode {
  const [last, setLast] = useState<Outcome | null>(null);
  useEffect(() => {
    const show = (event: Event): void => setLast((event as CustomEvent<Outcome>).detail);
    events.addEventListener('changed', show);
    const timer = last?.tone === 'good' ? setTimeout(() => setLast(null), SUCCESS_MS) : undefined;
    return () => {
      events.removeEventListener('changed', show);
      clearTimeout(timer);
    };
  }, [last]);
  return (
    <div class="announcement" role="status">
      {last !== null && (
        <div class={`notice ${last.tone}`}>
          <strong>{last.title}</strong>
          <p>
            <Sentence text={last.text} />
          </p>
          {last.tone !== 'good' && (
            <button type="button" class="small" onClick={() => setLast(null)}>
              Dismiss
            </button>
          )}
        </div>
      )}
    </div>
  );
}
