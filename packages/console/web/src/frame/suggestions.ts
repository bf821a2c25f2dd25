import type { Clients, Groups, Topics } from '../data/api.ts';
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
/** As the page prints numbers, or without commas. */
const LOG_INDEX = /^[1-9](\d{0,14}|\d{0,2}(,\d{3}){1,4})$/;

/** A key may happen to be a part of a client id, so only a whole id, address or host comes before the messages. */
function clientSuggestions(word: string, found: Clients | null): Record<'whole' | 'part', Suggestion[]> {
  const names = [
    ...(found?.items ?? []).flatMap(({ clientId, addresses }) => [clientId, ...addresses]),
    ...(found?.servers ?? []).map(({ address }) => address),
  ];
  const suggestion = { name: word, kind: 'client id or address', address: href(['clients', word]) };
  const isWhole = names.some((name) => name === word || name.startsWith(`${word}:`));
  return { whole: isWhole ? [suggestion] : [], part: !isWhole && names.length > 0 ? [suggestion] : [] };
}

/** Where a word can lead: topics, groups and clients with such names, messages with this key or id, its timeline, and a log entry. */
export function useSuggestions(word: string): Suggestions {
  const { mayReadCluster } = useSession();
  const search = useSettled(word, 120);
  const lists = mayReadCluster && search !== '';
  const query = { search, limit: PER_KIND };
  const topics = useResource<Topics>(lists ? locate(['topics'], { ...query, namesOnly: true }) : null, null);
  const groups = useResource<Groups>(lists ? locate(['groups'], { ...query, sort: 'name' }) : null, null);
  const clients = useResource<Clients>(lists ? locate(['clients'], { search }) : null, null);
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
  const { whole, part } = clientSuggestions(word, clients.stale ? null : clients.data);
  const index = mayReadCluster ? LOG_INDEX.exec(word)?.[0].replaceAll(/\D/g, '') : undefined;
  const entries =
    index === undefined ? [] : [{ name: index, kind: 'log index', address: href(['log', index]) }];
  const suggestions = [
    ...names.sort((a, b) => Number(b.name === word) - Number(a.name === word)),
    ...whole,
    { name: word, kind: 'key or id of a message', address: href(['messages'], { key: word }) },
    { name: word, kind: 'timeline of a key', address: href(['timeline', word]) },
    ...entries,
    ...part,
  ];
  return { suggestions, complete: search === word && !topics.stale && !groups.stale && !clients.stale };
}
