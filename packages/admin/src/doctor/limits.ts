import { ledgermq, operand } from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { encodeLimits, MOVING_TO } from '@ledgermq/protocol';
import { hasLeftShare, hasShare, holdersOf, partsOf } from '../survey/limit-parts.ts';
import type { FeatureFacts } from './facts.ts';
import type { Finding } from './finding.ts';

/** Limits of consumer groups whose parts do not fit the broker groups of their topics. */
export function checkLimits({ limits, topics }: FeatureFacts, retiring: readonly string[]): Finding[] {
  const places = new Map(topics.map((one) => [one.topic, one.places]));
  return limits.flatMap((limited): Finding[] => {
    const { group, topic } = limited;
    // While a topic moves, its brokers divide the limits themselves.
    if (places.get(topic)?.some(({ config }) => config.attributes[MOVING_TO])) return [];
    const holders = holdersOf(places.get(topic) ?? [], retiring);
    const drained = partsOf(limited, holders).find(
      ({ brokerName, old }) => retiring.includes(brokerName) && hasLeftShare(old),
    )?.brokerName;
    const parts = partsOf(limited, holders, null, drained);
    const about = {
      check: 'limits',
      subject: group,
      command: ledgermq('groups', 'show', operand(group)),
    } as const;
    const starved = parts.flatMap(({ brokerName, old }) =>
      old === null || hasShare(old) || brokerName === drained ? [] : brokerName,
    );
    const isHandedOver = holders.some((name) => retiring.includes(name));
    if (starved.length > 0)
      return [
        {
          ...about,
          severity: isHandedOver ? 'warning' : 'critical',
          cause: `${listed(starved)} has no share of its limits in ${topic}, and delivers nothing`,
          remedy: `${isHandedOver ? 'finish the retirement, or ' : ''}set the limits again, to at least ${holders.length}`,
        },
      ];
    // Any order of the parts is right.
    const found = parts.map(({ old }) => (old === null ? 'no limits' : encodeLimits(old)));
    if (parts.every(({ next }) => found.includes(encodeLimits(next)))) {
      if (drained === undefined) return [];
      const cause = `${drained} is retiring, has left its share of the limits in ${topic} to the others, and delivers nothing`;
      const remedy =
        'if no `ledgermq brokers retire` is running, run the interrupted one again, or call it off with --cancel';
      return [{ ...about, severity: 'info', cause, remedy }];
    }
    const list = listed(parts.map(({ brokerName }, at) => `${brokerName} has ${found[at]}`));
    return [
      {
        ...about,
        severity: 'warning',
        cause: `its limits in ${topic} do not add up to one limit: ${list}`,
        remedy: 'set the limits again, which divides them among the present broker groups',
      },
    ];
  });
}
