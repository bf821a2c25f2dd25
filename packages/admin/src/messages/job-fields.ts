import type { StoredMessage } from '@ledgermq/client/internal';
import { JobProperty, priorityIn } from '@ledgermq/protocol';

/** What the properties of `JobProperty` say about a message. */
export interface JobFields {
  readonly priority: number | null;
  readonly deduplicationKey: string | null;
  /** The schedule that has sent it, and the planned time in ms since 1970. */
  readonly schedule: { readonly name: string; readonly plannedAt: number } | null;
}

const NAMES: ReadonlySet<string> = new Set(Object.values(JobProperty));

export function isJobProperty(name: string): boolean {
  return NAMES.has(name);
}

/** Any client can set these properties, so an invalid value counts as none. */
export function jobFieldsOf({ properties }: Pick<StoredMessage, 'properties'>): JobFields {
  const name = properties.get(JobProperty.SCHEDULE_NAME);
  const time = properties.get(JobProperty.SCHEDULED_AT) ?? '';
  return {
    priority: priorityIn(properties.get(JobProperty.PRIORITY)),
    deduplicationKey: properties.get(JobProperty.DEDUPLICATION_KEY) ?? null,
    schedule: name !== undefined && /^\d{1,14}$/.test(time) ? { name, plannedAt: Number(time) } : null,
  };
}
