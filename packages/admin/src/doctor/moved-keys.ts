import { ledgermq, operand } from '@ledgermq/client/internal';
import { countOf, listed, roughly } from '@ledgermq/platform';
import type { KeyWait } from '@ledgermq/protocol';
import type { BrokerFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** A switch takes a few round trips. */
const SWITCH_MS = 3_000;
/** As for other keys that wait: longer than consumers take to restart, and than a filter without a member holds its keys. */
const HOLD_MS = 300_000;
const MOVE_MS = 600_000;

/** Sends and consumers that wait because sharding keys have moved to other queues. */
export function checkMovedKeys({ state, reports }: BrokerFacts): Finding[] {
  return reports
    .flatMap(({ keyWaits }) => keyWaits)
    .filter(({ group, waitedMs }) => group !== null || waitedMs >= SWITCH_MS)
    .map((wait) => findingOf(state.brokerName, wait));
}

function findingOf(brokerName: string, { topic, group, waitedMs, behind, silent, keys }: KeyWait): Finding {
  const about = { check: 'moved-keys', subject: group ?? topic } as const;
  const what =
    group === null
      ? 'sends with a key'
      : `newer messages of ${keys === null ? '' : `${countOf(keys, 'key')} of `}${topic}`;
  const waits = `after a change of the queues, ${what} have waited on ${brokerName} for ${roughly(waitedMs)}`;
  if (group === null || silent.length > 0) {
    const others = silent.length > 0 ? listed(silent) : 'the other broker groups';
    return {
      ...about,
      severity: 'critical',
      cause: `${waits}, because it needs a response from ${others}`,
      remedy: `make sure that ${others} can store changes, and that the nodes of ${brokerName} reach the client ports`,
      command: ledgermq('status'),
    };
  }
  return {
    ...about,
    severity: waitedMs < HOLD_MS ? 'info' : 'warning',
    cause: `${waits}, until the group has consumed the older ones${behind.length > 0 ? ` on ${listed(behind)}` : ''}`,
    remedy:
      'if the group does not advance, find the older message that it does not finish; a reset of the group skips it',
    command: ledgermq('groups', 'show', operand(group)),
  };
}

/** Topics whose move into one broker group has not ended. */
export function checkLeavingTopics({ state, reports }: BrokerFacts): Finding[] {
  return reports
    .flatMap(({ leavingTopics }) => leavingTopics)
    .map(({ topic, to, waitsFor, waitedMs }) => ({
      check: 'topic-placement',
      subject: topic,
      severity: waitedMs < MOVE_MS ? 'info' : 'warning',
      cause: `it is moving into ${to}, and its queues on ${state.brokerName} ${waitedMs === 0 ? 'wait' : `have waited ${roughly(waitedMs)}`} for ${waitsFor}`,
      remedy: 'they are deleted by themselves when retention has emptied them',
      command: ledgermq('topics', 'show', operand(topic)),
    }));
}
