import { countOf, durationText } from '@ledgermq/platform';
import { shareOf, type LimitsInForce, type QueueReading } from '@ledgermq/protocol';
import { ledgermq, operand } from '../command-line.ts';
import type { Copy, Verdict } from './facts.ts';

type Restraint = Pick<Verdict, 'answer' | 'remedy' | 'command'>;

/** The pause that a handler has asked for. Null if there is none. */
export function throttleOf({ broker }: Copy): Restraint | null {
  const leftMs = broker.group?.throttledMs;
  if (leftMs === undefined) return null;
  return {
    answer: `A handler has throttled the group, which pauses in this topic for another ${durationText(leftMs)}.`,
    remedy: 'Wait. If the pauses do not end, find out why the service that the handlers call refuses them.',
  };
}

/** The pause, limits and priorities that delay a copy although its group is consuming. Null if there are none. */
export function restraintOf(group: string, copy: Copy, { leased, higher }: QueueReading): Restraint | null {
  const throttle = leased ? throttleOf(copy) : null;
  if (throttle !== null) return throttle;
  const { broker } = copy;
  const limits = broker.group?.limits;
  const limit = limits === undefined ? null : limitOf(group, broker.brokerName, limits, leased);
  if (higher === undefined) return limit;
  const share = higher.factor === 100 ? '' : `, in ${higher.factor} % of the receives`;
  const first = `${countOf(higher.count, 'message')} of higher priority ${higher.count === 1 ? 'goes' : 'go'} first${share}.`;
  return { ...limit, answer: limit === null ? first : `${limit.answer} ${first}` };
}

function limitOf(
  group: string,
  brokerName: string,
  limits: LimitsInForce,
  leased: boolean,
): Restraint | null {
  const { concurrency, rate, held, parts } = limits;
  if (!leased)
    return {
      answer: 'The group has limits in this topic, so its pulls are refused.',
      remedy: 'Use consumers that take leases, or remove the limits.',
    };
  const raise = { remedy: 'Wait, or raise the limit.', command: ledgermq('groups', 'show', operand(group)) };
  const here = (total: number): string =>
    parts === 1 ? '' : `, of which ${brokerName} has ${shareOf(total, limits)}`;
  if (concurrency !== undefined && held >= shareOf(concurrency, limits))
    return {
      ...raise,
      answer: `The group is at its concurrency limit of ${concurrency}${here(concurrency)}, with ${countOf(held, 'message')} on lease.`,
    };
  if (rate === undefined) return null;
  return {
    ...raise,
    answer: `The group has a rate limit of ${rate.count} in ${durationText(rate.period)}${here(rate.count)}.`,
  };
}
