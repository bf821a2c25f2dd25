import { RESERVE_TIME, reservedHours, reserveTimeMs, type TopicConfig } from '@ledgermq/protocol';
import { refused, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';

// All topics share one log, so none can keep its messages longer than the broker group does.

const NAMED_MAX = 5;

/** Why a topic cannot have the retention in these attributes; null if it can, or has it already. */
export function retentionRefusal(
  { replica, config }: ServiceContext,
  attributes: TopicConfig['attributes'],
  before: TopicConfig['attributes'] = {},
): Refusal | null {
  const ms = reserveTimeMs(attributes);
  if (ms === null || ms === reserveTimeMs(before)) return null;
  const { fileReservedTime } = config.store.retention;
  const hours = reservedHours(ms);
  if (hours <= fileReservedTime) return null;
  return refused(
    'parameter-illegal',
    `${RESERVE_TIME}=${attributes[RESERVE_TIME]} is longer than the ${fileReservedTime} hours for which ${replica.brokerName} ` +
      `keeps messages (fileReservedTime): first run "ledgermq brokers update ${replica.brokerName} --retention ${hours}h"`,
  );
}

/** Why a broker group with these topics cannot keep messages for only this many hours; null if it can. */
export function reservedTimeFault(topics: Iterable<TopicConfig>, hours: number): string | null {
  const longer: string[] = [];
  for (const { topicName, attributes } of topics) {
    if (reservedHours(reserveTimeMs(attributes) ?? 0) > hours) longer.push(topicName);
  }
  if (longer.length === 0) return null;
  const more = longer.length > NAMED_MAX ? ` and ${longer.length - NAMED_MAX} more` : '';
  return (
    `fileReservedTime=${hours} is shorter than the retention of ${longer.slice(0, NAMED_MAX).join(', ')}${more}: ` +
    'first lower that with "ledgermq topics update TOPIC --retention"'
  );
}
