import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Messages } from '../../data/api.ts';
import { locate, useRoute, type Query } from '../../data/route.ts';
import { useEventCount, useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Card, Heading } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { CursorPager } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { Found } from './found.tsx';
import { MessageForm } from './message-form.tsx';
import { MessageTable } from './message-table.tsx';
import { Scanned } from './scanned.tsx';

const FOLLOW_MS = 1000;

function Listed({ topic, query }: { readonly topic: string; readonly query: Query }): VNode {
  const [following, setFollowing] = useState(false);
  const messages = useResource<Messages>(locate(['messages'], query), following ? FOLLOW_MS : null);
  return (
    <>
      <Card
        title={`Messages of ${topic}, newest first`}
        aside={
          <label class="row muted">
            <input type="checkbox" checked={following} onChange={() => setFollowing(!following)} />
            Follow
          </label>
        }
      >
        <Shown resource={messages}>
          {({ items, next }) => (
            <>
              {items.length > 0 ? (
                <MessageTable messages={items} />
              ) : (
                <Empty title="No message matches">
                  Delayed and uncommitted messages are found by their key or id.
                </Empty>
              )}
              <CursorPager next={next} />
            </>
          )}
        </Shown>
      </Card>
      <SameCommand of={messages.data} />
    </>
  );
}

function Results({ query }: { readonly query: URLSearchParams }): VNode {
  const searches = useEventCount('outdated');
  const [topic, key] = [query.get('topic'), query.get('key')];
  if (key !== null && !query.has('since') && !query.has('until'))
    return <Found key={`${searches} ${topic} ${key}`} text={key} topic={topic} />;
  if (topic !== null && (query.has('condition') || query.has('script')))
    return <Scanned key={`${searches} ${query.toString()}`} query={query} />;
  if (topic !== null) return <Listed topic={topic} query={Object.fromEntries(query)} />;
  return (
    <div class="card">
      <Empty title="What became of a message?" command="ledgermq messages explain ID">
        Find it by its key or id, or browse a topic. Its page tells for each consumer group whether it got the
        message, and if not, why.
      </Empty>
    </div>
  );
}

export function MessagesScreen(): VNode {
  const { query } = useRoute();
  return (
    <>
      <Heading title="Messages" about="Find a message, and see what became of it." />
      <MessageForm key={query.toString()} query={query} />
      <Results query={query} />
    </>
  );
}
