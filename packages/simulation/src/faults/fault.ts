import type { CrashMode } from '@ledgermq/store/testing';

/**
 * A node, identified by its role in a group when the fault occurs, so that a list of faults keeps its meaning when some are
 * removed. `pick` selects one of the matching nodes; `any` matches every node, running or not.
 */
export interface Target {
  readonly role: 'leader' | 'follower' | 'any';
  /** Index of the group, modulo the number of groups. */
  readonly group: number;
  /** Index of the node, modulo the number of matching nodes. */
  readonly pick: number;
}

/** The file to damage. */
export type DamagedFile = 'segment-sealed' | 'segment-last' | 'hard-state' | 'durable-mark' | 'derived';

interface Lasting {
  /** Virtual duration, ms. */
  readonly forMs: number;
}

interface Aimed {
  readonly at: Target;
}

interface Outage extends Aimed {
  /** Virtual time until the node is restarted, ms. */
  readonly downMs: number;
}

/** Affects Raft messages on all links between brokers, or only on those of one node. */
interface Lossy extends Lasting {
  readonly at: Target | null;
  /** Probability per message. */
  readonly rate: number;
}

export type MessageFault =
  | (Lossy & { readonly kind: 'message-loss' })
  | (Lossy & { readonly kind: 'message-duplication' })
  /** Every message is delayed; the order is preserved. */
  | (Lasting & { readonly kind: 'message-delay'; readonly at: Target | null; readonly addedMs: number })
  /** Some messages are delayed, so that others overtake them. */
  | (Lossy & { readonly kind: 'message-reorder'; readonly meanMs: number });

/** Partitions split the nodes in the order of their ids, rotated by `turn`. */
export type PartitionFault =
  /** The first `size` nodes and the others cannot communicate. */
  | (Lasting & { readonly kind: 'partition-halves'; readonly turn: number; readonly size: number })
  /** One node receives nothing (`deaf`), or no other node receives its messages. */
  | (Lasting & Aimed & { readonly kind: 'partition-one-way'; readonly deaf: boolean })
  /** Two halves that can communicate only with the first node. */
  | (Lasting & { readonly kind: 'partition-bridge'; readonly turn: number })
  /**
   * Each node communicates only with its neighbours; with three nodes, each receives messages only from the previous one.
   */
  | (Lasting & { readonly kind: 'partition-ring'; readonly turn: number });

export type ConnectionFault =
  /** A client cannot reach any broker or name server. */
  | (Lasting & { readonly kind: 'client-cut'; readonly client: number })
  /** All connections between a node and another node or a client break. */
  | (Aimed & {
      readonly kind: 'connection-reset';
      readonly peer: 'node' | 'client';
      readonly pick: number;
      /** Only this side is notified. */
      readonly oneSided: boolean;
    });

export type ProcessFault =
  | (Outage & { readonly kind: 'kill' })
  /** The node loses power: unsynced data is lost, torn or reordered. */
  | (Outage & { readonly kind: 'power-loss'; readonly mode: Exclude<CrashMode, 'kill'> })
  | (Outage & { readonly kind: 'restart' })
  | {
      readonly kind: 'rolling-restart';
      readonly orderly: boolean;
      readonly downMs: number;
      readonly gapMs: number;
    }
  | { readonly kind: 'kill-all'; readonly mode: CrashMode; readonly downMs: number }
  | (Aimed & Lasting & { readonly kind: 'pause' })
  | { readonly kind: 'name-server-kill'; readonly pick: number; readonly downMs: number };

export type ClockFault =
  /** Local milliseconds per real millisecond. */
  | (Aimed & Lasting & { readonly kind: 'clock-drift'; readonly rate: number })
  /** Changes the wall clock permanently. */
  | (Aimed & { readonly kind: 'clock-jump'; readonly ms: number });

export type DiskFaultOfNode =
  | (Aimed & Lasting & { readonly kind: 'disk-slow'; readonly meanMs: number })
  | (Aimed & Lasting & { readonly kind: 'disk-stall' })
  /** The next sync of a file whose path has this suffix fails. The process must exit, and is restarted. */
  | (Aimed & { readonly kind: 'sync-failure'; readonly pathEnd: string; readonly downMs: number })
  | (Aimed & Lasting & { readonly kind: 'disk-full'; readonly roomBytes: number });

/** Faults that lose data of a node, within the limits of the fault atlas. */
export type DamageFault =
  /**
   * Flips bits of a file at the relative position `where` (0..1). Restarts the node with `downMs`; null: it keeps running.
   */
  | (Aimed & {
      readonly kind: 'bit-rot';
      readonly file: DamagedFile;
      readonly where: number;
      readonly bits: number;
      readonly downMs: number | null;
    })
  /** The node is killed, and a file is truncated at the relative position `where` (0..1). */
  | (Outage & { readonly kind: 'truncation'; readonly file: DamagedFile; readonly where: number })
  | (Outage & { readonly kind: 'wipe' });

export type MembershipFault =
  | { readonly kind: 'learner-add'; readonly group: number; readonly pick: number }
  | { readonly kind: 'learner-promote'; readonly group: number; readonly pick: number }
  | { readonly kind: 'member-replace'; readonly group: number; readonly out: number; readonly pick: number }
  | { readonly kind: 'member-remove'; readonly group: number; readonly out: number }
  | { readonly kind: 'leadership-transfer'; readonly group: number; readonly pick: number };

/** The node gives up the role of master in all groups. It stays drained if it is down at the end, as when an operator forgets it. */
export type DrainFault = Aimed & Lasting & { readonly kind: 'drain' };

/** All faults. */
export type Fault =
  | MessageFault
  | PartitionFault
  | ConnectionFault
  | ProcessFault
  | ClockFault
  | DiskFaultOfNode
  | DamageFault
  | MembershipFault
  | DrainFault;

export type FaultKind = Fault['kind'];

/** A fault and its time. */
export interface FaultStep {
  /** Virtual milliseconds since the start of the run. */
  readonly atMs: number;
  readonly fault: Fault;
}
