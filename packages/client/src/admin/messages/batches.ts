import type { StoredMessage } from './stored-message.ts';

/** Of the messages of one batch; a single one may be larger. */
const BYTES_MAX = 1024 * 1024;

/** Gathers items that stand for messages into batches that fit into one request. */
export async function* batchesOf<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  countMax: number,
  messageOf: (item: Item) => Pick<StoredMessage, 'record'>,
): AsyncGenerator<Item[]> {
  let batch: Item[] = [];
  let bytes = 0;
  for await (const item of items) {
    const { body, properties } = messageOf(item).record;
    const size = body.length + properties.length;
    if (batch.length > 0 && bytes + size > BYTES_MAX) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    bytes += size;
    if (batch.push(item) < countMax) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}
