import { ledgermq } from '#generated/raft.js';
import { configurationFault, fromConfigurationProto, toConfigurationProto } from './configuration-state.ts';
import { decodeEntries, type Entry, type EntryLimits } from './entry.ts';
import { RaftError } from '../errors.ts';
import { NOTE_BYTES_MAX, type Message, type SnapshotAnswer } from './message.ts';
import type { SnapshotMeta } from './log-position.ts';

const { PeerMessageType, SnapshotStatus } = ledgermq.raft;

type Proto = ledgermq.raft.PeerMessage.$Properties;

/** Parts of a message that are not encoded as protobuf. */
export interface MessagePayload {
  readonly bytes: number;
  readonly buffers: readonly Buffer[];
}

type Address = Pick<Message, 'from' | 'to'>;

/** The bytes of a received message that follow the envelope. */
interface ReceivedPayload {
  readonly entries: Buffer;
  readonly data: Buffer;
}

const NO_PAYLOAD: MessagePayload = Object.freeze({ bytes: 0, buffers: [] });

/** The data that follows the envelope for `message`, by reference. */
export function payloadOf(message: Message): MessagePayload {
  switch (message.type) {
    case 'append-request':
    case 'repair-answer':
      return { bytes: entryBytes(message.entries), buffers: message.entries.map((entry) => entry.frame) };
    case 'snapshot-chunk':
      return { bytes: message.data.length, buffers: [message.data] };
    default:
      return NO_PAYLOAD;
  }
}

function entryBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.frame.length;
  return bytes;
}

const statusNumbers = {
  more: SnapshotStatus.SNAPSHOT_MORE,
  installed: SnapshotStatus.SNAPSHOT_INSTALLED,
  refused: SnapshotStatus.SNAPSHOT_REFUSED,
} as const;

export function messageToProto(message: Message): Proto {
  const proto = fieldsOf(message);
  if (message.note !== undefined) proto.note = message.note;
  if (message.promotedTerm !== undefined) proto.promotedTerm = message.promotedTerm;
  return proto;
}

function fieldsOf(message: Message): Proto {
  const { term } = message;
  switch (message.type) {
    case 'pre-vote-request': {
      const { lastIndex, lastTerm } = message;
      return { type: PeerMessageType.PRE_VOTE_REQUEST, term, lastIndex, lastTerm };
    }
    case 'pre-vote-response': {
      const { granted, blank, empty, life, commit = 0, commitTerm = 0 } = message;
      const type = PeerMessageType.PRE_VOTE_RESPONSE;
      return { type, term, granted, blank, empty, life, commit, commitTerm };
    }
    case 'vote-request': {
      const { lastIndex, lastTerm, transfer, bootstrap, life, round = 0 } = message;
      return {
        type: PeerMessageType.VOTE_REQUEST,
        term,
        lastIndex,
        lastTerm,
        transfer,
        bootstrap,
        life,
        round,
      };
    }
    case 'vote-response':
      return {
        type: PeerMessageType.VOTE_RESPONSE,
        term,
        granted: message.granted,
        round: message.round ?? 0,
      };
    case 'append-request': {
      const { prevIndex, prevTerm, prevHash = 0, commit, entries } = message;
      const type = PeerMessageType.APPEND_REQUEST;
      return { type, term, prevIndex, prevTerm, prevHash, commit, entryBytes: entryBytes(entries) };
    }
    case 'append-accepted': {
      const { index, repairing = false } = message;
      return { type: PeerMessageType.APPEND_ACCEPTED, term, index, repairing };
    }
    case 'append-rejected': {
      const { prevIndex, hintIndex, hintTerm } = message;
      return { type: PeerMessageType.APPEND_REJECTED, term, prevIndex, hintIndex, hintTerm };
    }
    case 'heartbeat-request': {
      const { commit, round, repairTo = 0 } = message;
      return { type: PeerMessageType.HEARTBEAT_REQUEST, term, commit, round, repairTo };
    }
    case 'heartbeat-response': {
      const { round, repairing = false, declinesLeadership = false, diskHangs = false } = message;
      const disconnectedVoters = [...(message.disconnectedVoters ?? [])];
      const type = PeerMessageType.HEARTBEAT_RESPONSE;
      return { type, term, round, repairing, declinesLeadership, disconnectedVoters, diskHangs };
    }
    case 'timeout-now':
      return { type: PeerMessageType.TIMEOUT_NOW, term };
    case 'snapshot-chunk': {
      const { offset, data, crc } = message;
      const snapshot = snapshotToProto(message.snapshot);
      return { type: PeerMessageType.SNAPSHOT_CHUNK, term, snapshot, offset, dataBytes: data.length, crc };
    }
    case 'snapshot-answer': {
      const { index, offset } = message;
      const status = statusNumbers[message.status];
      return { type: PeerMessageType.SNAPSHOT_ANSWER, term, index, offset, status };
    }
    case 'repair-request': {
      const { firstIndex, lastIndex, bytesMax } = message;
      return { type: PeerMessageType.REPAIR_REQUEST, term, firstIndex, lastIndex, bytesMax };
    }
    case 'repair-answer': {
      const { firstIndex, lastIndex, entries } = message;
      const type = PeerMessageType.REPAIR_ANSWER;
      return { type, term, firstIndex, lastIndex, entryBytes: entryBytes(entries) };
    }
  }
}

