import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { NewSchedule } from '../../data/api.ts';
import { locate } from '../../data/route.ts';
import { ChangeDialog } from '../../parts/change.tsx';
import { Choices, Field, useFields } from '../../parts/fields.tsx';

const TIMINGS = { cron: 'By a cron pattern', every: 'At an interval' } as const;

export function pathOf({ topic, name }: { readonly topic: string; readonly name: string }): string {
  return locate(['topics', topic, 'schedules', name]);
}

export function CreateScheduleDialog(props: { readonly topic: string; readonly onClose: () => void }): VNode {
  const [timing, setTiming] = useState<keyof typeof TIMINGS>('cron');
  const [fields, bound] = useFields({
    topic: props.topic,
    name: '',
    cron: '',
    timeZone: new Intl.DateTimeFormat().resolvedOptions().timeZone,
    every: '',
    body: '',
    tag: '',
    priority: '',
  });
  const [topic, name, tag] = [fields.topic.trim(), fields.name.trim(), fields.tag.trim()];
  const body: NewSchedule = {
    ...(timing === 'cron'
      ? { cron: fields.cron, timeZone: fields.timeZone.trim() || 'UTC' }
      : { everyMs: Math.round(Number(fields.every) * 1000) }),
    message: {
      body: fields.body,
      ...(tag === '' ? {} : { tag }),
      ...(fields.priority === '' ? {} : { priority: Number(fields.priority) }),
    },
  };
  const isComplete = ![topic, name, fields[timing], fields.body].includes('');
  return (
    <ChangeDialog
      title="Create a schedule"
      confirm="Save the schedule"
      change={isComplete ? { method: 'PUT', path: pathOf({ topic, name }), body } : null}
      onClose={props.onClose}
    >
      <div class="fields">
        <Field label="Topic">
          <input required {...bound('topic')} />
        </Field>
        <Field label="Name">
          <input required {...bound('name')} />
        </Field>
      </div>
      <Choices label="When" choices={TIMINGS} value={timing} onChange={setTiming} />
      {timing === 'cron' ? (
        <div class="fields">
          <Field label="Pattern">
            <input required placeholder="0 3 * * *" spellcheck={false} {...bound('cron')} />
          </Field>
          <Field label="Time zone">
            <input placeholder="UTC" {...bound('timeZone')} />
          </Field>
        </div>
      ) : (
        <Field label="Interval in seconds">
          <input type="number" min={1} required {...bound('every')} />
        </Field>
      )}
      <Field label="Body">
        <textarea rows={3} required spellcheck={false} {...bound('body')} />
      </Field>
      <div class="fields">
        <Field label="Tag">
          <input {...bound('tag')} />
        </Field>
        <Field label="Priority">
          <input type="number" min={0} {...bound('priority')} />
        </Field>
      </div>
    </ChangeDialog>
  );
}
