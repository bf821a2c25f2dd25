import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently, type TopicOnBroker } from '@ledgermq/client/internal';
import { countOf, listed, sleep, within } from '@ledgermq/platform';
import { encodeLimits, LIMITS_PREFIX, retryTopicOf, shareOf, type DividedLimits } from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Progress, Step } from '../task/task.ts';
import {
  holdersOf,
  limitedTopics,
  lowestOf,
  partsOf,
  type LimitedTopic,
  type LimitPart,
} from '../survey/limit-parts.ts';
import { isMoving } from '../survey/topic-places.ts';
import { AT_ONCE, CHECK_MS, type Scaling } from './scaling.ts';

/** The cluster for which limits are divided, as far as it differs from the one that the task was planned for. */
export interface Intended {
  /** Default: all. */
  readonly topics?: readonly string[];
  /** Topics as they will be configured. */
  readonly places?: readonly TopicOnBroker[];
  /** A broker group that gets the topics. */
  readonly joining?: string;
  /** Whether the joining one cannot be asked yet. */
  readonly isMissing?: boolean;
  readonly retiring?: string;
  /** Whether the retiring one leaves its share to the others while it has no messages for a group. */
  readonly lends?: boolean;
  readonly active?: string;
  readonly removed?: string;
}

/** The time for which a broker group saves up its share of a rate. */
const CREDIT_MS = 1_000;

interface Division extends LimitedTopic {
  readonly parts: readonly LimitPart[];
}

/** @throws CommandError if a broker group that stays would get no share of a limit, and so never deliver its messages */
export async function requireShares(scaling: Scaling, intended: Intended): Promise<void> {
  const starving = (await allDivisions(scaling, intended)).find((one) => !isPossible(one, intended));
  if (starving === undefined) return;
  const { group, topic, parts } = starving;
  const staying = parts.flatMap(({ brokerName }) => (brokerName === intended.retiring ? [] : brokerName));
  throw new CommandError(
    `${group} has a limit of ${Math.min(...parts.map(({ next }) => lowestOf(next)))} in ${topic}, which cannot be divided among ` +
      `${listed(staying)}; first raise the limit to ${staying.length}`,
  );
}

/**
 * No step if no consumer group has limits in the topics.
 *
 * @param present the cluster in which to look for limits, if the intended one gets their topics only from earlier steps
 */
export async function limitSteps(
  scaling: Scaling,
  intended: Intended,
  present: Intended = intended,
): Promise<Step[]> {
  const topics = new Set((await divisionsOf(scaling, present)).map(({ topic }) => topic));
  if (topics.size === 0) return [];
  const description = `divide the limits of consumer groups in ${listed([...topics])} again`;
  return [{ description, run: (progress) => divideAgain(scaling, intended, progress) }];
}

/** Lowers shares, waits until the leases fit into them, and only then raises others. So their sum is within the limit at every moment. */
export async function divideAgain(scaling: Scaling, intended: Intended, progress: Progress): Promise<void> {
  for (const division of await divisionsOf(scaling, { ...intended, isMissing: false })) {
    const { parts } = division;
    if (intended.joining === undefined && parts.every(isAsIntended)) continue;
    await mapConcurrently(parts, AT_ONCE, (part) => put(scaling, division, part, part.old, part.meanwhile));
    for (const part of parts) await awaitLeases(scaling, division, part, progress);
    if (parts[0]?.next.rate !== undefined) await sleep(scaling.ports.clock, CREDIT_MS);
    await mapConcurrently(parts, AT_ONCE, (part) => put(scaling, division, part, part.meanwhile, part.next));
  }
}

/**
 * A step of a retirement that may wait long, as for another consumer group. Meanwhile the retiring broker group has a share of a limit only
 * while it has messages for that group.
 */
export function lendingShares(scaling: Scaling, retiring: string, step: Step): Step {
  return {
    ...step,
    async run(progress) {
      const stop = new AbortController();
      const running = step.run(progress).finally(() => stop.abort());
      const ended = running.catch(() => undefined);
      while (!stop.signal.aborted) {
        // Shares that stay lowered exceed no limit, and the next round goes on from them.
        await divideAgain(scaling, { retiring, lends: true }, () => stop.signal.throwIfAborted()).catch(
          () => undefined,
        );
        await within(scaling.ports.clock, CHECK_MS, ended);
      }
      return running;
    },
  };
}

