import type { Groups, Topics } from '../data/api.ts';
import { href, locate } from '../data/route.ts';
import { useSession } from '../data/session.ts';
import { useResource, useSettled } from '../data/use-resource.ts';

export interface Suggestion {
  readonly name: string;
  readonly kind: string;
  readonly address: string;
}

interface Suggestions {
  readonly suggestions: readonly Suggestion[];
  /** False while names are still looked up. */
  readonly complete: boolean;
}

const PER_KIND = 4;

/** Where a word can lead: topics and groups with such names, and messages with this key or id. */
export function useSuggestions(word: string): Suggestions {
  const { mayReadCluster } = useSession();
  const search = useSettled(word, 120);
  const lists = mayReadCluster && search !== '';
  const query = { search, limit: PER_KIND };
  const topics = useResource<Topics>(lists ? locate(['topics'], { ...query, namesOnly: true }) : null, null);
  const groups = useResource<Groups>(lists ? locate(['groups'], { ...query, sort: 'name' }) : null, null);
  if (word === '') return { suggestions: [], complete: true };

  // A user who cannot list names can still open those that the policies allow.
  const named = (kind: string, screen: string, names: readonly string[] = []): Suggestion[] =>
    (mayReadCluster ? names : [word])
      .filter((name) => name.toLowerCase().includes(word.toLowerCase()))
      .map((name) => ({ name, kind, address: href([screen, name]) }));
  const names = [
    ...named(
      'topic',
      'topics',
      topics.data?.items.map(({ topic }) => topic),
    ),
    ...named(
      'group',
      'groups',
      groups.data?.items.map(({ group }) => group),
    ),
  ];
  const suggestions = [
    ...names.sort((a, b) => Number(b.name === word) - Number(a.name === word)),
    { name: word, kind: 'key or id of a message', address: href(['messages'], { key: word }) },
  ];
  return { suggestions, complete: search === word && !topics.stale && !groups.stale };
}
