export { RaftNode } from './core/node.ts';
export type { RaftNodeOptions } from './core/node.ts';
export type {
  MembershipTarget,
  ProposeResult,
  ReadIndexResult,
  ReadRefusal,
  RefusalReason,
  TransferRefusal,
  TransferResult,
} from './ports/proposal.ts';
export {
  CONFIGURATION_MEMBERS_MAX,
  MEMBER_ID_BYTES_MAX,
  checkConfiguration,
  configurationOf,
  decodeConfiguration,
  encodeConfiguration,
  isJoint,
  sameConfiguration,
} from './wire/configuration-state.ts';
export type { ConfigurationState } from './wire/configuration-state.ts';
export type {
  ProgressStatus,
  RaftStatus,
  RaftView,
  Role,
  RoleChange,
  SnapshotTransfer,
} from './core/status.ts';
export type { Placement } from './leadership/placement.ts';
export type { ProgressState } from './core/progress.ts';
export type {
  AppendAccepted,
  AppendRejected,
  AppendRequest,
  HeartbeatRequest,
  HeartbeatResponse,
  Message,
  MessageType,
  PreVoteRequest,
  PreVoteResponse,
  RepairAnswer,
  RepairRequest,
  SnapshotAnswer,
  SnapshotChunk,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from './wire/message.ts';
export type { ConfirmedRead, EntryFetch, Ready } from './core/ready.ts';
export { raftConfigDefaults } from './ports/config.ts';
export type { RaftConfig } from './ports/config.ts';
export { RaftError } from './errors.ts';
export type { RaftErrorCode } from './errors.ts';

export {
  ENTRY_FRAME_BYTES_MAX,
  ENTRY_HEADER_BYTES,
  ENTRY_MAGIC,
  ENTRY_VERSION,
  EntryKind,
  allocateFrame,
  checkHeader,
  continues,
  decodeEntries,
  decodeEntry,
  entryBody,
  sealEntry,
} from './wire/entry.ts';
export type { Entry, EntryLimits, EntrySeal, LogIndex } from './wire/entry.ts';
export { INITIAL_HARD_STATE, NO_VOTE_FLOOR, reachesFloor } from './ports/storage.ts';
export type { VoteFloor } from './ports/storage.ts';
export type { HardState, HardStateStorage, LogStorage, MemberState } from './ports/storage.ts';
export type { LogPosition, SnapshotMeta } from './wire/log-position.ts';
export { TERM_MAX } from './core/term-reach.ts';
export { promotedBetween } from './core/promotion.ts';
export type { PromotionRefusal, RecoveryRefusal } from './core/promotion.ts';
export type { Transport } from './ports/transport.ts';
export { sameSnapshot } from './ports/snapshot-storage.ts';
export type { SnapshotStorage } from './ports/snapshot-storage.ts';
export { PeerFrameDecoder, encodePeerFrame, encodePeerNote, peerCodecLimits } from './wire/codec.ts';
export type { PeerCodecLimits, PeerFrame, RawPeerFrame } from './wire/codec.ts';
export { RaftDriver } from './driver/driver.ts';
export type { DriverMetrics, RaftDriverOptions } from './driver/driver-options.ts';
export type { ReadDone, ReadLoss, ReadResult } from './driver/read-waiters.ts';
export { LogRepair } from './repair/log-repair.ts';
export type { Absence, LogHole, LogRepairOptions, LogRepairResult } from './repair/log-repair.ts';
export type { StateMachine } from './ports/state-machine.ts';
