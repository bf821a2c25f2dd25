import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Findings } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { useResource } from '../../data/use-resource.ts';
import { useWatch } from '../../data/watch.ts';
import { FindingList } from '../../parts/findings.tsx';
import { Badge, Card } from '../../parts/layout.tsx';
import { Pager, useOffset } from '../../parts/paging.tsx';
import { Shown } from '../../parts/shown.tsx';
import { countOf, number, timeOfDay } from '../../text/format.ts';

/** Few enough to leave the charts in sight. */
const SHOWN = 5;

export function Attention(): VNode {
  const offset = useOffset();
  const first = useWatch().findings;
  const later = useResource<Findings>(offset > 0 ? locate(['findings'], { offset, limit: SHOWN }) : null);
  const [withNotes, setWithNotes] = useState(false);
  const findings = offset > 0 ? later : first;
  const { critical = 0, warning = 0, info = 0 } = findings.data?.counts ?? {};
  const total = critical + warning + (withNotes ? info : 0);

  return (
    <Card
      title="Needs attention"
      aside={
        <>
          {critical > 0 && <Badge tone="critical">{number(critical)} critical</Badge>}
          {warning > 0 && <Badge tone="warning">{countOf(warning, 'warning')}</Badge>}
          {info > 0 && (
            <button type="button" class="small" onClick={() => setWithNotes(!withNotes)}>
              {withNotes ? 'Hide' : 'Show'} {countOf(info, 'note')}
            </button>
          )}
        </>
      }
    >
      <Shown resource={findings}>
        {({ items, time, missing }) => (
          <>
            {total === 0 && missing.length === 0 && (
              <p class="padded row">
                <span class="dot good" />
                <strong>Nothing.</strong>
                <span class="muted">
                  Replicas, disks, consumers and transactions were checked at {timeOfDay(time)}.
                </span>
              </p>
            )}
            <FindingList findings={items.slice(0, Math.max(0, Math.min(SHOWN, total - offset)))} />
            <Pager total={total} offset={offset} size={SHOWN} />
          </>
        )}
      </Shown>
    </Card>
  );
}
