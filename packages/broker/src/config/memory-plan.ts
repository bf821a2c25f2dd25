import { TABLE_ROWS_MAX } from '@ledgermq/settings';
import { groupsOf, type BrokerConfig } from './config.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** The runtime, the program, and garbage that is not collected yet. */
const RUNTIME_BYTES = 256 * MIB;
/** A message in the deduplication window, with the index at its emptiest. */
const WINDOW_MESSAGE_BYTES = 84;
/** What a master keeps about each send of a stock client, for as many sends as the window has messages, up to a limit. */
const ATTEMPT_BYTES = 88;
const ATTEMPTS_MAX = 2 ** 18;
const WINDOW_MESSAGES_MIN = 2 ** 14;
/** The smallest caches and window of a group, and its key index. */
const GROUP_BYTES_MIN = 8 * MIB;

/** Budget for one topic and one consumer group, with its offsets, locks and leases. They take about half of it at their limits. */
const TABLE_ROW_BYTES = 16 * KIB;
/** Budget for one membership of a client in a group, with its long polls. */
const MEMBERSHIP_BYTES = 4 * KIB;

/** Room for the largest frames. */
export const CLIENT_BYTES_MIN: number = 40 * MIB;

/** How a node divides its memory budget. */
export interface MemoryPlan {
  /** Unread responses, incomplete frames and waiting requests of all clients. */
  readonly clientBytes: number;
  /** Sends that wait for their commit. Each is in memory twice: as a request and as an entry. */
  readonly backlogBytes: number;
  /** How far the heap of a busy node may grow beyond its live objects before they are collected. */
  readonly heapGrowthPercent: number;
  /** The size that this node gives the deduplication window of a group while it is master. */
  readonly windowMessages: number;
  /** The number of topics, and of consumer groups, for which a broker group has memory. */
  readonly tableRows: number;
  /** The limit of memberships in each replica. */
  readonly memberships: number;
  readonly group: GroupMemory;
}

/** The caches of each broker group. */
export interface GroupMemory {
  /** The newest part of the log. */
  readonly tailBytes: number;
  /** Older parts of the log that consumers read. */
  readonly coldBytes: number;
  /** Pages of the queue index. */
  readonly queueBytes: number;
  /** Cache and write buffers of the state database. */
  readonly databaseBytes: number;
  /** Delayed messages that are due soon. */
  readonly readAheadBytes: number;
  /** Positions of log entries. */
  readonly positionBytes: number;
  /** Entries that Raft keeps for followers that are nearly up to date. */
  readonly recentBytes: number;
  /** Entries on their way to one follower. */
  readonly replicationBytes: number;
}

/**
 * The budget of a node without the setting. Outside a container, half of the machine is left to the page cache and other programs.
 *
 * @param containerBytes 0, or more than the machine has, if there is no limit
 */
export function defaultMemoryBudget(machineBytes: number, containerBytes: number): number {
  return containerBytes > 0 && containerBytes < machineBytes ? containerBytes : Math.floor(machineBytes / 2);
}

/**
 * @param defaultBytes the budget if `memoryBudgetBytes` is 0
 * @param threads the plan gives one of them its part of the memory for clients and sends
 */
export function memoryPlanOf(
  config: BrokerConfig,
  defaultBytes: number = Number.POSITIVE_INFINITY,
  threads: number = 1,
): MemoryPlan {
  const budget = config.memoryBudgetBytes || defaultBytes;
  const ofGroup = (budget - RUNTIME_BYTES) / 4 / Math.max(1, groupsOf(config).length);
  const clientBytes = config.limits.memoryBytesMax || between(budget / 8, CLIENT_BYTES_MIN, 1024 * MIB);
  return {
    clientBytes: Math.floor(clientBytes / threads),
    backlogBytes: between(budget / 32 / threads, 8 * MIB, 128 * MIB),
    heapGrowthPercent: between((400 * budget) / (512 * MIB), 200, 400),
    windowMessages: windowWithin((ofGroup * 3) / 2, config.store.deduplicationWindowMax),
    tableRows: between((ofGroup * 4) / TABLE_ROW_BYTES, 0, TABLE_ROWS_MAX),
    memberships: config.limits.membershipsMax || between((ofGroup * 4) / MEMBERSHIP_BYTES, 50_000, 400_000),
    // Beyond these maximums a cache gains nothing.
    group: {
      tailBytes: between((ofGroup * 3) / 8, 512 * KIB, 32 * MIB),
      coldBytes: between(ofGroup / 4, 1 * MIB, 64 * MIB),
      queueBytes: between((ofGroup * 3) / 16, 768 * KIB, 64 * MIB),
      databaseBytes: between(ofGroup / 16, 512 * KIB, 16 * MIB),
      readAheadBytes: between(ofGroup / 16, 256 * KIB, 32 * MIB),
      positionBytes: between(ofGroup / 32, 128 * KIB, 8 * MIB),
      recentBytes: between(ofGroup / 32, 128 * KIB, 2 * MIB),
      replicationBytes: between(ofGroup / 2, 2 * MIB, 32 * MIB),
    },
  };
}

/** The number of replicas whose smallest caches and windows fit into the budget. */
export function replicasWithinMemory(
  config: BrokerConfig,
  defaultBytes: number = Number.POSITIVE_INFINITY,
): number {
  const ofGroups = (((config.memoryBudgetBytes || defaultBytes) - RUNTIME_BYTES) * 5) / 8;
  return Math.floor(ofGroups / GROUP_BYTES_MIN);
}

/** The settings with a budget whose plan gives one group this part of the memory of all groups. */
export function withGroupShare(config: BrokerConfig, share: number): BrokerConfig {
  if (config.memoryBudgetBytes === 0) return config;
  const bytes = (config.memoryBudgetBytes - RUNTIME_BYTES) * share * groupsOf(config).length;
  return { ...config, memoryBudgetBytes: RUNTIME_BYTES + Math.round(bytes) };
}

function windowWithin(bytes: number, messagesMax: number): number {
  const bytesOf = (messages: number): number =>
    messages * WINDOW_MESSAGE_BYTES + Math.min(messages, ATTEMPTS_MAX) * ATTEMPT_BYTES;
  // A power of two, so that nodes with similar budgets want the same size.
  let messages = WINDOW_MESSAGES_MIN;
  while (messages < messagesMax && bytesOf(2 * messages) <= bytes) messages *= 2;
  return Math.min(messages, messagesMax);
}

function between(value: number, min: number, max: number): number {
  return Math.floor(Math.max(min, Math.min(max, value)));
}
