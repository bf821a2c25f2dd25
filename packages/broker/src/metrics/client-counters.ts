import { QUOTA_NAMES, type Quota, type RefusalLog } from '@ledgermq/access';
import { REJECTIONS, type MemoryBudget, type Rejection } from '@ledgermq/protocol/net';
import { EventCounts } from './counters.ts';

/** `dropped` is the refusal of a one-way send, which its client does not notice. */
export type QuotaOutcome = 'delayed' | 'refused' | 'dropped';
type QuotaEvent = readonly [quota: keyof Quota, outcome: QuotaOutcome];
export type QuotaEvents = Pick<EventCounts<QuotaEvent>, 'add'>;

const QUOTA_OUTCOMES: Readonly<Record<keyof Quota, readonly QuotaOutcome[]>> = {
  messagesInPerSecond: ['delayed', 'refused', 'dropped'],
  bytesInPerSecond: ['delayed', 'refused', 'dropped'],
  messagesOutPerSecond: ['delayed', 'refused'],
  bytesOutPerSecond: ['delayed', 'refused'],
  connections: ['refused'],
};

/** Memory used by the clients of a node, and the number of connections that were refused or closed. */
export class ClientCounters {
  readonly memory: Pick<MemoryBudget, 'used' | 'bytesMax'>;
  readonly cutOff: EventCounts<readonly [why: Rejection]> = new EventCounts(REJECTIONS.map((why) => [why]));
  readonly overQuota: EventCounts<QuotaEvent> = new EventCounts(
    QUOTA_NAMES.flatMap((quota) => QUOTA_OUTCOMES[quota].map((outcome): QuotaEvent => [quota, outcome])),
  );
  /** Null while access control is off. */
  readonly refusals: Pick<RefusalLog, 'counts'> | null;

  constructor(
    memory: Pick<MemoryBudget, 'used' | 'bytesMax'>,
    refusals: Pick<RefusalLog, 'counts'> | null = null,
  ) {
    this.memory = memory;
    this.refusals = refusals;
  }
}
