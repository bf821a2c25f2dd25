import {
  brokersOf,
  featuresOf,
  gainsFromOneGroup,
  type TopicFeatures,
  type Administration,
  type TopicOnBroker,
} from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import {
  changedOptions,
  fromFields,
  optionPhrase,
  staysInOneBrokerGroup,
  TOPIC_OPTIONS,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';

/** One phrase for each feature that is on. */
export function featureWords(features: TopicFeatures): string[] {
  return changedOptions(TOPIC_OPTIONS, fromFields(TOPIC_OPTIONS, features)).map(
    (given) => (given.value === null ? undefined : given.row.shown?.(given.value)) ?? optionPhrase(given),
  );
}

/**
 * Where a message is stored must not decide what its priority or its key means.
 *
 * @param places the topic after a change, in all broker groups that have responded
 * @throws CommandError if their features differ, or if another group has the topic too
 */
export async function requireSameFeatures(
  admin: Administration,
  topic: string,
  places: readonly TopicOnBroker[],
): Promise<void> {
  await requireAllKnown(admin, topic, places, true);
  const kinds = Map.groupBy(places, ({ config }) => featureWords(featuresOf(config)).join(', '));
  if (kinds.size <= 1) return;
  const texts = Array.from(kinds, ([words, own]) => `(${words || 'none'}) on ${listed(brokersOf(own))}`);
  throw new CommandError(
    `the broker groups of "${topic}" must agree on priority levels, deduplication and placement, and would have ${texts.join(' and ')}`,
  );
}

/**
 * @param inDoubt also counts a group that is down, and whose topics the name server does not know
 * @throws CommandError if a broker group besides these has queues of the topic, and is down or silent
 */
export async function requireAllKnown(
  { cluster }: Administration,
  topic: string,
  places: readonly TopicOnBroker[],
  inDoubt: boolean = false,
): Promise<void> {
  const { route, absent } = await cluster.routes.lookUp(topic);
  const down = [...absent].flatMap(([name, queues]) =>
    (queues === null ? inDoubt : queues > 0) ? name : [],
  );
  const known = brokersOf(places);
  const unknown = [...brokersOf(route?.publishQueues ?? []), ...down].filter((name) => !known.includes(name));
  if (unknown.length > 0)
    throw new CommandError(
      `${listed(unknown)} may have queues of "${topic}", and does not respond; start it first`,
    );
}

export function spreadWarnings(places: readonly TopicOnBroker[]): string[] {
  const isInexact = places.some(
    ({ config }) => gainsFromOneGroup(config) && !staysInOneBrokerGroup(config.attributes),
  );
  return isInexact && places.length > 1
    ? [`priorities and deduplication are exact only within each of its ${places.length} broker groups`]
    : [];
}
