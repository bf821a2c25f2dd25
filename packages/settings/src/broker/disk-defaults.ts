import { isObject } from '@ledgermq/platform';
import type { BrokerSettings } from './broker-settings.ts';
import { diskLimitsOf, hasLoweredRatio, LOCAL_FREE_BYTES } from './disk-limits.ts';

/** What tells how many replicas share a disk. */
interface DiskSharing extends Pick<BrokerSettings, 'nodeId' | 'store'> {
  readonly groups: readonly { readonly members: readonly { readonly id: string }[] }[];
}

/** Sends stop with a tenth of the disk free, as they do by the default of `diskSpaceWarningLevelRatio`. */
const RESERVE_SHARE = 1 / 10;
/**
 * The logs of a node can be deleted in at least this many steps. A step is then less than the 5 % of the disk between the start of
 * forced deletion and the end of sends.
 */
const STEPS_MIN = 32;
/** Messages that retention must keep can take three times their size before moving them frees any log. */
export const HELD_SHARE: number = 1 / 4;
const MIB = 1024 * 1024;
const INTERVAL_BYTES_MIN = MIB;
/** The default of `cleanBelowBytes` on a large shared disk. */
const SHARED_CLEAN_BELOW_BYTES = 1024 * MIB;
/** The default reserve as a share of `cleanBelowBytes`. The default ratios leave 10 % and 15 % free. */
const RESERVE_OF_CLEAN_BELOW = 2 / 3;
/** A small `cleanBelowBytes` lowers the default reserve only to this, because elections and checkpoints need it. */
const RESERVE_BYTES_MIN = 64 * MIB;
/** Refused sends resume when this multiple of the reserve is free. */
export const RESUME_SHARE = 1.1;
/** With one message in the deduplication window for so many bytes of the interval, a snapshot is smaller than the log that it frees. */
const INTERVAL_BYTES_PER_MESSAGE = 64;
const WINDOW_MESSAGES_MIN = 16_384;
/** A message of the window takes 52 bytes twice in its file, and 48 in each of two snapshots. */
const WINDOW_MESSAGE_BYTES = 200;
/** The rest of the window's file, and the state database. */
const DERIVED_BYTES = 20 * MIB;
/** The file that is being filled, and the one before it. */
const KEY_INDEX_BYTES = 44 * MIB;

/**
 * Lowers the defaults of the reserve, the held bytes, the segments, the snapshot interval and the deduplication window to fit a small disk. The log is deleted by whole
 * segments and only up to a snapshot, so both must exist before the disk is full.
 *
 * @param given the configuration before defaults were filled in. Its values are not changed.
 * @param freeBytes on a shared disk the log must fit into this, and not into the whole disk
 */
export function fittedToDisk(
  settings: BrokerSettings,
  given: unknown,
  diskBytes: number,
  freeBytes: number = diskBytes,
): BrokerSettings {
  const { segmentBytes, snapshots, diskSpace, deduplicationWindowMax } = settings.store;
  const atMost = (limit: number, value: number, ...path: string[]): number =>
    isGiven(given, ['store', ...path]) ? value : Math.min(value, limit);
  const room = diskSpace.sharedDisk ? Math.min(diskBytes, Math.max(freeBytes, LOCAL_FREE_BYTES)) : diskBytes;
  // A power of two, so that members with different disks still share snapshot positions.
  const step = 2 ** Math.floor(Math.log2(room / STEPS_MIN / replicasOf(settings)));
  const interval = Math.max(step, INTERVAL_BYTES_MIN);
  const cleanBelowBytes = isGiven(given, ['store', 'diskSpace', 'cleanBelowBytes'])
    ? diskSpace.cleanBelowBytes
    : defaultCleanBelowBytes(settings, diskBytes);
  const belowCleaning = Math.max(cleanBelowBytes * RESERVE_OF_CLEAN_BELOW || Infinity, RESERVE_BYTES_MIN);
  const reserve = Math.floor(Math.min(diskBytes * RESERVE_SHARE, belowCleaning));
  const held = Math.max(MIB, heldBytesOfDisk(settings, diskBytes));
  const window = Math.max(interval / INTERVAL_BYTES_PER_MESSAGE, WINDOW_MESSAGES_MIN);
  const store = Object.freeze({
    ...settings.store,
    deduplicationWindowMax: atMost(window, deduplicationWindowMax, 'deduplicationWindowMax'),
    segmentBytes: atMost(interval / 2, segmentBytes, 'segmentBytes'),
    snapshots: Object.freeze({
      ...snapshots,
      intervalBytes: atMost(interval, snapshots.intervalBytes, 'snapshots', 'intervalBytes'),
    }),
    diskSpace: Object.freeze({
      ...diskSpace,
      cleanBelowBytes,
      diskReserveBytes: atMost(reserve, diskSpace.diskReserveBytes, 'diskSpace', 'diskReserveBytes'),
      heldBytesMax: atMost(held, diskSpace.heldBytesMax, 'diskSpace', 'heldBytesMax'),
    }),
  });
  return Object.freeze({ ...settings, store });
}

