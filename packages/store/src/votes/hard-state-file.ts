import { basename, dirname, join } from 'node:path';
import { INITIAL_HARD_STATE, TERM_MAX } from '@ledgermq/raft';
import type { HardState, HardStateStorage } from '@ledgermq/raft';
import type { Disk } from '../disk/disk.ts';
import { isOwnedBy } from '../log/durable-mark.ts';
import { StoreError, unlessCode } from '../disk/errors.ts';
import { Quarantine, quarantineFolder } from '../disk/quarantine.ts';
import { noStoreMetrics, type StoreMetrics } from '../disk/store-metrics.ts';
import { newestSlotPayload, SLOT_PAYLOAD_BYTES_MAX, SlotFile } from '../disk/slot-file.ts';

/** "LMQV" */
const HARD_STATE_MAGIC = 0x4c4d5156;
const AT_MEMBER_STATE = 18;
const AT_VOTED_FOR = 19;
const OWNER_BYTES = 4;
const MEMBER_STATES = ['blank', 'repairing', 'full'] as const;
const NOBODY = 0xffff;

/** What the log next to a hard state shows about this member's past. */
export interface LogBeside {
  /** Term of its last entry. */
  readonly lastTerm: number;
}

/**
 * Term, vote and member state on disk, in two slots that are written alternately and synced before a save ends. If a
 * crash tears a save, the previous vote remains, and no response contradicts it. The same state is then written to the
 * other slot in the background, so that damage to one slot does not restore an older vote.
 *
 * Payload, big-endian: 0 u64 term, 8 u64 commit, 16 u16 bytes of the vote (0xffff: none), 18 u8 state, 19 the vote in
 * UTF-8, followed by u32 owner, see `MarkedRange`.
 */
export class HardStateFile implements HardStateStorage {
  /** Result of opening. A 'damaged' file was quarantined. */
  readonly found: 'sound' | 'missing' | 'damaged';
  readonly #path: string;
  readonly #slots: SlotFile;
  readonly #owner: number;
  #state: HardState;
  #failed = false;
  #mirroring: Promise<void> = Promise.resolve();

  private constructor(path: string, slots: SlotFile, found: HardStateFile['found'], owner: number) {
    this.#path = path;
    this.#slots = slots;
    const decoded = decodeState(slots.payload, path);
    this.#state = decoded.state;
    this.#owner = owner === 0 ? decoded.owner : owner;
    this.found = found;
  }

  /**
   * Opens or creates the file; its directory must exist. Without a file and without a log (`beside` is null) the member is
   * blank. If the file is missing but there is a log, or if the file is damaged, the member has forgotten its votes: a new
   * file with the state 'repairing' is created, and the damaged one is quarantined. A file of another owner counts as
   * damaged.
   */
  static open(
    disk: Disk,
    path: string,
    beside: LogBeside | null = null,
    owner: number = 0,
    metrics: StoreMetrics = noStoreMetrics,
  ): HardStateFile {
    const slots = openSlots(disk, path, owner);
    if (slots !== null && slots !== 'damaged') {
      const file = new HardStateFile(path, slots, 'sound', owner);
      file.#mirror();
      return file;
    }
    if (slots === 'damaged') {
      disk.mkdir(join(dirname(path), quarantineFolder));
      metrics.damageFound.add('hard-state');
      const aside = new Quarantine(disk, dirname(path), { kind: 'hard-state', metrics });
      aside.takeFile(basename(path), 'damaged');
    }
    const forgotten = slots === 'damaged' || beside !== null;
    const state: HardState = forgotten
      ? { term: beside?.lastTerm ?? 0, votedFor: null, commit: 0, memberState: 'repairing' }
      : INITIAL_HARD_STATE;
    const made = SlotFile.create(disk, path, HARD_STATE_MAGIC, encodeState(state, owner));
    return new HardStateFile(path, made, slots === 'damaged' ? 'damaged' : 'missing', owner);
  }

  load(): HardState {
    return this.#state;
  }

  save(state: HardState): void {
    this.#write(state);
    try {
      this.#slots.syncNow();
    } catch (error) {
      throw this.#fail(error);
    }
    this.#adopt(state);
  }

