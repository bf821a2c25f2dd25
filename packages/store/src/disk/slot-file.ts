import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { ownCopy } from '@ledgermq/platform';
import type { Disk, DiskFile } from './disk.ts';
import { StoreError } from './errors.ts';
import { type HeaderFormat, hasHeader } from './header-format.ts';
import { closeOnError, readAt, withFile } from './file-use.ts';

const SLOT_BYTES = 512;
/** The slots are in different 4096-byte sectors, so that a torn write of one cannot affect the other. */
export const SLOT_DISTANCE_BYTES = 4096;
const SLOT_VERSION = 1;
const AT_PAYLOAD = 20;
const AT_CRC = SLOT_BYTES - 4;

export const slotFormat: HeaderFormat = {
  name: 'slot file',
  byteOrder: 'big-endian',
  magic: null,
  version: SLOT_VERSION,
  checksumAt: () => AT_CRC,
};

/** Maximum payload of a slot. */
export const SLOT_PAYLOAD_BYTES_MAX: number = AT_CRC - AT_PAYLOAD;

interface Slot {
  readonly sequence: number;
  readonly payload: Buffer;
}

/**
 * A small value in a file with two checksummed slots that are written alternately. If a crash tears a write, the other slot
 * still has the previous value. The file is created atomically, so a file without a valid slot is damaged, not the result
 * of a crash.
 *
 * Slot, big-endian: 0 u32 magic, 4 u16 version, 6 u16 payload bytes, 8 u64 sequence, 16 u32 reserved, 20 payload, 508 u32
 * CRC-32 of bytes 0..507.
 */
export class SlotFile {
  readonly #file: DiskFile;
  readonly #magic: number;
  #newest: Slot;
  #synced = true;

  private constructor(file: DiskFile, magic: number, newest: Slot) {
    this.#file = file;
    this.#magic = magic;
    this.#newest = newest;
  }

  /** Creates the file with its first value; durable when it returns. */
  static create(disk: Disk, path: string, magic: number, payload: Buffer): SlotFile {
    withFile(disk.open(`${path}.new`, 'read-write-create'), (draft) => {
      draft.truncateNow(0);
      const bytes = Buffer.alloc(SLOT_DISTANCE_BYTES + SLOT_BYTES);
      encodeSlot(magic, { sequence: 0, payload }).copy(bytes, 0);
      draft.write(bytes, 0);
      draft.syncNow();
    });
    disk.rename(`${path}.new`, path);
    disk.syncDirectoryNow(dirname(path));
    return new SlotFile(disk.open(path, 'read-write'), magic, { sequence: 0, payload });
  }

  /** Null if there is no file; throws STATE_INVALID if it has no valid slot. */
  static open(disk: Disk, path: string, magic: number): SlotFile | null {
    if (!disk.exists(path)) return null;
    return closeOnError(disk.open(path, 'read-write'), (file) => {
      const newest = newestSlot(magic, readAt(file, 0, SLOT_DISTANCE_BYTES + SLOT_BYTES));
      if (newest === null) {
        throw new StoreError('STATE_INVALID', `both slots of ${path} are damaged`, {
          file: path,
          offset: 0,
        });
      }
      // The value may be only in the page cache, left there by a process whose sync failed or never happened. After a
      // failed sync these pages count as clean, so they are written again.
      file.write(encodeSlot(magic, newest), (newest.sequence % 2) * SLOT_DISTANCE_BYTES);
      file.syncNow();
      return new SlotFile(file, magic, newest);
    });
  }

  /** The newest value; must not be modified. */
  get payload(): Buffer {
    return this.#newest.payload;
  }

  /** Writes to the page cache. Until the next sync, further writes replace this one and do not touch the synced slot. */
  write(payload: Buffer): void {
    const sequence = this.#newest.sequence + (this.#synced ? 1 : 2);
    const slot = { sequence, payload: ownCopy(payload) };
    this.#synced = false;
    this.#file.write(encodeSlot(this.#magic, slot), (sequence % 2) * SLOT_DISTANCE_BYTES);
    this.#newest = slot;
  }

  async sync(): Promise<void> {
    const sequence = this.#newest.sequence;
    await this.#file.sync();
    if (sequence === this.#newest.sequence) this.#synced = true;
  }

  syncNow(): void {
    this.#file.syncNow();
    this.#synced = true;
  }

  close(): void {
    this.#file.close();
  }
}

/** The value in the content of such a file; null if neither slot is valid. */
export function newestSlotPayload(magic: number, content: Buffer): Buffer | null {
  return newestSlot(magic, content)?.payload ?? null;
}

function newestSlot(magic: number, content: Buffer): Slot | null {
  let newest: Slot | null = null;
  for (const at of [0, SLOT_DISTANCE_BYTES]) {
    if (content.length < at + SLOT_BYTES) break;
    const slot = decodeSlot(magic, content.subarray(at, at + SLOT_BYTES));
    if (slot === null || slot.sequence % 2 !== at / SLOT_DISTANCE_BYTES) continue;
    if (newest === null || slot.sequence > newest.sequence) newest = slot;
  }
  return newest;
}

function encodeSlot(magic: number, slot: Slot): Buffer {
  if (slot.payload.length > SLOT_PAYLOAD_BYTES_MAX) {
    throw new StoreError('LIMIT_EXCEEDED', `a slot can store at most ${SLOT_PAYLOAD_BYTES_MAX} bytes`);
  }
  const bytes = Buffer.alloc(SLOT_BYTES);
  bytes.writeUInt32BE(magic, 0);
  bytes.writeUInt16BE(SLOT_VERSION, 4);
  bytes.writeUInt16BE(slot.payload.length, 6);
  bytes.writeBigUInt64BE(BigInt(slot.sequence), 8);
  slot.payload.copy(bytes, AT_PAYLOAD);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, AT_CRC)), AT_CRC);
  return bytes;
}

function decodeSlot(magic: number, bytes: Buffer): Slot | null {
  if (bytes.readUInt32BE(0) !== magic || !hasHeader(slotFormat, bytes)) return null;
  const payloadBytes = bytes.readUInt16BE(6);
  if (payloadBytes > SLOT_PAYLOAD_BYTES_MAX) return null;
  const sequence = Number(bytes.readBigUInt64BE(8));
  return { sequence, payload: bytes.subarray(AT_PAYLOAD, AT_PAYLOAD + payloadBytes) };
}
