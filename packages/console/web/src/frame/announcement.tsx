import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { events } from '../data/http.ts';
import { Sentence } from '../parts/notices.tsx';

const SHOWN_MS = 8000;

/** Confirms the last change. */
export function Announcement(): VNode {
  const [last, setLast] = useState<CustomEvent<string> | null>(null);
  useEffect(() => {
    const show = (event: Event): void => setLast(event as CustomEvent<string>);
    events.addEventListener('changed', show);
    const timer = setTimeout(() => setLast(null), SHOWN_MS);
    return () => {
      events.removeEventListener('changed', show);
      clearTimeout(timer);
    };
  }, [last]);
  return (
    <div class="announcement" role="status">
      {last !== null && (
        <div class="notice good">
          <strong>Done</strong>
          <p>
            <Sentence text={last.detail} />
          </p>
        </div>
      )}
    </div>
  );
}
