/** Commands that the harness sends to a node with fault injection, over its IPC channel. */
export type NodeOrder =
  /** Changes nothing. */
  | { readonly type: 'report' }
  | { readonly type: 'set-clock'; readonly offsetMs: number }
  | { readonly type: 'slow-syncs'; readonly ms: number }
  /** No sync returns while the node's `hangFileOf` exists. */
  | { readonly type: 'hang-syncs' }
  | { readonly type: 'fail-sync' }
  | { readonly type: 'fill-disk' }
  /** Ends slow syncs and frees the disk. */
  | { readonly type: 'heal-disk' }
  /** Loses unsynced data as in a power failure and ends the process. There is no answer. */
  | { readonly type: 'lose-power'; readonly mode: 'lose' | 'tear' | 'reorder'; readonly seed: number };

/** The node's response. */
export interface NodeReport {
  /** Wall-clock time of the node, ms since 1970. */
  readonly now: number;
  readonly freeBytes: number;
  /** Number of syncs that were delayed since the process started. */
  readonly slowSyncs: number;
}

export interface OrderMessage {
  readonly chaosOrder: number;
  readonly order: NodeOrder;
}

export interface ReportMessage {
  readonly chaosOrder: number;
  readonly report: NodeReport;
}

/** A file ends the hang, because a node that waits for a sync on its event loop reads no orders. */
export function hangFileOf(dataDir: string): string {
  return `${dataDir}-hangs`;
}

export function isOrder(message: unknown): message is OrderMessage {
  return typeof message === 'object' && message !== null && 'chaosOrder' in message && 'order' in message;
}

export function isReport(message: unknown): message is ReportMessage {
  return typeof message === 'object' && message !== null && 'chaosOrder' in message && 'report' in message;
}
