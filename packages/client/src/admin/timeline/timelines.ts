import { badOptions } from '../../errors.ts';
import type { Cluster } from '../cluster.ts';
import { mapConcurrently } from '../concurrently.ts';
import type { Explainer } from '../explain/explainer.ts';
import { Gaps, type Gap } from '../gaps.ts';
import type { KeyFinder, KeyPage, KeyPageQuery } from '../messages/key-finder.ts';
import type { Messages } from '../messages/messages.ts';
import type { StoredMessage } from '../messages/stored-message.ts';
import type { Topics } from '../topics/topics.ts';
import { requireNames } from '../../options/option-names.ts';
import { copyOf, hasKey, PLAIN_VIEW, type TimelineCopy, type TimelineView } from './timeline-copy.ts';
import { TimelineRows } from './timeline-rows.ts';
import type { Timeline, TimelineMessage, TimelineOptions } from './timeline-types.ts';

export const TIMELINE_LIMIT = 20;
export const TIMELINE_LIMIT_MAX = 200;
/** Of one page, besides its messages with the key. */
const OUTPUTS_MAX = 200;
const TIMERS_MAX = 200;
const MESSAGES_AT_ONCE = 8;
const OPTIONS = { topic: true, from: true, to: true, limit: true, cursor: true } as const;

type Find = (query: Omit<KeyPageQuery<TimelineCopy>, 'itemOf'>) => Promise<KeyPage<TimelineCopy>>;

interface TimelineParts {
  readonly cluster: Cluster;
  readonly topics: Topics;
  readonly messages: Messages;
  readonly keys: KeyFinder;
  readonly explainer: Explainer;
}

/** Tells the story of a key; see docs/decisions/0117-the-timeline-of-a-key.md. */
export class Timelines {
  readonly #parts: TimelineParts;

  constructor(parts: TimelineParts) {
    this.#parts = parts;
  }

