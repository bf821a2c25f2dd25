import {
  decodeConsumeStatsHeader,
  decodeResetTargets,
  decodeResetTime,
  DETAILS_FIELD,
  encodeDiagnostics,
  encodeGroupSummaries,
  encodeLeaseResets,
  isLoopback,
  readOffset,
  readOptionalBoolean,
  type GroupDetails,
  type GroupQueues,
  type GroupSummaryPage,
  type LeaseReset,
  type OpenTransactions,
  type ResetTarget,
} from '@ledgermq/protocol';
import { parseHostPort, requiresCertificates, requiresUsers } from '@ledgermq/settings';
import { sharedSettings } from '../../config/shared-settings.ts';
import { isExposed } from '../../config/trust-config.ts';
import { keyCapacity } from '../../service/common/key-capacity.ts';
import { perform, type Operation } from '../../service/common/operation.ts';
import { refused } from '../../service/common/refusal.ts';
import { consumedTopics } from '../../service/offsets/counted-topics.ts';
import { previewReset } from '../../service/offsets/reset-offsets.ts';
import { QueueStatistics } from '../../service/offsets/queue-statistics.ts';
import { groupDetails } from '../../service/sessions/group-details.ts';
import { groupSummaries } from '../../service/sessions/group-summaries.ts';
import { queueHolders } from '../../service/sessions/queue-holders.ts';
import { openTransactions } from '../../service/transaction/open-transactions.ts';
import { answering, answerInTurns, type Reply } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import { nearlyFullCapacities } from '../../service/capacities.ts';
import { BODY_BYTES_MAX } from './config-tables.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name =
  | 'LEDGERMQ_GET_NODE_REPORT'
  | 'LEDGERMQ_LIST_GROUPS'
  | 'LEDGERMQ_GET_GROUP_QUEUES'
  | 'LEDGERMQ_LIST_TRANSACTIONS';

interface NodeReportBody {
  readonly type: 'report';
  readonly body: Buffer;
}

/** They are encoded in one event-loop iteration. */
const QUEUES_MAX = 16_384;
const TOO_MANY_QUEUES = refused(
  'failed',
  'the queues of the group do not fit into one response: specify a topic',
);

const KEY_WAITS_MAX = 100;
const SHORT_WINDOWS_MAX = 100;