/** The limits that are not divided as intended. */
export async function unlessDivided(scaling: Scaling, intended: Intended): Promise<string[]> {
  return (await divisionsOf(scaling, intended))
    .filter(({ parts }) => !parts.every(isAsIntended))
    .map(({ group, topic }) => `the limits of ${group} in ${topic} are not divided among its broker groups`);
}

function isAsIntended({ old, next }: LimitPart): boolean {
  return isDeepStrictEqual(old, next);
}

/** The successor of a retiring broker group may wait for its share. */
function isPossible({ parts }: Division, { retiring }: Intended): boolean {
  const staying = parts.filter(({ brokerName }) => brokerName !== retiring);
  return staying.every(({ next }) => lowestOf(next) >= staying.length);
}

async function divisionsOf(scaling: Scaling, intended: Intended): Promise<Division[]> {
  return (await allDivisions(scaling, intended)).filter((one) => isPossible(one, intended));
}

async function allDivisions({ admin, state }: Scaling, intended: Intended): Promise<Division[]> {
  const { topics, places = [], joining = null, isMissing = false, active, removed } = intended;
  if (topics?.length === 0) return [];
  const brokers = [
    ...new Set([...state.groups.map(({ brokerName }) => brokerName), joining ?? []].flat()),
  ].filter((name) => name !== removed && !(isMissing && name === joining));
  const limited = limitedTopics(await admin.groups.list('application', brokers)).filter(
    ({ topic }) => topics?.includes(topic) ?? true,
  );
  if (limited.length === 0) return [];
  const retiring = state.groups
    .filter((group) => group.state === 'retiring' || group.brokerName === intended.retiring)
    .map(({ brokerName }) => brokerName)
    .filter((name) => name !== active && name !== joining);
  const stored = new Map(await admin.topics.list('all', brokers));
  const drainedFor = async ({ group, topic }: LimitedTopic): Promise<string | null> => {
    const name = intended.lends === true ? intended.retiring : undefined;
    if (name === undefined) return null;
    for (const one of [topic, retryTopicOf(group)]) {
      if (stored.get(one)?.some(({ brokerName }) => brokerName === name) !== true) continue;
      if (
        (await admin.offsets.byQueue(group, one, [name])).some(({ lag, setAside = 0 }) => lag + setAside > 0)
      )
        return null;
    }
    return name;
  };
  const drained = await mapConcurrently(limited, AT_ONCE, drainedFor);
  return limited.flatMap((one, at) => {
    // While a topic moves, its brokers divide the limits themselves.
    if (isMoving(stored.get(one.topic) ?? [])) return [];
    const planned = places.filter(({ config }) => config.topicName === one.topic);
    const byBroker = new Map(
      [...(stored.get(one.topic) ?? []), ...planned].map((place) => [place.brokerName, place]),
    );
    const parts = partsOf(one, holdersOf([...byBroker.values()], retiring), joining, drained[at]);
    return parts.length === 0 ? [] : { ...one, parts };
  });
}

async function put(
  { admin: { groups } }: Scaling,
  { group, topic, places }: Division,
  { brokerName }: LimitPart,
  from: DividedLimits | null,
  to: DividedLimits,
): Promise<void> {
  if (isDeepStrictEqual(from, to)) return;
  const [own] = await groups.get(group, [brokerName]);
  const model = (own ?? places[0])?.config;
  if (model === undefined) return;
  // Brokers change only the attributes that are named.
  const attributes = {
    ...(own === undefined && model.attributes),
    [LIMITS_PREFIX + topic]: encodeLimits(to),
  };
  await groups.replace({ brokerName, config: { ...model, attributes } });
}

async function awaitLeases(
  scaling: Scaling,
  division: Division,
  part: LimitPart,
  progress: Progress,
): Promise<void> {
  const [{ admin, ports }, { group, topic }, { brokerName, next }] = [scaling, division, part];
  if (next.concurrency === undefined) return;
  const share = shareOf(next.concurrency, next);
  for (; ; await sleep(ports.clock, CHECK_MS)) {
    const excess = ((await admin.explainer.limitsOn(brokerName, group, topic))?.held ?? 0) - share;
    if (excess <= 0) return;
    // An application that has started meanwhile may have raised the share again.
    await put(scaling, division, part, null, part.meanwhile);
    progress(`waiting for ${group} to finish ${countOf(excess, 'message')} of ${topic} on ${brokerName}`);
  }
}
