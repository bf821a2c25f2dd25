import type { LinkEffect } from './link.ts';

/** The name of all clients together; nodes and name servers have their own names. */
export const CLIENTS = 'clients';

export type LinkFilter = (from: string, to: string) => boolean;

/** A network fault while it lasts. */
export interface NetworkFault {
  /** Ends the fault. Resolves with the number of packets that it held back, delayed or dropped. */
  end(): Promise<number>;
}

/** The network between the processes of a cluster and their clients. It can inject faults. */
export interface Network {
  /** The address at which `observer` reaches `address`. */
  addressFor(observer: string, address: string): string;
  /** The host that nodes advertise to clients; null: their own. */
  readonly advertisedHost: string | null;
  /** The command prefix that starts a process at its place in the network. */
  launcherOf(name: string): readonly string[];
  open(): Promise<void>;
  /** To be called after all processes have ended. */
  close(): Promise<void>;
  /** Applies an effect to all links that `filter` selects. */
  apply(effect: LinkEffect, filter: LinkFilter): Promise<NetworkFault>;
  /**
   * Closes connections for the side that opened them, without notifying the other side, as after a crash of a router that
   * tracks connections. The fault ends with the number of connections or packets that it hit.
   */
  halfClose(filter: LinkFilter): Promise<NetworkFault>;
  /**
   * Drops all that the open connections carry from now on, including their end, as a NAT does that has lost its table. That is
   * never undone; `end` resolves with their number. Not every network can.
   */
  forget?(filter: LinkFilter): NetworkFault;
  /** Changes the IP address at which other nodes reach a node, and resolves with it. Not every network can. */
  move?(node: string): Promise<string>;
  /** Settings that nodes need in this network. */
  readonly nodeSettings?: Readonly<Record<string, unknown>>;
}

export const NETWORK_KINDS = ['proxies', 'namespaces'] as const;
export type NetworkKind = (typeof NETWORK_KINDS)[number];