  /**
   * @param gaps gets all that is missing
   * @throws MQError for a bad key or option, for a topic that does not exist, or if no broker group could be searched
   */
  async of(
    key: string,
    options: TimelineOptions = {},
    gaps: Gaps = new Gaps(this.#parts.cluster),
    view: TimelineView = PLAIN_VIEW,
  ): Promise<Timeline> {
    requireValid(key, options);
    const { cluster, topics, messages, keys, explainer } = this.#parts;
    const { topic, from, to, limit = TIMELINE_LIMIT, cursor } = options;
    const leftOut = new Map<string, Gap>();
    const leaveOut = (gap: Gap): void => void leftOut.set(gap.source, gap);
    const find: Find = async (query) => {
      const page = await keys.page({ ...query, itemOf: (message) => copyOf(message, key, view) }, gaps);
      page.unsearched.forEach(leaveOut);
      return page;
    };
    const search = { key, topic, from, to, accepts: (message: StoredMessage) => hasKey(message, key, view) };
    const { items, next } = await find({ ...search, limit, cursor });
    gaps.requireSome(await cluster.brokers());
    if (items.length === 0 && topic !== undefined && gaps.list.length === 0) await topics.require(topic);
    const copies = items.toReversed();
    // A timer that is pending belongs to the present, however long ago it was sent.
    if (cursor === undefined && next !== null) {
      const timers = await find({ ...search, waitingOnly: true, withoutEnded: true, limit: TIMERS_MAX });
      copies.unshift(...timers.items.toReversed());
      const reason = `the first page has the newest ${TIMERS_MAX}; the others are on earlier pages`;
      if (timers.next !== null) leaveOut({ source: 'further pending timers', reason });
    }
    const rows = new TimelineRows({ explainer, messages, gaps, view, leaveOut }, key);
    const all = await withOutputs(distinct(copies), find, leaveOut);
    const told = await mapConcurrently(all, MESSAGES_AT_ONCE, (copy) => rows.rowOf(copy));
    gaps.add(...leftOut.values());
    const byId = new Map(told.flatMap((row) => (row === null ? [] : [[row.id, row] as const])));
    return { key, messages: inOrder([...byId.values()]), earlier: next, missing: [...gaps.list] };
  }
}

/** Adds what steps have emitted from the messages, the nearest outputs first. */
async function withOutputs(
  first: readonly TimelineCopy[],
  find: Find,
  leaveOut: (gap: Gap) => void,
): Promise<TimelineCopy[]> {
  const all = [...first];
  const asked = new Set<string>();
  const known = new Set(all.map(nameOf));
  for (let at = 0; at < all.length;) {
    const inputs = new Set(all.slice(at, at + MESSAGES_AT_ONCE).map(({ fields }) => fields.msgId)).difference(
      asked,
    );
    at = Math.min(all.length, at + MESSAGES_AT_ONCE);
    for (const msgId of inputs) asked.add(msgId);
    const pages = await Promise.all(
      Array.from(inputs, (key) => find({ key, isInput: true, limit: OUTPUTS_MAX })),
    );
    const found = distinct(pages.flatMap(({ items }) => items.toReversed()));
    const outputs = found.filter((copy) => !known.has(nameOf(copy)));
    const room = first.length + OUTPUTS_MAX - all.length;
    all.push(...outputs.slice(0, room));
    for (const copy of outputs) known.add(nameOf(copy));
    if (outputs.length > room || pages.some(({ next }) => next !== null)) {
      const reason = `a page has at most ${OUTPUTS_MAX} outputs; ask for fewer messages, or for the key of an output`;
      leaveOut({ source: 'further outputs', reason });
      break;
    }
  }
  return all;
}

function nameOf({ fields: { topic, msgId } }: TimelineCopy): string {
  return `${topic} ${msgId}`;
}

/** One copy for each time that a message was sent. A dead letter that was resent to its topic is the same message. */
function distinct(copies: readonly TimelineCopy[]): TimelineCopy[] {
  const kept = new Set(
    Map.groupBy(copies, nameOf)
      .values()
      .flatMap((same) => {
        const sent = same.filter(({ isInTopic, isResent }) => isInTopic && !isResent);
        return sent.length > 0 ? sent : same.slice(0, 1);
      }),
  );
  return copies.filter((copy) => kept.has(copy));
}

/** An output comes after its input, even if the clock of another broker group says otherwise. */
function inOrder(rows: readonly TimelineMessage[]): TimelineMessage[] {
  const byMsgId = new Map(rows.toReversed().map((row) => [row.msgId, row]));
  const rankOf = (row: TimelineMessage): [time: number, depth: number] => {
    const chain = new Set([row]);
    for (const { emittedBy } of chain) chain.add(byMsgId.get(emittedBy ?? '') ?? row);
    return [Math.max(...Array.from(chain, ({ time }) => time)), chain.size];
  };
  const ranked = rows.map((row) => ({ row, rank: rankOf(row), dueAt: row.timer?.dueAt ?? 0 }));
  ranked.sort((a, b) => a.dueAt - b.dueAt || a.rank[0] - b.rank[0] || a.rank[1] - b.rank[1]);
  return ranked.map(({ row }) => row);
}

function requireValid(key: string, options: TimelineOptions): void {
  requireNames(options, OPTIONS);
  const { from = 0, to = Number.MAX_SAFE_INTEGER, limit = TIMELINE_LIMIT } = options;
  if (typeof key !== 'string' || key === '') throw badOptions('the key must be a text that is not empty');
  if (!Number.isInteger(limit) || limit < 1 || limit > TIMELINE_LIMIT_MAX)
    throw badOptions(`limit must be a whole number from 1 to ${TIMELINE_LIMIT_MAX}`);
  if (![from, to].every((time) => Number.isSafeInteger(time) && time >= 0))
    throw badOptions('from and to must be times in ms since 1970');
  if (from > to) throw badOptions('from must not be later than to');
}
