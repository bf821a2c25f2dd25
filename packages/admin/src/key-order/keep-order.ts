import {
  arePartners,
  guardStatus,
  GUARD_PATIENCE_MS,
  laggingRisks,
  putGuard,
  mapConcurrently,
  type Administration,
  type Cluster,
} from '@ledgermq/client/internal';
import { listed, poll } from '@ledgermq/platform';
import type { KeyGuardStatus } from '@ledgermq/protocol';
import { IncompleteError } from '../errors.ts';
import type { Progress, Step } from '../task/task.ts';

/** A topic whose writable queues are going to change. */
export interface MovingTopic {
  readonly topic: string;
  /** All broker groups that have it. */
  readonly brokers: readonly string[];
  /** One that will have it when the steps run, and may not exist yet. */
  readonly joining?: string;
  /** Whether the topic or one of its consumer groups is declared to keep an order. */
  readonly ordered?: boolean;
}

/** The part of a plan that keeps the order of sharding keys. See decision 73. */
export interface KeyOrder {
  /** Whether the brokers can do so for all topics. */
  readonly kept: boolean;
  /** Whether deduplication keys follow the queues too. */
  readonly movesDeduplicationKeys: boolean;
  readonly warnings: readonly string[];
  readonly question: string | null;
  /** Surrounds the steps that change the writable queues. If the task ends among them, the brokers finish by themselves. */
  around(steps: readonly Step[]): Step[];
  unmet(): Promise<string[]>;
}

const AT_ONCE = 16;

export async function keepKeyOrder(
  { cluster }: Pick<Administration, 'cluster'>,
  topics: readonly MovingTopic[],
): Promise<KeyOrder> {
  const statuses = await statusesOf(cluster, topics);
  const isKept = ({ brokers }: MovingTopic): boolean =>
    brokers.every((one) => brokers.every((other) => statuses.get(one)?.partners.includes(other)));
  const kept = topics.filter(isKept);
  const lost = topics.filter((topic) => !isKept(topic));
  return {
    kept: lost.length === 0,
    movesDeduplicationKeys: arePartners([...statuses.keys()], [...statuses.values()]),
    warnings: [...(await lagWarnings(cluster, kept)), ...warningsOf(kept, lost)],
    question: topics.some(({ ordered }) => ordered) ? 'Change the queues of ordered topics?' : null,
    around: (steps) =>
      kept.length === 0 || steps.length === 0
        ? [...steps]
        : [guardStep(cluster, kept), ...steps, switchStep(cluster, kept)],
    unmet: () => switching(cluster, kept),
  };
}

/** For all topics of a broker group that stops or begins to take sends. @param brokers all groups of the cluster */
export async function keepKeyOrderOf(
  admin: Administration,
  brokerName: string,
  brokers: readonly string[],
): Promise<KeyOrder> {
  const all = await admin.topics.list('application', [...new Set([brokerName, ...brokers])]);
  const topics = all.map(([topic, places]) => ({ topic, brokers: places.map((place) => place.brokerName) }));
  return keepKeyOrder(
    admin,
    topics.filter((topic) => topic.brokers.includes(brokerName)),
  );
}

/** By broker name. Each group is asked once, for any of its topics. */
async function statusesOf(
  cluster: Cluster,
  topics: readonly MovingTopic[],
): Promise<Map<string, KeyGuardStatus>> {
  const asked = new Map(topics.flatMap(({ topic, brokers }) => brokers.map((name) => [name, topic])));
  const answers = [...asked].map(
    async ([name, topic]) => [name, await guardStatus(cluster, name, topic)] as const,
  );
  return new Map(await Promise.all(answers));
}

async function lagWarnings(cluster: Cluster, topics: readonly MovingTopic[]): Promise<string[]> {
  const warnings = await mapConcurrently(topics, AT_ONCE, async ({ topic, brokers }) => {
    const all = await Promise.all(brokers.map((name) => guardStatus(cluster, name, topic)));
    return laggingRisks(topic, all);
  });
  return warnings.flat();
}

function warningsOf(kept: readonly MovingTopic[], lost: readonly MovingTopic[]): string[] {
  return [
    kept.length > 0 &&
      `sharding keys of ${namesOf(kept)} move to other queues. They keep their order with @ledgermq/client and the gRPC SDKs, ` +
        'but not with producers that choose the queue themselves, as with a MessageQueueSelector: ' +
        'stop those until the consumers have no lag',
    lost.length > 0 &&
      `sharding keys of ${namesOf(lost)} move to other queues, so new messages can overtake older ones: only broker groups of one ` +
        'LedgerMQ cluster keep their order. Stop the producers until the consumers have no lag',
  ].filter((warning) => warning !== false);
}

function guardStep(cluster: Cluster, topics: readonly MovingTopic[]): Step {
  return {
    description: `have the brokers keep the order of the keys of ${namesOf(topics)}`,
    async run(progress) {
      await mapConcurrently(topics, AT_ONCE, async (moving) => {
        const brokers = brokersOf(moving);
        progress(moving.topic);
        await Promise.all(brokers.map((name) => putGuard(cluster, name, moving.topic, brokers)));
      });
      // A switch that is under way may have begun without a group that has just been named.
      await awaitSwitch(cluster, topics, progress);
    },
  };
}

function switchStep(cluster: Cluster, topics: readonly MovingTopic[]): Step {
  return {
    description: 'wait until the keys have their new queues',
    run: (progress) => awaitSwitch(cluster, topics, progress),
  };
}

async function awaitSwitch(
  cluster: Cluster,
  topics: readonly MovingTopic[],
  progress: Progress,
): Promise<void> {
  await poll(cluster.ports.clock, GUARD_PATIENCE_MS, async (last) => {
    const [text] = await switching(cluster, topics);
    if (text === undefined) return true;
    if (last) throw new IncompleteError(`${text}; they continue by themselves, see \`ledgermq doctor\``);
    progress(text);
    return false;
  });
}

/** A broker group that has been removed since the plan is left out. One that is down shows in the state of the others. */
async function switching(cluster: Cluster, topics: readonly MovingTopic[]): Promise<string[]> {
  if (topics.length === 0) return [];
  cluster.forgetInfo();
  const { brokerAddrTable } = await cluster.info();
  const waiting = await mapConcurrently(topics, AT_ONCE, async (moving) => {
    const running = brokersOf(moving).filter((name) => brokerAddrTable.has(name));
    const all = await Promise.all(running.map((name) => guardStatus(cluster, name, moving.topic)));
    return all.some((status) => status.switching) ? [moving] : [];
  });
  return waiting.flat().length === 0
    ? []
    : [`the broker groups have not yet agreed on the queues of ${namesOf(waiting.flat())}`];
}

function brokersOf({ brokers, joining }: MovingTopic): string[] {
  return [...new Set(joining === undefined ? brokers : [...brokers, joining])];
}

function namesOf(topics: readonly MovingTopic[]): string {
  return listed(topics.map(({ topic }) => topic));
}
