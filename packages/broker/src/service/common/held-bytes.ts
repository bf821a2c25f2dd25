// Limits for the messages that retention must keep. See docs/decisions/0066-held-bytes.md.
import { retryTopicOf, type HeldKind } from '@ledgermq/protocol';
import { HELD_SHARE, heldBytesOfDisk } from '@ledgermq/settings';
import type { BrokerConfig } from '../../config/config.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { ServiceContext } from './service-context.ts';

/** Each kind has its own part of `heldBytesMax`, so that delayed messages never stop a consumer or a transaction. */
const SHARES: Readonly<Record<HeldKind, number>> = { delayed: 0.45, retry: 0.15, leased: 0.3, half: 0.1 };

/** Some file systems report a size that varies. */
const SIZE_TOLERANCE = 0.9;

/** The bytes that all holders of one kind may have together. */
export function poolBytes({ store }: BrokerConfig, kind: HeldKind): number {
  const bytes = store.diskSpace.heldBytesMax * SHARES[kind];
  return kind === 'half' ? Math.min(bytes, machineLimits.openTransactionBytesMax) : bytes;
}

/**
 * A holder gets no further message once it has this many bytes: half of what the others leave free. It is never less than a
 * thousandth of the pool, so those that hold little go on whatever the others do.
 */
export function holderBytesMax(pool: number, othersBytes: number): number {
  return Math.ceil(Math.max((pool - othersBytes) / 2, pool / 1_000));
}

/**
 * The bytes that any holder may add whatever its share, because the disk is not at risk: it is nearly empty, or all holders together have
 * less than half of the limit. None if an operator has set a lower limit than the disk needs.
 */
export function spareBytes({ config, replica }: ServiceContext, allHeldBytes: number): number {
  const { heldBytesMax } = config.store.diskSpace;
  const { diskTotalBytes, diskFreeBytes } = replica.monitor.storage();
  if (heldBytesMax < heldBytesOfDisk(config, diskTotalBytes) * SIZE_TOLERANCE) return 0;
  return Math.floor(
    Math.max(
      0,
      diskTotalBytes * HELD_SHARE - (diskTotalBytes - diskFreeBytes),
      heldBytesMax / 2 - allHeldBytes,
    ),
  );
}

/** The bytes of new messages that a consumer group may still lease in a topic. Unless it is 0, the last message may exceed it. */
export function leaseByteRoom(context: ServiceContext, group: string, topic: string): number {
  const { config, replica } = context;
  const { leases } = replica.tables;
  const pool = poolBytes(config, 'leased');
  const roomWith = (own: number): number => Math.max(0, holderBytesMax(pool, leases.bytes - own) - own);
  // Far from the limit it is not worth a visit to each queue.
  if (leases.bytes < pool / 8) return roomWith(leases.bytesOf(group));
  const topics = [topic, retryTopicOf(group)];
  let own = 0;
  for (const queue of leases.queuesOf(group)) if (topics.includes(queue.topic)) own += queue.bytes;
  // Leases add nothing to the disk, so it does not show how much of its room they have taken.
  return Math.max(roomWith(own), spareBytes(context, Infinity) - leases.bytes);
}
