import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { FoundMessages } from '../../data/api.ts';
import { href, locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Card } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Shown } from '../../parts/shown.tsx';
import { countOf } from '../../text/format.ts';
import { MessageTable } from './message-table.tsx';

const MESSAGE_ID = /^[0-9a-f]{32,}$/i;

/** What the requests before the current one have found, and where that one begins. */
interface Progress {
  readonly items: FoundMessages['items'];
  readonly after: string | null;
  readonly cursor: string | null;
}

/** The messages with a key or id. Older ones, and the search for an id in further topics, cost the brokers more, so they are offered. */
export function Found({ text, topic }: { readonly text: string; readonly topic: string | null }): VNode {
  const [progress, setProgress] = useState<Progress>({ items: [], after: null, cursor: null });
  const [searching, setSearching] = useState(false);
  const found = useResource<FoundMessages>(
    locate(['message-search'], { text, topic, after: progress.after, cursor: progress.cursor }),
    null,
  );
  const current = found.stale ? null : found.data;
  const items = [...progress.items, ...(current?.items ?? [])];
  useEffect(() => {
    if (!searching || current === null) return;
    // A gap is shown only with the response that has it.
    if (current.next === null || (progress.after !== null && current.missing.length > 0)) setSearching(false);
    else setProgress({ items, after: current.next, cursor: null });
  }, [searching, current]);
  const goOn = (): void => {
    if (!searching && current !== null) setProgress({ items, after: current.next, cursor: null });
    setSearching(!searching);
  };
  return (
    <>
      <Card title={`With the key or id ${text}`}>
        <Shown resource={{ ...found, stale: false }}>
          {({ unsearchedTopics, older, missing }) => (
            <>
              {unsearchedTopics > 0 && (
                <p class="notice warning offer">
                  <span role="status">
                    {countOf(unsearchedTopics, 'topic is', 'topics are')} not searched yet.
                  </span>
                  <button type="button" class="small" onClick={goOn}>
                    {searching ? 'Stop' : 'Search them too'}
                  </button>
                </p>
              )}
              {older !== null && (
                <p class="notice warning offer">
                  <span role="status">
                    These are the newest {countOf(items.length, 'message', 'messages')}. There may be older
                    ones.
                  </span>
                  <button
                    type="button"
                    class="small"
                    disabled={current === null}
                    onClick={() => setProgress({ items, after: null, cursor: older })}
                  >
                    Show older ones
                  </button>
                </p>
              )}
              {items.length > 0 ? (
                <MessageTable messages={items} withTopics />
              ) : (
                <Empty
                  title={
                    unsearchedTopics > 0 || older !== null || missing.length > 0
                      ? 'Not found so far'
                      : 'No such message is stored'
                  }
                >
                  A key must match whole and in its case. The message may also have expired, or never have
                  been sent.{' '}
                  {MESSAGE_ID.test(text) && (
                    <a href={href(['messages', text], { topic })}>Ask what became of this id</a>
                  )}
                </Empty>
              )}
            </>
          )}
        </Shown>
      </Card>
      <SameCommand of={found.data} />
    </>
  );
}
