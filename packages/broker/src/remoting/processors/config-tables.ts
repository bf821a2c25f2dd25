import { Buffer } from 'node:buffer';
import type { Random } from '@ledgermq/platform';
import {
  defaultSubscriptionGroup,
  GROUP_TABLE,
  joinTable,
  sameDataVersion,
  subscriptionGroupToJson,
  type DataVersion,
  type PagedTable,
  type PageRequest,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { refused } from '../../service/common/refusal.ts';
import type { Reply } from '../request/reply.ts';

/** Clients reject frames above 16 MiB. */
export const BODY_BYTES_MAX: number = 15 * 1024 * 1024;
/** A page ends at one of these limits. It is encoded in one event-loop iteration. */
const PAGE_ROWS_MAX = 1_000;
const PAGE_BYTES_MAX = 512 * 1024;
/** Versions of a table that can be read at the same time. */
const SNAPSHOTS_MAX = 8;
const SNAPSHOT_IDS = 2 ** 31 - 1;

export interface ConfigTable<Row> {
  /** A new object after every change of the rows. */
  readonly dataVersion: DataVersion;
  all(): Iterable<Row>;
}

interface Snapshot<Row> {
  readonly of: DataVersion;
  /** What readers get and send back. Its `stateVersion` is random, because each replica has its own order of the rows. */
  readonly dataVersion: DataVersion;
  readonly rows: readonly Row[];
}

/** Serves a table in pages. A reader gets the rows as they were at its first page, so it finishes while they keep changing. */
export class TablePages<Row> {
  readonly #format: PagedTable<Row>;
  readonly #member: (row: Row) => string;
  readonly #random: Random;
  /** The newest first. */
  #snapshots: readonly Snapshot<Row>[] = [];

  /** @param member encodes a row as a member of the JSON table */
  constructor(format: PagedTable<Row>, member: (row: Row) => string, random: Random) {
    this.#format = format;
    this.#member = member;
    this.#random = random;
  }

  page(table: ConfigTable<Row>, request: PageRequest): Reply {
    const { dataVersion: asked } = request;
    const countMax = Math.min(request.countMax ?? Infinity, PAGE_ROWS_MAX);
    if (request.from < 0 || countMax < 1) {
      const { from, countMax: count } = this.#format;
      return refused('invalid', `${from} must be at least 0, and ${count} at least 1`);
    }
    const known = this.#snapshots.find((one) => asked !== null && sameDataVersion(one.dataVersion, asked));
    const { rows, dataVersion } = known ?? this.#current(table);
    const from = known === undefined ? 0 : request.from;
    const members = encodePage(rows, from, countMax, this.#member);
    // The Java client does not ask for a last page with a single row.
    if (from + members.length === rows.length - 1) members.push(...rows.slice(-1).map(this.#member));
    return {
      extFields: { [this.#format.total]: String(rows.length) },
      body: joinTable(this.#format, dataVersion, [Buffer.from(members.join(','))]),
    };
  }

  #current(table: ConfigTable<Row>): Snapshot<Row> {
    const [newest] = this.#snapshots;
    if (newest?.of === table.dataVersion) return newest;
    const dataVersion = { ...table.dataVersion, stateVersion: this.#random.nextInt(SNAPSHOT_IDS) };
    const snapshot = { of: table.dataVersion, dataVersion, rows: [...table.all()] };
    this.#snapshots = [snapshot, ...this.#snapshots].slice(0, SNAPSHOTS_MAX);
    return snapshot;
  }
}

function encodePage<Row>(
  rows: readonly Row[],
  from: number,
  countMax: number,
  member: (row: Row) => string,
): string[] {
  const members: string[] = [];
  let length = 0;
  for (const row of rows.slice(from, from + countMax)) {
    const text = member(row);
    members.push(text);
    length += text.length;
    if (length >= PAGE_BYTES_MAX) break;
  }
  return members;
}

export function groupMember(group: SubscriptionGroupConfig): string {
  return `${JSON.stringify(group.groupName)}:${JSON.stringify(subscriptionGroupToJson(group))}`;
}

const DEFAULTS = subscriptionGroupToJson(defaultSubscriptionGroup(''));

function shortGroupMember(group: SubscriptionGroupConfig): string {
  const fields = Object.entries(subscriptionGroupToJson(group)).filter(([name, value]) =>
    name === 'attributes' ? Object.keys(group.attributes).length > 0 : value !== DEFAULTS[name],
  );
  return `${JSON.stringify(group.groupName)}:${JSON.stringify(Object.fromEntries(fields))}`;
}

/**
 * All groups, for clients that do not read pages. If they do not fit into a frame, settings with their default value are left out:
 * the Java client fills them in.
 */
export function* wholeGroupTable(table: ConfigTable<SubscriptionGroupConfig>): Generator<void, Reply> {
  const groups = [...table.all()];
  for (const member of [groupMember, shortGroupMember]) {
    const parts: Buffer[] = [];
    let bytes = 0;
    for (let at = 0; at < groups.length && bytes <= BODY_BYTES_MAX;) {
      if (at > 0) yield;
      const members = encodePage(groups, at, PAGE_ROWS_MAX, member);
      const part = Buffer.from(members.join(','));
      parts.push(part);
      bytes += part.length;
      at += members.length;
    }
    if (bytes <= BODY_BYTES_MAX) return { body: joinTable(GROUP_TABLE, table.dataVersion, parts) };
  }
  return refused('failed', 'the groups do not fit into one response: ask for pages (groupSeq)');
}
