import type { BrokerRequestName } from '@ledgermq/protocol';
import { brokerProcessors } from './broker.ts';
import { clientConfigurationProcessors } from './client-configuration.ts';
import { clientProcessors } from './clients.ts';
import { scheduleProcessors } from './schedules.ts';
import { taskLockProcessors } from './task-locks.ts';
import { clusterProcessors } from './cluster.ts';
import { copyProcessors } from './copies.ts';
import { diagnosticProcessors } from './diagnostics.ts';
import { inspectionProcessors } from './inspection.ts';
import { keyProcessors } from './keys.ts';
import { leaseProcessors } from './leases.ts';
import { lookupProcessors } from './lookups.ts';
import { messageProcessors } from './messages.ts';
import { offsetProcessors } from './offsets.ts';
import { popProcessors } from './pop.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { purgeProcessors } from './purge.ts';
import { queueProcessors } from './queues.ts';
import { replayProcessors } from './replay.ts';
import { retirementProcessors } from './retirement.ts';
import { statisticsProcessors } from './statistics.ts';
import { topicAndGroupProcessors } from './topics-and-groups.ts';
import { trafficProcessors } from './traffic.ts';
import { userProcessors } from './users.ts';

/** Their processors take a typed header, which a fast path may have read without decoding the command. */
type SendOrPull =
  | 'SEND_MESSAGE'
  | 'SEND_MESSAGE_V2'
  | 'SEND_BATCH_MESSAGE'
  | 'PULL_MESSAGE'
  | 'LITE_PULL_MESSAGE';

export type AllProcessors = Processors<Exclude<BrokerRequestName, SendOrPull>>;

export function allProcessors(parts: ProcessorParts): AllProcessors {
  return {
    ...messageProcessors(parts),
    ...queueProcessors(parts),
    ...copyProcessors(parts),
    ...offsetProcessors(parts),
    ...replayProcessors(parts),
    ...leaseProcessors(parts),
    ...popProcessors(parts),
    ...clientProcessors(parts),
    ...taskLockProcessors(parts),
    ...topicAndGroupProcessors(parts),
    ...purgeProcessors(parts),
    ...clientConfigurationProcessors(parts),
    ...keyProcessors(parts),
    ...userProcessors(parts),
    ...statisticsProcessors(parts),
    ...trafficProcessors(parts),
    ...diagnosticProcessors(parts),
    ...inspectionProcessors(parts),
    ...lookupProcessors(parts),
    ...brokerProcessors(parts),
    ...retirementProcessors(parts),
    ...scheduleProcessors(parts),
    ...clusterProcessors(parts),
  };
}
