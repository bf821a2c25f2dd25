import { ledgermq, operand, type BrokerState, type GroupLetters } from '@ledgermq/client/internal';
import { countOf, roughly } from '@ledgermq/platform';
import { missedInQueues } from '@ledgermq/protocol';
import {
  blocksKeys,
  hasConsumers,
  idleMembers,
  isStuck,
  subscribedQueues,
  type GroupQueue,
} from '../survey/group-activity.ts';
import type { GroupFacts, UnattendedGroup } from './facts.ts';
import { type Finding } from './finding.ts';
import { checkMissed } from './missed-messages.ts';
import { checkThrottles } from './throttles.ts';

/** Longer than consumers take to restart. */
const UNATTENDED_MS = 300_000;
const RECENT_LETTER_MS = 86_400_000;

export function checkGroup(facts: GroupFacts): Finding[] {
  if (facts.broadcasting) return [];
  return [
    ...checkProgress(facts),
    ...checkMissed({ group: facts.group, missed: missedInQueues(facts.queues) }),
  ];
}

function checkProgress(facts: GroupFacts): Finding[] {
  const { group, queues, consumeEnable } = facts;
  if (consumeEnable && hasConsumers(facts)) {
    const throttled = checkThrottles(facts);
    // A throttle explains why these queues stand still.
    const others = { ...facts, queues: queues.filter(({ topic }) => !throttled.has(topic)) };
    return [
      ...checkUnattendedTopics(facts),
      ...throttled.values(),
      ...checkStuckQueues(others),
      ...checkAbsentFilters(facts),
      ...checkBlockedKeys(facts),
      ...checkIdleMembers(facts),
    ];
  }
  const lag = queues.reduce((sum, queue) => sum + queue.lag, 0);
  const oldestAgeMs = queues.reduce((oldest, queue) => Math.max(oldest, queue.oldestAgeMs), 0);
  return [withoutConsumers({ group, consumeEnable, lag, oldestAgeMs })];
}

export function withoutConsumers({
  group,
  consumeEnable,
  lag,
  oldestAgeMs: oldestMs,
}: UnattendedGroup): Finding {
  const waiting = lag === 0 ? '' : `, with ${countOf(lag, 'message')} waiting for up to ${roughly(oldestMs)}`;
  const severity = oldestMs >= UNATTENDED_MS ? 'warning' : 'info';
  const about = { severity, check: 'no-consumers', subject: group } as const;
  if (!consumeEnable) {
    const command = ledgermq('groups', 'update', operand(group), '--consume');
    return { ...about, cause: `the group is switched off${waiting}`, remedy: 'switch it on', command };
  }
  const remedy =
    'start its consumers, or delete the group if nothing needs it any more. `ledgermq groups drop-topic` gives up a single topic. First see what waits for it';
  const command = ledgermq('groups', 'show', operand(group));
  return { ...about, cause: `no member is connected${waiting}`, remedy, command };
}

/** The topics whose workers have stopped while those of other topics go on. */
function checkUnattendedTopics({ group, queues }: GroupFacts): Finding[] {
  return [...Map.groupBy(queues, ({ topic }) => topic)].flatMap(([topic, own]): Finding[] => {
    const lag = own.reduce((sum, queue) => sum + queue.lag, 0);
    // A member needs some seconds to reach a broker group that has just got queues.
    if (lag === 0 || own.some(({ unattended }) => unattended !== true)) return [];
    const oldestMs = own.reduce((oldest, queue) => Math.max(oldest, queue.oldestAgeMs), 0);
    return [
      {
        severity: oldestMs >= UNATTENDED_MS ? 'warning' : 'info',
        check: 'no-consumers',
        subject: group,
        cause: `no member receives from ${topic}, with ${countOf(lag, 'message')} waiting for up to ${roughly(oldestMs)}`,
        remedy:
          'start its worker. If the group will never read this topic again, drop the topic, which skips these messages',
        command: ledgermq('groups', 'drop-topic', operand(group), '--topic', topic),
      },
    ];
  });
}

function checkStuckQueues({ group, queues }: GroupFacts): Finding[] {
  const [worst, ...others] = queues
    .filter((queue) => isStuck(queue) && (queue.holder !== null || !waitsForFilter(queue)))
    .sort((a, b) => b.stalledMs - a.stalledMs);
  if (worst === undefined) return [];
  const { topic, brokerName, queueId, nextOffset, stalledMs, holder, leases } = worst;
  const more = others.length === 0 ? '' : `, like ${countOf(others.length, 'other queue')}`;
  const where = `queue ${queueId} of ${topic} on ${brokerName} has stood at offset ${nextOffset} for ${roughly(stalledMs)}${more}`;
  return [
    {
      severity: 'warning',
      check: 'stuck-queue',
      subject: group,
      cause: `${where}; ${holder === null ? 'no member is known to read it' : `${holder} holds it`}`,
      remedy:
        leases !== null
          ? 'restart the members that hang or ask for nothing; others then get their messages. If the group is at its limit (held-bytes), correct that instead'
          : holder === null
            ? 'give all members the same subscriptions and allocation strategy, and restart those that hang'
            : 'find out why that member does not finish the message, or skip it with `ledgermq groups reset`',
      command: ledgermq('groups', 'show', operand(group)),
    },
  ];
}

/** Whether messages of a filter without members are still part of the lag. */
function waitsForFilter({ leases }: GroupQueue): boolean {
  return leases?.absentFilters !== undefined && leases.setAside === undefined;
}

