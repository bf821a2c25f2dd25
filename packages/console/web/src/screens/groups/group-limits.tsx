import type { VNode } from 'preact';
import type { Group, GroupUpdate, TopicLimits } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Field, useFields } from '../../parts/fields.tsx';
import { Card } from '../../parts/layout.tsx';
import { TopicLink } from '../../parts/links.tsx';
import { PagedTable } from '../../parts/paging.tsx';
import { exactDuration, number, UNKNOWN } from '../../text/format.ts';

interface LimitsProps {
  readonly group: Group;
  /** To suggest. */
  readonly topics: readonly string[];
  readonly onClose: () => void;
}

export function LimitsCard({ limits }: { readonly limits: readonly TopicLimits[] }): VNode {
  return (
    <Card title="Limits" aside={<span class="muted">over all consumers</span>}>
      <PagedTable
        label="Limits"
        size={6}
        rows={limits}
        keyOf={({ topic }) => topic}
        columns={[
          { title: 'Topic', cell: ({ topic }) => <TopicLink topic={topic} /> },
          { title: 'Concurrency', kind: 'number', cell: ({ concurrency }) => number(concurrency) },
          {
            title: 'Rate',
            kind: 'number',
            cell: ({ rate }) =>
              rate === null ? UNKNOWN : `${number(rate.count)} in ${exactDuration(rate.periodMs)}`,
          },
        ]}
      />
    </Card>
  );
}

function fieldsFor(
  { limits }: Group,
  topic: string,
): Record<'topic' | 'concurrency' | 'count' | 'seconds', string> {
  const { concurrency, rate } = limits.find((one) => one.topic === topic) ?? {};
  const seconds = String((rate?.periodMs ?? 1000) / 1000);
  return { topic, concurrency: String(concurrency ?? ''), count: String(rate?.count ?? ''), seconds };
}

export function LimitsDialog({ group, topics, onClose }: LimitsProps): VNode {
  const known = [...new Set([...group.limits.map(({ topic }) => topic), ...topics])];
  const [fields, bound, change] = useFields({
    ...fieldsFor(group, known[0] ?? ''),
    factor: String(group.priorityFactor),
  });
  const { topic, concurrency, count, seconds, factor } = fields;
  const limits: TopicLimits = {
    topic,
    concurrency: concurrency === '' ? null : Number(concurrency),
    rate: count === '' ? null : { count: Number(count), periodMs: Math.round(Number(seconds) * 1000) },
  };
  const body: GroupUpdate = {
    ...(topic === '' ? {} : { limits: [limits] }),
    ...(factor === '' || Number(factor) === group.priorityFactor ? {} : { priorityFactor: Number(factor) }),
  };
  return (
    <ChangeDialog
      title={`Change the limits of ${group.group}`}
      confirm="Change the limits"
      change={
        Object.keys(body).length === 0
          ? null
          : { method: 'PATCH', path: locate(['groups', group.group]), body }
      }
      onClose={onClose}
    >
      <div class="fields">
        <Field label="Topic">
          <input
            list="limited-topics"
            autocomplete="off"
            value={topic}
            onInput={(event) => change(fieldsFor(group, event.currentTarget.value.trim()))}
          />
        </Field>
        <datalist id="limited-topics">
          {known.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <Field label="Concurrency">
          <input type="number" min={1} placeholder="no limit" {...bound('concurrency')} />
        </Field>
      </div>
      <div class="fields">
        <Field label="Deliveries">
          <input type="number" min={1} placeholder="no limit" {...bound('count')} />
        </Field>
        <Field label="In seconds">
          <input type="number" min={1} step="any" disabled={count === ''} {...bound('seconds')} />
        </Field>
      </div>
      <Field label="Percent of receives that begin at the highest priority, in all topics">
        <input type="number" min={0} max={100} {...bound('factor')} />
      </Field>
    </ChangeDialog>
  );
}
