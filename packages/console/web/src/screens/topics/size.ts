import type { TopicSummary } from '../../data/api.ts';
import { bytes, sum } from '../../text/format.ts';

export function sizeOf({ size }: Pick<TopicSummary, 'size'>, partial: boolean): string {
  const about = size?.estimated === true && !partial ? '≈ ' : '';
  return about + sum(size?.bytes ?? null, partial, bytes);
}
