import type { VNode } from 'preact';
import type { LogEntries, LogEntry } from '../../data/api.ts';
import { href, locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { SameCommand } from '../../parts/command.tsx';
import { Badge, Card, Facts, Heading } from '../../parts/layout.tsx';
import { Empty } from '../../parts/notices.tsx';
import { Shown } from '../../parts/shown.tsx';
import { bytes, countOf, number } from '../../text/format.ts';
import { MessageTable } from '../messages/message-table.tsx';

const STATES = {
  same: ['good', 'has applied it'],
  absent: ['neutral', 'does not have it applied'],
  different: ['critical', 'has another entry'],
} as const;

function contentOf({ kind, records, messages }: LogEntry): string {
  if (kind === 'no-op') return 'the beginning of a term';
  if (kind === 'membership') return 'a change of the members';
  if (records === 0) return 'changes of state, such as offsets or topics';
  return (
    countOf(records, 'message') + (messages.length < records ? `, of which ${messages.length} are shown` : '')
  );
}

function EntryCard({ entry }: { readonly entry: LogEntry }): VNode {
  const replicas = entry.replicas.map(({ nodeId, state }) => (
    <Badge tone={STATES[state][0]}>
      {nodeId} {STATES[state][1]}
    </Badge>
  ));
  return (
    <Card title={entry.brokerName}>
      <div class="padded">
        <Facts
          facts={[
            ['Content', contentOf(entry)],
            ['Term', number(entry.term)],
            ['Size', bytes(entry.bytes)],
            ['Checksum', <code>{entry.checksum}</code>],
            ['Replicas', <span class="row">{replicas}</span>],
          ]}
        />
      </div>
      {entry.messages.length > 0 && <MessageTable messages={entry.messages} withTopics />}
    </Card>
  );
}

/** Each broker group has a log of its own, so an index may name an entry in each. */
export function LogEntriesScreen({ name }: { readonly name: string }): VNode {
  const entries = useResource<LogEntries>(locate(['log-entries', name]), null);
  const index = Number(name);
  const link = (to: number, label: string): VNode | false =>
    to > 0 && (
      <a class="button" href={href(['log', String(to)])}>
        {label}
      </a>
    );
  return (
    <>
      <Heading title={`Log entry ${name}`} parent={<a href={href(['cluster'])}>Cluster</a>}>
        {link(index - 1, 'Previous')}
        {link(index + 1, 'Next')}
      </Heading>
      <Shown resource={entries}>
        {({ items }) =>
          items.length > 0 ? (
            items.map((entry) => <EntryCard key={entry.brokerName} entry={entry} />)
          ) : (
            <div class="card">
              <Empty title="No log has this entry">It is not committed yet, or it has expired.</Empty>
            </div>
          )
        }
      </Shown>
      <SameCommand of={entries.data} />
    </>
  );
}
