import { Buffer } from 'node:buffer';
import {
  DEDUPLICATION_WINDOW_MS_MAX,
  deduplicationWindowMs,
  type DeduplicationPage,
} from '@ledgermq/protocol';
import { KEY_HASH_BYTES } from '../../machine/entry-keys.ts';
import type { KeyEpochs } from '../../machine/tables/key-epochs.ts';
import type { Topic } from '../../machine/tables/topics.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { OtherGroups } from './other-groups.ts';

const PAGE_BLOCKS = 32;

/** The keys of a topic that were stored from a log address on, and have neither expired nor been purged. */
export function deduplicationPage(
  { tables, timers }: GroupPort,
  name: string,
  from: number,
): DeduplicationPage {
  const topic = tables.topics.topic(name);
  const blocks = topic === undefined ? [] : tables.deduplicationKeys.blocksOf(topic);
  const endOf = (block: (typeof blocks)[number] | undefined): number =>
    block === undefined ? 0 : block.placeOf(block.count - 1).address + 1;
  const page = blocks.filter((block) => endOf(block) > from).slice(0, PAGE_BLOCKS);
  const now = timers.now();
  const purgedBefore = tables.topics.purgedBefore(name);
  const [hashes, remainingMs]: [Buffer[], number[]] = [[], []];
  for (const block of page)
    for (let slot = 0; slot < block.count; slot += 1) {
      if (block.expiryOf(slot) <= now || block.placeOf(slot).address < purgedBefore) continue;
      hashes.push(block.hashOf(slot));
      remainingMs.push(Math.min(DEDUPLICATION_WINDOW_MS_MAX, Math.ceil(block.expiryOf(slot) - now)));
    }
  const end = endOf(blocks.at(-1));
  return {
    hashes: Buffer.concat(hashes).toString('base64'),
    remainingMs,
    next: endOf(page.at(-1)) || end,
    end,
  };
}

/**
 * Stores the deduplication keys of all partners, which must have entered the epoch. A hash does not tell where its key belongs now, so
 * each broker group that takes sends gets all. Returns false if it must be tried again.
 */
export async function copyDeduplicationKeys(
  replica: GroupPort,
  others: OtherGroups,
  row: KeyEpochs,
): Promise<boolean> {
  const topic = replica.tables.topics.topic(row.topic);
  if (topic === undefined || row.share === 0) return true;
  if (deduplicationWindowMs(topic.config.attributes) === null) return true;
  for (const partner of row.partners) {
    // What the partner adds after the first page belongs to the new epoch, or is a copy itself.
    for (let from = 0, end = Infinity; from < end;) {
      const question = { topic: row.topic, epoch: row.epoch, group: null, deduplicationFrom: from };
      const answer = await others.ask(partner, question);
      if (answer === null) return false;
      const page = answer.deduplication;
      if (page === undefined) break;
      if (!(await store(replica, topic, page))) return false;
      [from, end] = [page.next, Math.min(end, page.end)];
    }
  }
  return true;
}

function store(
  { tables, timers, proposer }: GroupPort,
  topic: Topic,
  page: DeduplicationPage,
): Promise<boolean> {
  const now = timers.stamp();
  const bytes = Buffer.from(page.hashes, 'base64');
  const news = page.remainingMs
    .map((windowMs, at) => ({
      windowMs,
      now,
      hash: bytes.subarray(at * KEY_HASH_BYTES, (at + 1) * KEY_HASH_BYTES),
    }))
    .filter((key) => tables.deduplicationKeys.find(topic, key) === null);
  if (news.length === 0) return Promise.resolve(true);
  const command = {
    type: 'copyDeduplicationKeys',
    topic: topic.config.topicName,
    topicNumber: topic.number,
    time: now,
    hashes: Buffer.concat(news.map(({ hash }) => hash)),
    windows: news.map(({ windowMs }) => windowMs),
  } as const;
  return new Promise((resolve) => {
    proposer.propose(command, ({ type }) => resolve(type === 'applied'));
  });
}