/** An ordinary deploy leaves a filter that is set aside, so that is no warning until messages are skipped. */
function checkAbsentFilters({ group, queues }: GroupFacts): Finding[] {
  const awaited = queues.flatMap((queue) =>
    (queue.leases?.absentFilters ?? []).map((filter) => ({ ...queue, filter })),
  );
  return Array.from(
    Map.groupBy(awaited, ({ topic, filter }) => `${topic} ${filter}`).values(),
    (own): Finding => {
      const { topic, filter } = own[0]!;
      const setAside = queues.reduce(
        (sum, one) => sum + (one.topic === topic ? (one.leases?.setAside ?? 0) : 0),
        0,
      );
      const kept =
        setAside === 0 ? '' : `; the group has set aside ${countOf(setAside, 'message')} of this topic`;
      return {
        severity: own.some((one) => waitsForFilter(one) && one.oldestAgeMs >= UNATTENDED_MS)
          ? 'warning'
          : 'info',
        check: 'absent-filter',
        subject: group,
        cause: `messages of ${topic} wait for the filter "${filter}", which has no member${kept}`,
        remedy:
          'start a member with this filter. If none will return, drop the filter, which skips these messages',
        command: ledgermq('groups', 'drop-filter', operand(group), '--topic', topic, '--filter', filter),
      };
    },
  );
}

/** Other keys go on, so such a queue is not stuck. But retention does not spare the messages that wait. */
function checkBlockedKeys({ group, queues }: GroupFacts): Finding[] {
  const blocked = queues.filter(
    ({ leases, oldestAgeMs }) =>
      leases?.deletedBehindKey !== undefined ||
      // Throttled messages count as waiting for a retry, but have not failed.
      (oldestAgeMs >= UNATTENDED_MS && blocksKeys({ leases }) && leases?.throttle === undefined),
  );
  return Array.from(
    Map.groupBy(blocked, ({ topic }) => topic),
    ([topic, own]): Finding => {
      const waiting = own.reduce((sum, { leases }) => sum + (leases?.waitingForKey ?? 0), 0);
      const failed = own.reduce((sum, { leases }) => sum + (leases?.waitingForRetry ?? 0), 0);
      const deleted = own.reduce((sum, { leases }) => sum + (leases?.deletedBehindKey ?? 0), 0);
      const loss = deleted === 0 ? '' : `; retention has deleted about ${deleted} more`;
      return {
        severity: deleted === 0 ? 'warning' : 'critical',
        check: 'blocked-keys',
        subject: group,
        cause: `in ${topic} it has ${countOf(failed, 'message')} waiting for a retry, and ${waiting} behind earlier ones of their keys${loss}`,
        remedy: 'correct what makes them fail',
        command: ledgermq('groups', 'show', operand(group)),
      };
    },
  );
}

function checkIdleMembers(facts: GroupFacts): Finding[] {
  const { group, members } = facts;
  const idle = idleMembers(facts);
  // Each topic is divided by itself, so the largest one sets the number of busy members.
  const [largest] = [...Map.groupBy(subscribedQueues(facts), ({ topic }) => topic)].sort(
    ([, a], [, b]) => b.length - a.length,
  );
  if (idle.length === 0 || largest === undefined) return [];
  const [topic, queues] = largest;
  const about = { check: 'idle-members', subject: group } as const;
  const what = `${idle.length} of ${countOf(members.length, 'member')} ${idle.length === 1 ? 'has' : 'have'} no queue`;
  if (queues.length >= members.length) {
    const remedy = 'if that lasts, give all members the same subscriptions and allocation strategy';
    return [{ ...about, severity: 'info', cause: what, remedy, command: null }];
  }
  const perBroker = Math.ceil(members.length / Map.groupBy(queues, ({ brokerName }) => brokerName).size);
  return [
    {
      ...about,
      // Members that stand by do no harm while the others keep up.
      severity: queues.some(({ oldestAgeMs }) => oldestAgeMs >= UNATTENDED_MS) ? 'warning' : 'info',
      cause: `${what}, because ${topic} has only ${countOf(queues.length, 'queue')}`,
      remedy:
        'let them share the queues by leases, run fewer members, or add queues, which moves the keys of ordered messages',
      command: ledgermq('topics', 'update', operand(topic), '--queues', perBroker),
    },
  ];
}

export function checkDeadLetters({ group, letters, lastTimestamp }: GroupLetters, now: number): Finding[] {
  if (letters === 0 || lastTimestamp === null) return [];
  const ageMs = Math.max(0, now - lastTimestamp);
  return [
    {
      severity: ageMs < RECENT_LETTER_MS ? 'warning' : 'info',
      check: 'dead-letters',
      subject: group,
      cause: `it has ${countOf(letters, 'dead letter')}, the newest from ${roughly(ageMs)} ago`,
      remedy: 'correct what made them fail, then resend and delete them',
      command: ledgermq('dlq', 'list', operand(group)),
    },
  ];
}

/** What a master reports about messages that consumers miss or get twice. */
export function checkDelivery({
  brokerName: subject,
  clientWarnings,
  setAsideCount,
}: BrokerState): Finding[] {
  const findings = clientWarnings.map((cause): Finding => {
    const remedy =
      'give each member of a group its own instanceName and the same subscriptions; while they differ, queues may wait';
    return { severity: 'warning', check: 'subscriptions', subject, cause, remedy, command: null };
  });
  if (setAsideCount === 0) return findings;
  const cause = `its master cannot deliver, check or move ${countOf(setAsideCount, 'message')}`;
  const remedy = 'see the errors; if the disk of the master is the cause, move the master';
  const command = ledgermq('status', '--broker', subject);
  return [...findings, { severity: 'warning', check: 'set-aside', subject, cause, remedy, command }];
}
