import type { MemoryBudget } from '@ledgermq/protocol/net';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { CallerConnection } from '../common/caller.ts';
import type { DelayLevels } from '../delay/delay-levels.ts';
import type { IdleGroups } from '../groups/idle-groups.ts';
import type { OtherGroups } from '../keys/other-groups.ts';
import type { OffsetAdmission } from '../offsets/offset-admission.ts';
import type { OffsetOperations } from '../offsets/offset-operations.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import type { PullLimits, PullParts } from '../pull/pull-operation.ts';
import type { ConditionalSends } from '../send/conditional-sends.ts';
import type { TopicParts } from '../topics/topic-auto-creation.ts';
import type { LeaseHandle } from './lease-requests.ts';
import type { PresentLimits } from './limits/delivery-limits.ts';

/** The other services of a broker group that leases use. */
export interface LeaseParts extends Omit<PullParts, 'topics' | 'limits' | 'excludesPull'>, TopicParts {
  readonly otherGroups: OtherGroups;
  readonly movingLimits: PresentLimits;
  readonly offsets: OffsetOperations;
  readonly offsetAdmission: OffsetAdmission;
  readonly idleGroups: IdleGroups;
  readonly clients: ClientRegistry;
  readonly records: ColdRecords;
  readonly levels: DelayLevels;
  readonly conditionalSends: ConditionalSends;
  readonly counters: MessageCounters;
  readonly memory: Pick<MemoryBudget, 'take' | 'give'>;
  /** Whether a test cluster drops this acknowledgement, so that the message is delivered twice; see `SecondDeliveries`. */
  readonly losesAcknowledgement: (group: string, topic: string, handle: LeaseHandle) => boolean;
  /** Unacknowledged messages in all replicas of this process. */
  readonly nodeLeases: () => number;
  readonly limits: PullLimits & { readonly channelExpiredTimeoutMs: number; readonly nodeLeasesMax: number };
}

/**
 * The broker's own connection, for a read from disk that several clients wait for. Such a read must outlast
 * any one of them.
 */
export const OWN_CONNECTION: CallerConnection = {
  id: -1,
  remoteAddress: '',
  remoteHost: '',
  remotePort: 0,
  closed: false,
  mustWait: false,
  later: (task) => task(),
  spent: () => undefined,
};