/** Decodes one message of an envelope. Throws `PEER_FRAME_INVALID` for invalid content. */
export function messageFromProto(
  proto: Proto,
  address: Address,
  payload: ReceivedPayload,
  limits: EntryLimits,
): Message {
  const { note } = proto;
  const message = messageWithoutNote(proto, address, payload, limits);
  const promotedTerm = safeInteger(proto.promotedTerm);
  if (promotedTerm > 0) Object.assign(message, { promotedTerm });
  if (note === undefined || note === null || note.length === 0) return message;
  if (note.length > NOTE_BYTES_MAX) throw new RaftError('PEER_FRAME_INVALID', 'a note is too long');
  return Object.assign(message, { note });
}

/** Frequent messages are built without object spread, which can cost more than decoding them. */
function messageWithoutNote(
  proto: Proto,
  { from, to }: Address,
  { entries, data }: ReceivedPayload,
  limits: EntryLimits,
): Message {
  const { type } = proto;
  const term = safeInteger(proto.term);
  if (
    entries.length > 0 &&
    type !== PeerMessageType.APPEND_REQUEST &&
    type !== PeerMessageType.REPAIR_ANSWER
  ) {
    throw new RaftError('PEER_FRAME_INVALID', 'unexpected entries in a message');
  }
  if (data.length > 0 && type !== PeerMessageType.SNAPSHOT_CHUNK) {
    throw new RaftError('PEER_FRAME_INVALID', 'unexpected data in a message');
  }
  switch (type) {
    case PeerMessageType.PRE_VOTE_REQUEST:
      return { type: 'pre-vote-request', from, to, term, ...lastOf(proto) };
    case PeerMessageType.PRE_VOTE_RESPONSE: {
      const { granted, blank, empty } = proto;
      const flags = { granted: granted ?? false, blank: blank ?? false, empty: empty ?? false };
      const known = { commit: safeInteger(proto.commit), commitTerm: safeInteger(proto.commitTerm) };
      return { type: 'pre-vote-response', from, to, term, ...flags, life: proto.life ?? 0, ...known };
    }
    case PeerMessageType.VOTE_REQUEST: {
      const flags = { transfer: proto.transfer ?? false, bootstrap: proto.bootstrap ?? false };
      return {
        type: 'vote-request',
        from,
        to,
        term,
        ...lastOf(proto),
        ...flags,
        life: proto.life ?? 0,
        ...voteRoundOf(proto),
      };
    }
    case PeerMessageType.VOTE_RESPONSE:
      return {
        type: 'vote-response',
        from,
        to,
        term,
        granted: proto.granted ?? false,
        ...voteRoundOf(proto),
      };
    case PeerMessageType.APPEND_REQUEST:
      return appendRequest(proto, { from, to, term }, entries, limits);
    case PeerMessageType.APPEND_ACCEPTED:
      return {
        type: 'append-accepted',
        from,
        to,
        term,
        index: safeInteger(proto.index),
        repairing: proto.repairing ?? false,
      };
    case PeerMessageType.APPEND_REJECTED: {
      const prevIndex = safeInteger(proto.prevIndex);
      const hintIndex = safeInteger(proto.hintIndex);
      const hintTerm = safeInteger(proto.hintTerm);
      return { type: 'append-rejected', from, to, term, prevIndex, hintIndex, hintTerm };
    }
    case PeerMessageType.HEARTBEAT_REQUEST: {
      const commit = safeInteger(proto.commit);
      const repairTo = safeInteger(proto.repairTo);
      const round = safeInteger(proto.round);
      const beat = { type: 'heartbeat-request', from, to, term, commit, round } as const;
      return repairTo === 0 ? beat : { ...beat, repairTo };
    }
    case PeerMessageType.HEARTBEAT_RESPONSE:
      return {
        type: 'heartbeat-response',
        from,
        to,
        term,
        round: safeInteger(proto.round),
        repairing: proto.repairing ?? false,
        ...(proto.declinesLeadership === true ? { declinesLeadership: true } : {}),
        ...(proto.diskHangs === true ? { diskHangs: true } : {}),
        ...(proto.disconnectedVoters?.[0] === undefined
          ? {}
          : { disconnectedVoters: proto.disconnectedVoters }),
      };
    case PeerMessageType.TIMEOUT_NOW:
      return { type: 'timeout-now', from, to, term };
    case PeerMessageType.SNAPSHOT_CHUNK: {
      const snapshot = snapshotFromProto(proto.snapshot);
      const offset = safeInteger(proto.offset);
      if (offset + data.length > snapshot.bytes) {
        throw new RaftError('PEER_FRAME_INVALID', 'snapshot data beyond the end of the snapshot');
      }
      return { type: 'snapshot-chunk', from, to, term, snapshot, offset, data, crc: proto.crc ?? 0 };
    }
    case PeerMessageType.SNAPSHOT_ANSWER: {
      const index = safeInteger(proto.index);
      const status = statusOf(proto.status);
      return { type: 'snapshot-answer', from, to, term, index, offset: safeInteger(proto.offset), status };
    }
    case PeerMessageType.REPAIR_REQUEST: {
      const { lastIndex } = lastOf(proto);
      const firstIndex = safeInteger(proto.firstIndex);
      const bytesMax = safeInteger(proto.bytesMax);
      return { type: 'repair-request', from, to, term, firstIndex, lastIndex, bytesMax };
    }
    case PeerMessageType.REPAIR_ANSWER: {
      const { lastIndex } = lastOf(proto);
      const firstIndex = safeInteger(proto.firstIndex);
      return {
        type: 'repair-answer',
        from,
        to,
        term,
        firstIndex,
        lastIndex,
        entries: entriesOf(entries, limits),
      };
    }
    case PeerMessageType.PEER_MESSAGE_TYPE_UNSPECIFIED:
    case undefined:
    case null:
    default:
      // Protobuf enums are open, so a decoded number may not be a known value.
      throw new RaftError('PEER_FRAME_INVALID', `unknown message type ${String(type)}`);
  }
}

