import type { ScheduleOptions } from '@ledgermq/client';

/** Takes deduplication keys. The next three topics are in its broker group. */
export const ORDERS = 'orders';
export const INVOICES = 'invoices';
/** Has priorities, and limits for `COURIERS`. */
export const PARCELS = 'parcels';
export const RECEIPTS = 'receipts';
/** Is in all broker groups, and gets only the messages of schedules. */
export const TICKS = 'ticks';
/** Is in all broker groups, and gets the outputs of `ITEMISERS`, which therefore go ahead if there are several. */
export const ITEMS = 'items';
export const ITEMISERS = 'itemisers';
export const JOB_TOPICS: readonly string[] = [ORDERS, INVOICES, PARCELS, RECEIPTS, TICKS, ITEMS];

export const WINDOW_MS = 12_000;
export const LEVELS = 3;
export const LEASE_MS = 5_000;
export const RETRIES = 5;
export const LIMITS = { concurrency: 3, rate: { count: 5, period: 1_000 } } as const;

/** A consumer group whose handlers emit one message to each of some topics. */
export interface Stage {
  readonly group: string;
  readonly input: string;
  readonly outputs: readonly string[];
  readonly order: 'key' | 'none';
  readonly workers: number;
}

export const COURIERS: Stage = { group: 'couriers', input: PARCELS, outputs: [], order: 'none', workers: 3 };
export const BILLING: Stage = {
  group: 'billing',
  input: ORDERS,
  outputs: [INVOICES],
  order: 'key',
  workers: 2,
};
export const STAGES: readonly Stage[] = [
  BILLING,
  { group: 'shipping', input: INVOICES, outputs: [PARCELS, RECEIPTS], order: 'key', workers: 1 },
  COURIERS,
];

export function lettersOf({ group }: Stage): string {
  return `%DLQ%${group}`;
}

/** A schedule whose planned times are the multiples of `everyMs`. */
export interface Timetable {
  readonly topic: string;
  readonly name: string;
  readonly everyMs: number;
  readonly priority?: number;
  readonly options: Omit<ScheduleOptions, 'message'> & { readonly catchUp: number };
}

export const TIMETABLES: readonly Timetable[] = [
  { topic: TICKS, name: 'patient', everyMs: 1_000, options: { every: 1_000, catchUp: 60_000 } },
  {
    topic: TICKS,
    name: 'hasty',
    everyMs: 2_000,
    options: { cron: '*/2 * * * * *', timeZone: 'Asia/Kathmandu', catchUp: 3_000 },
  },
  {
    topic: PARCELS,
    name: 'express',
    everyMs: 3_000,
    priority: LEVELS - 1,
    options: { every: 3_000, catchUp: 3_000, afterOutage: 'none' },
  },
];
