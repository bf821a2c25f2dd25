import type { Buffer } from 'node:buffer';
import { ExpressionType, recordQueueOffset, recordTotalSize } from '@ledgermq/protocol';
import { Since } from '../../../machine/cluster-version.ts';
import {
  seekIn,
  type FilterBacklog,
  type Selection,
} from '../../../machine/tables/leases/filter-backlogs.ts';
import type { GroupPort, MessageFilter } from '../../../replica/group-port.ts';
import { CopyFilter } from '../../filter/copy-filters.ts';
import type { MessageFilters } from '../../filter/message-filters.ts';
import { SqlFilter } from '../../filter/sql/sql-filter.ts';
import { TagFilter, tagsOfText } from '../../filter/tag-filter.ts';
import { shardingKeyOf, type KeyOfRecord } from '../../keys/key-cache.ts';
import { hasMembers, type FilterName, type GroupFilter } from './group-filter.ts';
import { WaitingKeys } from './waiting-keys.ts';

/** A filter under the name by which backlogs refer to it. The filter may have ended long ago. */
export interface NamedFilter {
  readonly name: string;
  readonly filter: MessageFilter | null;
  /** The tags that the filter accepts. Null unless it is a list of tags. */
  readonly tags: ReadonlySet<string> | null;
  /** Whether this release refuses the filter's expression. */
  readonly isRefused: boolean;
}

interface ParsedSelection {
  readonly own: NamedFilter;
  readonly served: readonly NamedFilter[];
  /** The tags that each filter may find in such a backlog; null if the expressions do not tell. */
  readonly tagsFor: Map<string, readonly string[] | null>;
}

/** The filters that are kept in parsed form at most. At the limit all are parsed again. */
const PARSED_MAX = 256;
/**
 * An SQL92 filter got fewer messages on 0.5.0 than it does now. So as a served filter or reader it has another name than then,
 * and each name is evaluated in its own dialect. Below `Since.EXACT_BACKLOGS` it keeps the old name, so a message that only the new
 * dialect accepts can come again.
 */
const SQL = `${ExpressionType.sql92}:`;
const SERVED_SQL = 'SQL92_BY_VALUE:';

export function nameOf({ expressionType, expression }: FilterName): string {
  return `${expressionType}:${expression}`;
}

/**
 * Evaluates the filters of backlogs for one subscription. It is replaced when a filter begins, ends, returns or is set aside.
 *
 * A message that several filters accept belongs to the first of them, and those that are not set aside come first. So each message
 * has one selection: its filter, with all earlier ones as served.
 */
export class Selections {
  readonly #parser: Pick<MessageFilters, 'ofExpression'>;
  readonly #filters: readonly GroupFilter[];
  readonly #awaited: readonly NamedFilter[];
  readonly #all: readonly NamedFilter[];
  readonly #selections = new Map<NamedFilter, Selection>();
  readonly #parsed = new Map<string, NamedFilter>();
  /**
   * The parsed selections, by their `served` array and then by their `filter`. A backlog keeps that array when it changes.
   */
  readonly #parsedSelections = new WeakMap<readonly string[], Map<string, ParsedSelection>>();
  readonly #byFilter = new Map<GroupFilter, NamedFilter>();
  readonly #replica: Pick<GroupPort, 'clusterVersion'>;
  readonly #keyOf: KeyOfRecord;
  /** The cluster version for which `#selections` were made. */
  #version = 0;
  #work = 0;

