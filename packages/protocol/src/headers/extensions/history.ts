import type { Buffer } from 'node:buffer';
import { parsedJson, shape, type Shape } from '../../json/shape.ts';
import { jsonDecoder } from './diagnostics.ts';

/** The runtime fact of a replica that has its `LeaderSighting`s as JSON, oldest first. */
export const LEADERS_FACT = 'raftLeaders';

/** A replica has learned of another term or master. */
export interface LeaderSighting {
  /** Its wall clock, ms since 1970. */
  readonly at: number;
  readonly term: number;
  /** A node id; empty while it knows of no master, as in the fact `raftLeader`. */
  readonly master: string;
}

/** A field of END_TRANSACTION: the sender is an administrator, so the decision is audited. */
export const BY_OPERATOR = 'byOperator';
/** A field of UNLOCK_BATCH_MQ: the number of dead letters that were resent under the lock, for the audit log. */
export const RESENT_LETTERS = 'resentLetters';

/** The response to LEDGERMQ_LIST_CHANGES: the latest entries of one node's audit log, without refusals. */
export interface NodeChanges {
  readonly nodeId: string;
  /** Changes up to this time are no longer kept; null if none was dropped. */
  readonly droppedTo: number | null;
  /** Oldest first. */
  readonly changes: readonly AuditedChange[];
}

/** See docs/reference/access-control.md. */
export interface AuditedChange {
  /** The wall clock of the node, ms since 1970. */
  readonly time: number;
  readonly user: string | null;
  readonly token?: true;
  readonly client: string;
  readonly request: string;
  readonly group?: string;
  readonly resource: string | null;
  readonly outcome: 'done' | 'accepted' | 'rejected' | 'unknown';
  readonly reason?: string;
  readonly before: Readonly<Record<string, unknown>> | null;
  readonly after: Readonly<Record<string, unknown>> | null;
}

const { text, natural, orNull, oneOf, list, object } = shape;
const optionalText: Shape = (value) => value === undefined || text(value);
const isSightings = list(object({ at: natural, term: natural, master: text }));

/** Empty for a broker of RocketMQ. */
export function decodeLeaderSightings(fact: string | undefined): readonly LeaderSighting[] {
  const value = parsedJson(fact ?? '');
  return isSightings(value) ? (value as LeaderSighting[]) : [];
}

export const isAuditedChange: Shape = object({
  ...{ time: natural, user: orNull(text), client: text, request: text },
  ...{ group: optionalText, reason: optionalText, resource: orNull(text) },
  ...{ before: orNull(object({})), after: orNull(object({})) },
  outcome: oneOf('done', 'accepted', 'rejected', 'unknown'),
});

export const decodeNodeChanges: (body: Buffer) => NodeChanges = jsonDecoder('a list of changes', {
  nodeId: text,
  droppedTo: orNull(natural),
  changes: list(isAuditedChange),
});