function lastOf(proto: Proto): { lastIndex: number; lastTerm: number } {
  return { lastIndex: safeInteger(proto.lastIndex), lastTerm: safeInteger(proto.lastTerm) };
}

function entriesOf(bytes: Buffer, limits: EntryLimits): readonly Entry[] {
  return bytes.length === 0 ? [] : decodeEntries(bytes, limits);
}

function appendRequest(
  proto: Proto,
  { from, to, term }: Pick<Message, 'from' | 'to' | 'term'>,
  bytes: Buffer,
  limits: EntryLimits,
): Message {
  const entries = entriesOf(bytes, limits);
  const prevIndex = safeInteger(proto.prevIndex);
  const first = entries[0];
  if (first !== undefined && first.index !== prevIndex + 1) {
    throw new RaftError(
      'PEER_FRAME_INVALID',
      `entries start at ${first.index}, but the previous index is ${prevIndex}`,
    );
  }
  const prevTerm = safeInteger(proto.prevTerm);
  const commit = safeInteger(proto.commit);
  const { prevHash } = proto;
  // Protobuf decodes an omitted hash as 0.
  return prevHash
    ? { type: 'append-request', from, to, term, prevIndex, prevTerm, prevHash, commit, entries }
    : { type: 'append-request', from, to, term, prevIndex, prevTerm, commit, entries };
}

function statusOf(status: ledgermq.raft.SnapshotStatus | null | undefined): SnapshotAnswer['status'] {
  switch (status) {
    case SnapshotStatus.SNAPSHOT_MORE:
      return 'more';
    case SnapshotStatus.SNAPSHOT_INSTALLED:
      return 'installed';
    case SnapshotStatus.SNAPSHOT_REFUSED:
      return 'refused';
    case SnapshotStatus.SNAPSHOT_STATUS_UNSPECIFIED:
    case undefined:
    case null:
    default:
      throw new RaftError('PEER_FRAME_INVALID', `unknown snapshot status ${String(status)}`);
  }
}

function snapshotToProto({
  position,
  configuration,
  bytes,
  crc,
}: SnapshotMeta): ledgermq.raft.Snapshot.$Properties {
  const { index, term, address, hash } = position;
  return { index, term, address, hash, configuration: toConfigurationProto(configuration), bytes, crc };
}

function snapshotFromProto(proto: ledgermq.raft.Snapshot.$Properties | null | undefined): SnapshotMeta {
  if (proto === null || proto === undefined) {
    throw new RaftError('PEER_FRAME_INVALID', 'a snapshot without metadata');
  }
  const configuration = fromConfigurationProto(proto.configuration);
  const fault = configurationFault(configuration);
  if (fault !== null) throw new RaftError('PEER_FRAME_INVALID', `a snapshot with ${fault}`);
  const position = {
    index: safeInteger(proto.index),
    term: safeInteger(proto.term),
    address: safeInteger(proto.address),
    hash: proto.hash ?? 0,
  };
  return { position, configuration, bytes: safeInteger(proto.bytes), crc: proto.crc ?? 0 };
}

/** protobufjs returns a number or, for a 64-bit field, an object with two halves. */
function safeInteger(value: number | { toNumber(): number } | null | undefined): number {
  if (value === null || value === undefined) return 0;
  const number = typeof value === 'number' ? value : value.toNumber();
  if (Number.isSafeInteger(number) && number >= 0) return number;
  throw new RaftError('PEER_FRAME_INVALID', `the number ${number} is out of range`);
}

function voteRoundOf(proto: Proto): { readonly round?: number } {
  const round = safeInteger(proto.round);
  return round === 0 ? {} : { round };
}
