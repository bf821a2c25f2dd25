import { Buffer } from 'node:buffer';
import type { ledgermq } from '#generated/command.js';
import { BrokerError } from '../errors.ts';
import { readUint64 } from './proto-fields.ts';

export const KEY_HASH_BYTES = 16;

/** The deduplication key of a record; see `DeduplicationKeys` in command.proto. */
export interface RecordKey {
  readonly hash: Buffer;
  /** By the `GroupClock`. */
  readonly now: number;
  readonly windowMs: number;
  readonly queueId: number;
}

/** The keys of an entry's records, by position. */
export function readKeys(proto: ledgermq.machine.DeduplicationKeys.$Properties): Map<number, RecordKey> {
  const now = readUint64(proto.now);
  const positions = proto.positions ?? [];
  const hashes = Buffer.from(proto.hashes ?? []);
  if (hashes.length !== positions.length * KEY_HASH_BYTES)
    throw new BrokerError('ENTRY_INVALID', 'the deduplication keys of an entry are incomplete');
  return new Map(
    positions.map((position, at) => {
      const hash = hashes.subarray(at * KEY_HASH_BYTES, (at + 1) * KEY_HASH_BYTES);
      return [
        position,
        { hash, now, windowMs: proto.windows?.[at] ?? 0, queueId: proto.queueIds?.[at] ?? 0 },
      ];
    }),
  );
}

export function keysToProto(
  keys: ReadonlyMap<number, RecordKey>,
): ledgermq.machine.DeduplicationKeys.$Properties {
  const all = [...keys.values()];
  return {
    now: all.reduce((latest, { now }) => Math.max(latest, now), 0),
    positions: [...keys.keys()],
    hashes: Buffer.concat(all.map(({ hash }) => hash)),
    windows: all.map(({ windowMs }) => windowMs),
    queueIds: all.map(({ queueId }) => queueId),
  };
}
