import type { Change } from '../../data/api.ts';

export interface MergedChange extends Change {
  readonly brokerNames: readonly string[];
}

const TOGETHER_MS = 2000;

function essenceOf({ action, resource, user, address, outcome, reason, before, after }: Change): string {
  return JSON.stringify([action, resource, user, address, outcome, reason, before, after]);
}

/** Each broker group records a change of a topic or group by itself. Entries that differ only in that become one. */
export function merged(changes: readonly Change[]): MergedChange[] {
  const rows: MergedChange[] = [];
  for (const change of changes) {
    const { brokerName, time } = change;
    const last = rows.at(-1);
    const own = brokerName === null ? [] : [brokerName];
    const continues =
      last !== undefined &&
      brokerName !== null &&
      !last.brokerNames.includes(brokerName) &&
      last.time - time <= TOGETHER_MS &&
      essenceOf(last) === essenceOf(change);
    if (continues) rows.splice(-1, 1, { ...last, brokerNames: [...last.brokerNames, ...own].sort() });
    else rows.push({ ...change, brokerNames: own });
  }
  return rows;
}
