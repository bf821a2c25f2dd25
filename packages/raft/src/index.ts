export { promotedBetween } from './core/promotion.ts';
export type { RaftStatus, RaftView, Role } from './core/status.ts';
export { TERM_MAX } from './core/term-reach.ts';
export { RaftDriver } from './driver/driver.ts';
export { RaftError } from './errors.ts';
export type { Placement } from './leadership/placement.ts';
export { raftConfigDefaults, type RaftConfig } from './ports/config.ts';
export type { ProposeResult } from './ports/proposal.ts';
export { sameSnapshot, type SnapshotStorage } from './ports/snapshot-storage.ts';
export type { StateMachine } from './ports/state-machine.ts';
export {
  INITIAL_HARD_STATE,
  NO_VOTE_FLOOR,
  type VoteFloor,
  type HardState,
  type HardStateStorage,
  type LogStorage,
  type MemberState,
} from './ports/storage.ts';
export type { Transport } from './ports/transport.ts';
export { LogRepair, type LogHole } from './repair/log-repair.ts';
export { PeerFrameDecoder, encodePeerFrame, encodePeerNote, type RawPeerFrame } from './wire/codec.ts';
export {
  configurationOf,
  decodeConfiguration,
  encodeConfiguration,
  type ConfigurationState,
} from './wire/configuration-state.ts';
export {
  ENTRY_HEADER_BYTES,
  ENTRY_MAGIC,
  ENTRY_VERSION,
  EntryKind,
  allocateFrame,
  checkHeader,
  decodeEntry,
  entryBody,
  sealEntry,
  type Entry,
  type LogIndex,
} from './wire/entry.ts';
export type { LogPosition, SnapshotMeta } from './wire/log-position.ts';
export type { Message, MessageType } from './wire/message.ts';