  async saveInBackground(state: HardState): Promise<void> {
    this.#write(state);
    // The system reports a failed write to only one of two concurrent syncs of a file.
    const synced = Promise.all([this.#slots.sync(), this.#mirroring]);
    try {
      await synced;
    } catch (error) {
      throw this.#fail(error);
    }
    if (this.#failed) throw this.#fail(undefined);
    this.#adopt(state);
  }

  /** Resolves when both slots contain the last vote. */
  async settled(): Promise<void> {
    for (let waited: Promise<void> | null = null; waited !== this.#mirroring;) {
      waited = this.#mirroring;
      await waited;
    }
  }

  close(): void {
    this.#slots.close();
  }

  #write(state: HardState): void {
    if (this.#failed) throw this.#fail(undefined);
    // A member may move from a term above the limit back to a usable one; see `usableTerm` in @ledgermq/raft.
    if (state.term < this.#state.term && this.#state.term < TERM_MAX) {
      throw new StoreError('STATE_INVALID', `term ${state.term} is older than ${this.#state.term}`);
    }
    const payload = encodeState(state, this.#owner);
    try {
      this.#slots.write(payload);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Makes a durable state the current one. */
  #adopt(state: HardState): void {
    const before = this.#state;
    this.#state = { ...state };
    const { term, votedFor, memberState } = state;
    if (term !== before.term || votedFor !== before.votedFor || memberState !== before.memberState)
      this.#mirror();
  }

  /** A failure is reported by the next save; until then the synced slot is intact. */
  #mirror(): void {
    try {
      this.#slots.write(encodeState(this.#state, this.#owner));
      this.#mirroring = this.#slots.sync().catch(() => {
        this.#failed = true;
      });
    } catch {
      this.#failed = true;
    }
  }

  #fail(cause: unknown): StoreError {
    this.#failed = true;
    return new StoreError('STORAGE_FAILED', `saving ${this.#path} failed`, { file: this.#path, cause });
  }
}

/** The state in the content of such a file; null if it is invalid. For verification. */
export function readHardState(content: Buffer): HardState | null {
  const payload = newestSlotPayload(HARD_STATE_MAGIC, content);
  return payload === null ? null : decodeState(payload, '').state;
}

/** The owner in such a file; 0 if it is invalid. */
export function readOwner(content: Buffer): number {
  const payload = newestSlotPayload(HARD_STATE_MAGIC, content);
  return payload === null ? 0 : decodeState(payload, '').owner;
}

/** Whether the content of a file is an undamaged hard state with another layout. */
export function hasUnknownHardState(content: Buffer): boolean {
  return unlessCode('STATE_INVALID', 'unknown', () => readHardState(content)) === 'unknown';
}

/** Null without a file. */
function openSlots(disk: Disk, path: string, owner: number): SlotFile | 'damaged' | null {
  return unlessCode('STATE_INVALID', 'damaged' as const, () => {
    const slots = SlotFile.open(disk, path, HARD_STATE_MAGIC);
    if (slots === null || isOwnedBy(decodeState(slots.payload, path).owner, owner)) return slots;
    slots.close();
    return 'damaged';
  });
}

function encodeState(state: HardState, owner: number): Buffer {
  const vote = Buffer.from(state.votedFor ?? '', 'utf8');
  if (AT_VOTED_FOR + vote.length + OWNER_BYTES > SLOT_PAYLOAD_BYTES_MAX) {
    throw new StoreError('LIMIT_EXCEEDED', `a member id of ${vote.length} bytes does not fit the hard state`);
  }
  const payload = Buffer.alloc(AT_VOTED_FOR + vote.length + OWNER_BYTES);
  payload.writeBigUInt64BE(BigInt(state.term), 0);
  payload.writeBigUInt64BE(BigInt(state.commit), 8);
  payload.writeUInt16BE(state.votedFor === null ? NOBODY : vote.length, 16);
  payload[AT_MEMBER_STATE] = MEMBER_STATES.indexOf(state.memberState);
  vote.copy(payload, AT_VOTED_FOR);
  payload.writeUInt32BE(owner, AT_VOTED_FOR + vote.length);
  return payload;
}

/** A file of the first version ends after the vote. */
function decodeState(payload: Buffer, file: string): { readonly state: HardState; readonly owner: number } {
  const voteBytes = payload.length < AT_VOTED_FOR ? -1 : payload.readUInt16BE(16);
  const end = AT_VOTED_FOR + (voteBytes === NOBODY ? 0 : voteBytes);
  const hasOwner = payload.length === end + OWNER_BYTES;
  const memberState = MEMBER_STATES[payload[AT_MEMBER_STATE] ?? MEMBER_STATES.length];
  if ((payload.length !== end && !hasOwner) || memberState === undefined) {
    throw new StoreError('STATE_INVALID', `the hard state in ${file} has an unknown format`, { file });
  }
  const state = Object.freeze({
    term: Number(payload.readBigUInt64BE(0)),
    commit: Number(payload.readBigUInt64BE(8)),
    votedFor: voteBytes === NOBODY ? null : payload.toString('utf8', AT_VOTED_FOR, end),
    memberState,
  });
  return { state, owner: hasOwner ? payload.readUInt32BE(end) : 0 };
}