/**
 * A shared disk is judged in bytes, unless a ratio was lowered on purpose. The limit never exceeds what the ratios leave free, so a small
 * disk that is mostly empty is not too full.
 */
function defaultCleanBelowBytes({ store }: BrokerSettings, diskBytes: number): number {
  if (!store.diskSpace.sharedDisk || hasLoweredRatio(store)) return 0;
  const bytes = Math.max(SHARED_CLEAN_BELOW_BYTES, 2 * store.diskSpace.diskReserveBytes);
  return Math.min(bytes, diskLimitsOf(store, diskBytes).cleanBelow);
}

/** How much of the disk the messages that retention must keep may take in one broker group, if all groups take as much. */
export function heldBytesOfDisk(settings: DiskSharing, diskBytes: number): number {
  return Math.floor((diskBytes * HELD_SHARE) / replicasOf(settings));
}

/** The settings because of which sends can stop on this disk before retention may delete anything. */
export function tooLargeForDisk(settings: BrokerSettings, diskBytes: number): string[] {
  const { segmentBytes, snapshots, diskSpace, retention } = settings.store;
  const { cleanBelowBytes, diskReserveBytes } = diskSpace;
  const keptFree = cleanBelowBytes || (diskBytes * (100 - retention.diskSpaceCleanForciblyRatio)) / 100;
  const usable = diskBytes - keptFree;
  if (usable <= 0) return ['store.diskSpace.cleanBelowBytes'];
  const reserve = diskReserveBytes * (cleanBelowBytes > 0 ? RESUME_SHARE : 1);
  const replicas = replicasOf(settings);
  return [
    ...(reserve > keptFree ? ['store.diskSpace.diskReserveBytes'] : []),
    ...(segmentBytes * replicas > usable / 2 ? ['store.segmentBytes'] : []),
    ...(snapshots.intervalBytes * replicas > usable / 2 ? ['store.snapshots.intervalBytes'] : []),
  ];
}

/**
 * Why this disk can stay full although retention has deleted all it can, and the remedy; null if it is large enough.
 *
 * @param settings before `fittedToDisk`
 */
export function diskShortage(settings: BrokerSettings, given: unknown, diskBytes: number): string | null {
  const neededOn = (bytes: number): number => neededBytes(fittedToDisk(settings, given, bytes));
  // A larger disk has larger defaults, and so needs more.
  let enough = diskBytes;
  while (neededOn(enough) > enough) enough = Math.ceil(neededOn(enough) / MIB) * MIB;
  if (enough === diskBytes) return null;
  const replicas = replicasOf(settings);
  return (
    `the disk of ${settings.dataDir} has ${Math.floor(diskBytes / MIB)} MiB and can stay full: ` +
    `${replicas === 1 ? 'one replica needs' : `${replicas} replicas need`} ${enough / MIB} MiB with these settings. ` +
    `Use a larger disk${replicas === 1 ? '' : ' or fewer groups'}`
  );
}

function neededBytes(settings: BrokerSettings): number {
  const { segmentBytes, snapshots, deduplicationWindowMax, keyIndex, retention, diskSpace } = settings.store;
  const ofReplica =
    segmentBytes +
    snapshots.intervalBytes +
    deduplicationWindowMax * WINDOW_MESSAGE_BYTES +
    DERIVED_BYTES +
    (keyIndex.enabled ? KEY_INDEX_BYTES : 0);
  const bytes = replicasOf(settings) * ofReplica;
  if (diskSpace.cleanBelowBytes > 0) return bytes + diskSpace.cleanBelowBytes;
  return (bytes * 100) / retention.diskSpaceCleanForciblyRatio;
}

/** Of all nodes on the disk. */
function replicasOf({ nodeId, groups, store }: DiskSharing): number {
  const own = groups.filter(({ members }) => members.some(({ id }) => id === nodeId)).length;
  return Math.max(1, own) * store.diskSpace.nodesOnDisk;
}

function isGiven(value: unknown, [name, ...rest]: readonly string[]): boolean {
  if (name === undefined) return value !== undefined;
  return isObject(value) && isGiven(value[name], rest);
}