/** What `ledgermq doctor`, `groups show` and `transactions list` ask. */
export function diagnosticProcessors(parts: ProcessorParts): Processors<Name> {
  const { service, group, config, memberAddresses, certificates, clusterView, clock } = parts;
  const statistics = new QueueStatistics(group, service, clock);

  function* resetPreview(
    name: string,
    topic: string,
    targets: readonly ResetTarget[],
    timestamp: number,
  ): Generator<void, Reply> {
    const resets: LeaseReset[] = [];
    for (const { queueId, toOffset: offset } of targets) {
      resets.push(previewReset(group, { group: name, topic, queueId, offset }, timestamp));
      yield;
    }
    return { body: encodeLeaseResets(resets) };
  }

  function* nodeReport(context: RequestContext): Operation<NodeReportBody> {
    const lateMs = group.leadership.current().leading ? yield* service.timers.greatestLateMs(context) : null;
    const host = config.bindAddress ?? parseHostPort(memberAddresses.get(group.memberId) ?? '')?.host ?? '';
    const { forgottenEarly, lastCrowded, count, countMax } = group.tables.deduplicationKeys;
    const body = encodeDiagnostics({
      time: Math.floor(clock.now()),
      settings: sharedSettings(config),
      clientPortExposed:
        !isLoopback(host) &&
        (config.trustedNetworks.length > 0 || requiresUsers(config) || requiresCertificates(config)),
      peerPortExposed: isExposed(config) && config.trustedNetworks.length > 0,
      overload: service.counters.sendWaits.overload() ?? undefined,
      capacities: nearlyFullCapacities(service),
      holdings: service.held.nearLimit(),
      backlogs: service.backlogs.report(),
      leavingTopics: service.topicMoves.waits(),
      keyWaits: [...service.keyGuard.waits(), ...service.keyHolds.waits()]
        .sort((a, b) => b.waitedMs - a.waitedMs)
        .slice(0, KEY_WAITS_MAX),
      forgottenKeys:
        lastCrowded === null
          ? undefined
          : { count: forgottenEarly, topic: lastCrowded, remembered: count, rememberedMax: countMax },
      shortWindows: keyCapacity(group).shortWindows.slice(0, SHORT_WINDOWS_MAX),
      delaysLateMs: lateMs ?? undefined,
      refusedSubscriptions: service.refusedSubscriptions.list(),
      missingTopics: service.missingTopics.list(),
      certificates: certificates(),
      adminAddresses: Object.fromEntries(
        clusterView().nodes.flatMap(({ id, adminAddress }) =>
          adminAddress === null ? [] : [[id, adminAddress]],
        ),
      ),
    });
    return { type: 'report', body };
  }

  return {
    LEDGERMQ_GET_NODE_REPORT(_command, context) {
      perform(
        nodeReport(context),
        answering<NodeReportBody>(context, ({ body }) => ({ body })),
      );
    },
    LEDGERMQ_LIST_GROUPS({ extFields }, context) {
      const after = extFields['after'] ?? '';
      return answerInTurns(clock, context, summaryReply(groupSummaries(service, statistics, after)));
    },
    LEDGERMQ_GET_GROUP_QUEUES({ extFields }, context) {
      const { consumerGroup, topics } = decodeConsumeStatsHeader(extFields);
      const targets = decodeResetTargets(extFields);
      if (targets !== null)
        return answerInTurns(
          clock,
          context,
          resetPreview(consumerGroup, topics[0] ?? '', targets, decodeResetTime(extFields)),
        );
      const consumed = topics.length > 0 ? topics : consumedTopics(group, consumerGroup);
      const queues = statistics.consumedQueues(consumerGroup, consumed);
      if (queues.length > QUEUES_MAX) return TOO_MANY_QUEUES;
      const readTopics = topics.filter((topic) => service.leases.isRead(consumerGroup, topic));
      const held = withReadTopics(queueHolders(service, consumerGroup, queues), readTopics);
      const steps = readOptionalBoolean(extFields, DETAILS_FIELD)
        ? withDetails(held, groupDetails(service, consumerGroup, queues))
        : held;
      return answerInTurns(clock, context, encoded(steps));
    },
    LEDGERMQ_LIST_TRANSACTIONS({ extFields }, context) {
      const page = {
        from: readOffset(extFields, 'from'),
        count: readOffset(extFields, 'count'),
        abandoned: readOptionalBoolean(extFields, 'abandoned') ?? false,
      };
      return answerInTurns(clock, context, encoded(openTransactions(service.context, service.clients, page)));
    },
  };
}

function* summaryReply(steps: Generator<void, GroupSummaryPage>): Generator<void, Reply> {
  return { body: encodeGroupSummaries(yield* steps) };
}

function* withReadTopics(
  queues: Generator<void, GroupQueues>,
  readTopics: readonly string[],
): Generator<void, GroupQueues> {
  return { ...(yield* queues), ...(readTopics.length > 0 && { readTopics }) };
}

function* withDetails(
  queues: Generator<void, GroupQueues>,
  details: Generator<void, GroupDetails>,
): Generator<void, GroupQueues & { readonly details: GroupDetails }> {
  return { ...(yield* queues), details: yield* details };
}

function* encoded(steps: Generator<void, GroupQueues | OpenTransactions>): Generator<void, Reply> {
  const body = encodeDiagnostics(yield* steps);
  return body.length > BODY_BYTES_MAX ? TOO_MANY_QUEUES : { body };
}
