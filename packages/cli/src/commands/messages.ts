import { CommandError, messageJson, UsageError } from '@ledgermq/admin';
import { Gaps, type Administration, type MessageFilter, type StoredMessage } from '@ledgermq/client/internal';
import { DLQ_TOPIC_PREFIX, RETRY_TOPIC_PREFIX, SystemTopic } from '@ledgermq/protocol';
import { limitOption, topicOption } from '../options/common-options.ts';
import { exactTagsOption, tagFilterOf, tagOption, type TagOptions } from '../options/tags.ts';
import { momentOption, requiredName } from '../options/values.ts';
import { bodyText, printMessage, printMessageJson } from '../screen/message-text.ts';
import { warn } from '../screen/output.ts';
import { printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';
import { addExplain } from './explain.ts';
import { gapText } from './timeline.ts';

interface ListOptions extends ClusterOptions, TagOptions {
  readonly since?: number;
  readonly until?: number;
  readonly key?: string;
  readonly limit: number;
}

interface MessageRow {
  readonly id: string;
  readonly storeTimestamp: number;
  readonly tags: string;
  readonly keys: string;
  readonly place: string;
  readonly body: string;
}

interface Listing {
  readonly found: AsyncIterable<StoredMessage> | Iterable<StoredMessage>;
  /** What to say if it is empty. */
  readonly none: string;
}

const NONE = 'no such message is stored';
/** Longer bodies are truncated in tables; `show` and `--json` print them completely. */
const BODY_CHARACTERS = 200;

const COLUMNS: readonly Column<MessageRow>[] = [
  timeColumn('STORED', ({ storeTimestamp }) => storeTimestamp),
  { title: 'ID', cell: ({ id }) => id },
  { title: 'TAG', cell: ({ tags }) => tags, long: true, optional: true },
  { title: 'KEYS', cell: ({ keys }) => keys, long: true, optional: true },
  { title: 'WHERE', cell: ({ place }) => place, optional: true },
  { title: 'BODY', cell: ({ body }) => body, long: true },
];

export function addMessages(program: ClusterCommand): void {
  const messages = program
    .command('messages')
    .description('list, show and explain stored messages; `send` creates them');
  messages
    .command('list')
    .description('list the newest messages of a topic, or those since a time, or with a key')
    .requires('topic')
    .option(
      '-k, --key <key>',
      'only messages with this key, sharding key or deduplication key, also delayed ones, open transactions and dead letters',
    )
    .addOption(tagOption())
    .addOption(exactTagsOption())
    .option('--since <time>', 'start there: 10m, 2h, or "2026-12-24 18:00"', momentOption)
    .option('--until <time>', 'end there', momentOption)
    .addOption(limitOption(20, 'messages'))
    .examples('ledgermq messages list orders --since 1h', 'ledgermq messages list orders --key 7 --json')
    .administer(list);
  messages
    .command('show')
    .description('show a message with all its properties')
    .argument('[id]', 'the id that `send` or `messages list` prints')
    .option('-i, --id <id>', 'id, in place of the argument')
    .addOption(topicOption('its topic; by default all are searched'))
    .examples('ledgermq messages show 7F0000010A5B2C3D4E5F000000000001 -t orders')
    .administer(show);
  addExplain(messages);
}

async function list(admin: Administration, topic: string, options: ListOptions): Promise<void> {
  const { key } = options;
  const filter = tagFilterOf(admin, options);
  if (key !== undefined && filter !== undefined) throw new UsageError('give either --key or --tag');
  if (key === '') throw new UsageError('the key is empty');
  await admin.topics.require(topic);
  const { found, none }: Listing =
    key === undefined
      ? { found: stored(admin, topic, filter, options), none: NONE }
      : await withKey(admin, topic, key, options);
  if (options.json) for await (const message of found) await printMessageJson(messageJson(message));
  else await printResults(rowsOf(found, topic), { columns: COLUMNS, json: false, none });
}

async function* stored(
  { messages }: Administration,
  topic: string,
  filter: MessageFilter | undefined,
  { since, until, limit }: ListOptions,
): AsyncGenerator<StoredMessage> {
  const ranges = await messages.ranges(topic, since, until);
  if (since === undefined) {
    yield* messages.newest(ranges, limit, { filter });
    return;
  }
  let left = limit;
  for await (const message of messages.read(ranges, { filter })) {
    yield message;
    left -= 1;
    if (left > 0) continue;
    warn(`there may be more; --limit prints more than ${limit}`);
    return;
  }
}

/** The newest messages with a key, oldest first. */
async function withKey(
  { cluster, keys }: Administration,
  topic: string,
  key: string,
  { since, until, limit }: ListOptions,
): Promise<Listing> {
  const gaps = new Gaps(cluster);
  const query = { topic, key, from: since, to: until === undefined ? undefined : until + 1, limit };
  const { items, next, unsearched } = await keys.inTopic({ ...query, itemOf: (message) => message }, gaps);
  if (items.length === 0 && gaps.list.length > 0)
    throw new CommandError(`no such message was found, but ${gaps.list.map(gapText).join('; ')}`);
  for (const gap of [...gaps.list, ...unsearched]) warn(gapText(gap));
  if (next !== null)
    warn(`there may be older ones; --limit prints more than ${limit}, and --until earlier ones`);
  const isWhole = unsearched.length === 0 && next === null;
  return {
    found: items.toReversed(),
    none: isWhole ? NONE : 'no such message is in the part that was searched',
  };
}

/** Only the start of each body stays in memory while the table is measured. */
async function* rowsOf(messages: Listing['found'], topic: string): AsyncGenerator<MessageRow> {
  for await (const message of messages) {
    const { msgId: id, storeTimestamp, tags, keys } = message;
    const body = bodyText(message, BODY_CHARACTERS);
    const place = message.topic === topic ? '' : placeOf(message.topic);
    yield { id, storeTimestamp, tags: tags ?? '', keys: keys.join(' '), place, body };
  }
}

/** Where a message is that is not in its topic. */
function placeOf(storedIn: string): string {
  if (storedIn.startsWith(DLQ_TOPIC_PREFIX))
    return `dead letter of ${storedIn.slice(DLQ_TOPIC_PREFIX.length)}`;
  if (storedIn.startsWith(RETRY_TOPIC_PREFIX)) return `retry of ${storedIn.slice(RETRY_TOPIC_PREFIX.length)}`;
  return storedIn === SystemTopic.TIMER || storedIn === SystemTopic.SCHEDULE ? 'delayed' : 'open transaction';
}

async function show(
  { cluster, explainer, messages }: Administration,
  argument: string | undefined,
  { json, topic, id: option }: ClusterOptions & { readonly id?: string; readonly topic?: string },
): Promise<void> {
  const id = requiredName(argument, option, 'message id');
  const gaps = new Gaps(cluster);
  const located = await explainer.locate(id, topic, gaps);
  // RocketMQ tells no journeys, and only they lead to a message that still waits.
  const message =
    located.copy ??
    (await messages.findByKey({ topic: located.topic, key: id, uniqueKey: true }))[0] ??
    (await explainer.journey(located, gaps)).message;
  if (message === null) throw new CommandError(`topic "${located.topic}" has no message ${id}`);
  if (json)
    await printMessageJson({
      ...messageJson(message),
      allProperties: Object.fromEntries(message.properties),
    });
  else await printMessage(message);
}
