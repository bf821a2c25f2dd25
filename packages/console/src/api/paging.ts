import { shellWord } from '@ledgermq/platform';

const LIMIT = 50;
/** The queues of a topic or group are not paged, but cut off. */
export const QUEUES_SHOWN_MAX = 2_000;

/** The part of a list that the fields of `PAGING` select. */
export function pageOf<Item>(
  items: readonly Item[],
  { offset = 0, limit = LIMIT }: { readonly offset?: number; readonly limit?: number },
): { items: Item[]; total: number } {
  return { items: items.slice(offset, offset + limit), total: items.length };
}

/** The test for the field of `SEARCH`. */
export function matching(search: string = ''): (name: string) => boolean {
  const part = search.toLowerCase();
  return (name) => part === '' || name.toLowerCase().includes(part);
}

/** A command that lists all, followed by what applies the `search` of the request. */
export function narrowed(command: string, search: string | undefined): string {
  return search === undefined || search === '' ? command : `${command} | grep -iF -e ${shellWord(search)}`;
}
