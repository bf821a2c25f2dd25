import { machineLimits } from '../machine-limits.ts';
import type { Commands, MachineRow, MachineRowFields } from '../table.ts';

/** The two limits that the log sets. */
export interface TableSizes {
  readonly topicsMax: number;
  readonly subscriptionGroupsMax: number;
}

/** The limits that follow from `TableSizes`; `machineLimits` describes them. */
export interface TableLimits extends TableSizes {
  readonly offsetRowsMax: number;
  readonly lockedQueuesMax: number;
  readonly leasedQueuesMax: number;
  readonly leaseOwnersMax: number;
}

/** What is counted per consumer group grows in proportion to the groups. */
export function tableLimitsOf({ topicsMax, subscriptionGroupsMax }: TableSizes): TableLimits {
  const scaled = (least: number): number =>
    Math.floor((least * subscriptionGroupsMax) / machineLimits.subscriptionGroupsMax);
  return {
    topicsMax,
    subscriptionGroupsMax,
    offsetRowsMax: scaled(machineLimits.offsetRowsMax),
    lockedQueuesMax: scaled(machineLimits.lockedQueuesMax),
    leasedQueuesMax: scaled(machineLimits.leasedQueuesMax),
    leaseOwnersMax: scaled(machineLimits.leaseOwnersMax),
  };
}

export const LEAST_TABLE_LIMITS: TableLimits = tableLimitsOf(machineLimits);

/**
 * The limits of topics, consumer groups and what belongs to them. They decide whether an entry takes effect, so they are replicated: all
 * replicas change them at the same entry, whatever their own memory is. See docs/decisions/0107-limits-in-the-log.md.
 */
export class LimitTable {
  current: TableLimits = LEAST_TABLE_LIMITS;

  readonly commands: Commands<'resizeTables'> = {
    resizeTables: {
      apply: (sizes) => {
        const least = LEAST_TABLE_LIMITS;
        if (sizes.topicsMax < least.topicsMax || sizes.subscriptionGroupsMax < least.subscriptionGroupsMax)
          return 'invalid';
        if (areEqualSizes(sizes, this.current)) return 'unchanged';
        this.current = tableLimitsOf(sizes);
        return 'changed';
      },
    },
  };

  machineRow(): MachineRowFields {
    const { topicsMax, subscriptionGroupsMax } = this.current;
    return areEqualSizes(this.current, LEAST_TABLE_LIMITS)
      ? {}
      : { tableSizes: { topicsMax, subscriptionGroupsMax } };
  }

  restored({ tableSizes }: MachineRow): void {
    this.current = tableLimitsOf(tableSizes ?? LEAST_TABLE_LIMITS);
  }
}

export function areEqualSizes(one: TableSizes, other: TableSizes): boolean {
  return one.topicsMax === other.topicsMax && one.subscriptionGroupsMax === other.subscriptionGroupsMax;
}
