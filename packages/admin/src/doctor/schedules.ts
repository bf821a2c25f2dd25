import { ledgermq, operand, type ScheduleOnBroker } from '@ledgermq/client/internal';
import { listed, roughly } from '@ledgermq/platform';
import type { BrokerFacts, FeatureFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** Longer than a failover. */
const OVERDUE_MS = 60_000;

/** Schedules that send too little or too much. */
export function checkSchedules(
  { schedules, askedAt }: FeatureFacts,
  brokers: readonly BrokerFacts[],
): Finding[] {
  // The clock of this machine may be wrong.
  const times = new Map(
    brokers.map(({ state, reports }) => {
      const ahead = reports.map(({ clockAheadMs }) => clockAheadMs).sort((a, b) => a - b);
      return [state.brokerName, askedAt + (ahead[(ahead.length - 1) >> 1] ?? 0)];
    }),
  );
  return [...Map.groupBy(schedules, ({ topic, name }) => `${name} of ${topic}`)].flatMap(
    ([subject, copies]) =>
      [
        ...checkOwners(copies),
        ...copies.slice(0, 1).flatMap(checkTiming),
        ...copies.flatMap((one) => checkProgress(one, times.get(one.brokerName) ?? askedAt)),
      ].map((finding): Finding => ({ ...finding, check: 'schedules', subject })),
  );
}

type Found = Omit<Finding, 'check' | 'subject'>;

function checkOwners(copies: readonly ScheduleOnBroker[]): Found[] {
  const owners = copies.flatMap(({ brokerName, movingTo }) => (movingTo === null ? brokerName : []));
  if (owners.length < 2) return [];
  return [
    {
      severity: 'warning',
      cause: `${listed(owners.sort())} each have the schedule, and each sends its messages`,
      remedy: 'declare it again, which leaves one',
      command: null,
    },
  ];
}

function checkTiming({ topic, name, warning }: ScheduleOnBroker): Found[] {
  if (warning === undefined) return [];
  const command = ledgermq('schedules', 'show', operand(topic), operand(name));
  return [{ severity: 'info', cause: warning, remedy: 'check its next planned times', command }];
}

function checkProgress(
  { brokerName, topic, movingTo, problem, paused, nextAt }: ScheduleOnBroker,
  now: number,
): Found[] {
  if (movingTo !== null)
    return [
      {
        severity: 'warning',
        cause: `the schedule is moving from ${brokerName} to ${movingTo}, and cannot send or be changed meanwhile`,
        remedy:
          'if no `ledgermq brokers retire` is running, run the interrupted one again, or call it off with --cancel',
        command: ledgermq('brokers', 'list'),
      },
    ];
  if (problem !== null)
    return [
      {
        severity: 'critical',
        cause: `the schedule cannot send on ${brokerName}: ${problem}`,
        remedy: 'remove the cause, or pause the schedule',
        command: ledgermq('topics', 'show', operand(topic)),
      },
    ];
  if (paused || now - nextAt < OVERDUE_MS) return [];
  return [
    {
      severity: 'warning',
      cause: `the schedule on ${brokerName} has been overdue for more than ${roughly(OVERDUE_MS)}`,
      remedy: 'check that its master can store messages, and that the clocks of the nodes agree',
      command: ledgermq('status', '--broker', brokerName),
    },
  ];
}