  /** @param replaced the previous instance, whose parsed filters are reused: to parse a long one receives milliseconds */
  constructor(
    filters: readonly GroupFilter[],
    parser: Pick<MessageFilters, 'ofExpression'>,
    replica: Pick<GroupPort, 'clusterVersion'>,
    replaced: Selections | null,
    keyOf: KeyOfRecord = shardingKeyOf,
  ) {
    this.#keyOf = keyOf;
    this.#replica = replica;
    this.#parser = parser;
    this.#filters = filters;
    for (const [one, parsed] of replaced === null ? [] : replaced.#byFilter)
      if (filters.includes(one)) this.#parsed.set(parsed.name, parsed);
    for (const one of filters) this.#byFilter.set(one, this.#parse(nameOf(one)));
    const named = (some: readonly GroupFilter[]): NamedFilter[] =>
      some.map((one) => this.#byFilter.get(one) as NamedFilter);
    // A filter for everything would leave nothing to those after it.
    const narrowFirst = named(filters).sort((a, b) => Number(a.filter === null) - Number(b.filter === null));
    this.#awaited = [...new Set(named(filters.filter(({ isSetAside }) => !isSetAside)))];
    this.#all = [...new Set([...this.#awaited, ...narrowFirst])];
  }

  /** The work that the filters of backlogs have done; see `MessageFilter.work`. */
  get work(): number {
    return this.#work;
  }

  /** The filters with members, each with the object that its receives have. */
  *present(): IterableIterator<readonly [NamedFilter, MessageFilter | null]> {
    for (const one of this.#filters)
      if (hasMembers(one)) yield [this.#byFilter.get(one) as NamedFilter, one.filter];
  }

  /** The selection under which a message would be kept now; null if no filter accepts it. */
  of(records: Buffer, at: number): Selection | null {
    const own = this.#all.find((one) => this.accepts(one, records, at));
    return own === undefined ? null : this.#selectionOf(own);
  }

  /** The selection of a filter; null if that has ended. */
  named(name: string): Selection | null {
    const own = this.#all.find((one) => one.name === name);
    return own === undefined ? null : this.#selectionOf(own);
  }

  /** The name of a filter where a backlog records what it has got: as a served filter, or as a reader. */
  servedName({ name }: NamedFilter): string {
    const isRenamed = name.startsWith(SQL) && this.#replica.clusterVersion >= Since.EXACT_BACKLOGS;
    return isRenamed ? SERVED_SQL + name.slice(SQL.length) : name;
  }

  accepts({ filter }: NamedFilter, records: Buffer, at: number): boolean {
    if (filter === null) return true;
    const before = filter.work;
    const accepts = filter.matches(records, at, recordTotalSize(records, at));
    this.#work += filter.work - before;
    return accepts;
  }

  /** Whether a message of the queue is in the backlog. */
  isIn(backlog: FilterBacklog, records: Buffer, at: number): boolean {
    const offset = recordQueueOffset(records, at);
    if (seekIn(backlog, offset) !== offset) return false;
    const { own, served } = this.#parseSelection(backlog);
    // Nobody can tell which messages a refused expression has got, so they all stay.
    const hasGot = (one: NamedFilter): boolean => !one.isRefused && this.accepts(one, records, at);
    return (
      this.accepts(own, records, at) &&
      !served.some(hasGot) &&
      !backlog.readers.some((reader) => reader.offset > offset && hasGot(this.#parseServed(reader.filter)))
    );
  }

  /** The offset from which the backlog may have messages for a filter; Infinity if it has none. */
  positionIn(backlog: FilterBacklog, reader: NamedFilter): number {
    if (this.#tagsIn(backlog, reader)?.length === 0) return Infinity;
    return seekIn(
      backlog,
      backlog.readers.find(({ filter }) => filter === this.servedName(reader))?.offset ?? 0,
    );
  }

  /** The lowest `positionIn` the backlog of any filter that is not set aside. */
  readonly awaitedFrom = (backlog: FilterBacklog): number => {
    let from = Infinity;
    for (const one of this.#awaited) from = Math.min(from, this.positionIn(backlog, one));
    return from;
  };

  /** Whether any filter of the subscription may accept a message of the backlog. */
  isWanted(backlog: FilterBacklog): boolean {
    return this.#all.some((one) => this.positionIn(backlog, one) < Infinity);
  }

  /** A filter that finds the messages of a reader in these backlogs, by the index of the queue if it can. */
  finderFor(reader: NamedFilter, backlogs: readonly FilterBacklog[]): MessageFilter | null {
    const tags = backlogs.map((backlog) => this.#tagsIn(backlog, reader));
    if (tags.includes(null)) return reader.filter;
    const tagsSet = [...new Set(tags.flatMap((some) => some ?? []))];
    return TagFilter.of({ tagsSet, codeSet: tagsSet.map(() => 0) });
  }

  #tagsIn(backlog: FilterBacklog, reader: NamedFilter): readonly string[] | null {
    const { own, served, tagsFor } = this.#parseSelection(backlog);
    const known = tagsFor.get(reader.name);
    if (known !== undefined) return known;
    const isLeft = (tag: string): boolean =>
      own.tags?.has(tag) !== false && !served.some(({ tags }) => tags?.has(tag) === true);
    const candidates = reader.tags ?? own.tags;
    const some = candidates === null ? null : [...candidates].filter(isLeft);
    const tags = backlog.served.includes(this.servedName(reader)) || differInTopic(own, reader) ? [] : some;
    tagsFor.set(reader.name, tags);
    return tags;
  }

  #selectionOf(own: NamedFilter): Selection {
    if (this.#version !== this.#replica.clusterVersion) this.#selections.clear();
    this.#version = this.#replica.clusterVersion;
    const known = this.#selections.get(own);
    if (known !== undefined) return known;
    const mayOverlap = ({ tags }: NamedFilter): boolean =>
      tags === null || own.tags === null || [...own.tags].some((tag) => tags.has(tag));
    const earlier = this.#all
      .slice(0, this.#all.indexOf(own))
      .filter((one) => mayOverlap(one) && !differInTopic(own, one));
    const selection = { filter: own.name, served: earlier.map((one) => this.servedName(one)).sort() };
    this.#selections.set(own, selection);
    return selection;
  }

  #parseSelection({ filter, served }: Selection): ParsedSelection {
    const byFilter = this.#parsedSelections.get(served) ?? new Map<string, ParsedSelection>();
    const known = byFilter.get(filter);
    if (known !== undefined) return known;
    const parsed = {
      own: this.#parse(filter),
      served: served.map((name) => this.#parseServed(name)),
      tagsFor: new Map(),
    };
    this.#parsedSelections.set(served, byFilter.set(filter, parsed));
    return parsed;
  }

  /**
   * Parses a filter's name. An expression that this release refuses accepts everything, as it does in a
   * subscription. Only `isIn` treats it differently.
   */
  #parse(name: string): NamedFilter {
    const known = this.#parsed.get(name);
    if (known !== undefined) return known;
    const [type, text] = [name.slice(0, name.indexOf(':')), name.slice(name.indexOf(':') + 1)];
    const found = this.#parser.ofExpression({ type, text });
    const filter = found.type === 'filter' ? found.filter : null;
    const tags = filter !== null && type === ExpressionType.tag ? new Set(tagsOfText(text).tagsSet) : null;
    return this.#remember(name, { name, filter, tags, isRefused: found.type !== 'filter' });
  }

  /** Parses the name of a served filter or a reader. */
  #parseServed(name: string): NamedFilter {
    if (name.startsWith(SERVED_SQL)) return this.#parse(SQL + name.slice(SERVED_SQL.length));
    const keys = WaitingKeys.parse(name, this.#keyOf);
    if (keys !== null) return { name, filter: keys, tags: null, isRefused: false };
    const parsed = this.#parse(name);
    if (parsed.isRefused || !name.startsWith(SQL)) return parsed;
    const key = `rocketmq ${name}`;
    return (
      this.#parsed.get(key) ??
      this.#remember(key, { ...parsed, filter: new SqlFilter(name.slice(SQL.length), 'rocketmq') })
    );
  }

  #remember(key: string, parsed: NamedFilter): NamedFilter {
    if (this.#parsed.size >= PARSED_MAX) this.#parsed.clear();
    this.#parsed.set(key, parsed);
    return parsed;
  }
}

/** Whether two filters of a retry topic are for the copies from different topics. */
function differInTopic({ filter: a }: NamedFilter, { filter: b }: NamedFilter): boolean {
  return a instanceof CopyFilter && b instanceof CopyFilter && a.topic !== b.topic;
}
