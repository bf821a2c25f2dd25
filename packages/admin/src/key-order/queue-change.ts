import {
  guardStatus,
  type Administration,
  type Cluster,
  type TopicOnBroker,
} from '@ledgermq/client/internal';
import { listed, sleep } from '@ledgermq/platform';
import { routedWriteQueues } from '@ledgermq/protocol';
import { CommandError, UnconsumedError } from '../errors.ts';
import type { Step } from '../task/task.ts';
import { keepKeyOrder } from './keep-order.ts';

export interface QueueChange {
  readonly topic: string;
  /** Both for all broker groups of the topic. */
  readonly before: readonly TopicOnBroker[];
  readonly after: readonly TopicOnBroker[];
  /** Store `after`. */
  readonly write: readonly Step[];
}

export interface QueueChangePlan {
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
  unmet(): Promise<string[]>;
}

const CHECK_MS = 250;
/** Consumers that pull commit their offsets every 5 s. */
const STALLED_MS = 12_000;

/** Keeps the order of keys through a change of a topic. Queues that it removes stay readable until they are consumed. */
export async function planQueueChange(
  admin: Administration,
  { topic, before, after, write }: QueueChange,
): Promise<QueueChangePlan> {
  const earlier = new Map(before.map((place) => [place.brokerName, place]));
  const moves =
    before.length > 0 && after.some((place) => writable(place) !== writable(earlier.get(place.brokerName)));
  const brokers = after.map(({ brokerName }) => brokerName);
  // A topic that takes no sends has no queues to which its keys could move.
  const isWritten = [before, after].every((places) => places.some((place) => writable(place) > 0));
  const down = moves ? await groupsDown(admin.cluster, topic, brokers) : [];
  if (down.length > 0 && isWritten)
    throw new CommandError(
      `${listed(down)} has queues of ${topic} and is down, so its keys cannot be moved in order; start it first`,
    );
  const order = await keepKeyOrder(admin, moves && down.length === 0 ? [{ topic, brokers }] : []);
  const shrinking = after.filter(
    ({ brokerName, config }) =>
      config.writeQueueNums <= config.readQueueNums &&
      config.readQueueNums < (earlier.get(brokerName)?.config.readQueueNums ?? 0),
  );
  const joining = moves && order.kept ? after.filter(({ brokerName }) => !earlier.has(brokerName)) : [];
  const steps = joining.map((place) => joiningStep(admin, place));
  if (shrinking.length === 0 || !order.kept) steps.push(...order.around(write));
  else {
    const interim = after.map(({ brokerName, config }) => {
      const readQueueNums = Math.max(
        config.readQueueNums,
        earlier.get(brokerName)?.config.readQueueNums ?? 0,
      );
      return { brokerName, config: { ...config, readQueueNums } };
    });
    const stop = {
      description: 'stop sends to the queues that are removed',
      run: () => admin.topics.put(interim),
    };
    steps.push(...order.around(moves ? [stop] : []), drainStep(admin.cluster, topic, shrinking), ...write);
  }
  return { steps, warnings: isWritten ? order.warnings : [], unmet: () => order.unmet() };
}

async function groupsDown({ routes }: Cluster, topic: string, running: readonly string[]): Promise<string[]> {
  const { absent } = await routes.lookUp(topic);
  return [...absent].flatMap(([name, queues]) => (queues === null || running.includes(name) ? [] : name));
}

function writable(place: TopicOnBroker | undefined): number {
  return place === undefined ? 0 : routedWriteQueues(place.config);
}

/** A broker group can guard only a topic that it has. */
function joiningStep({ topics }: Administration, { brokerName, config }: TopicOnBroker): Step {
  return {
    description: `prepare ${config.topicName} on ${brokerName}`,
    run: () => topics.put([{ brokerName, config: { ...config, perm: 0 } }], Object.keys(config.attributes)),
  };
}

/** Waits for as long as the consumers advance. */
function drainStep(cluster: Cluster, topic: string, places: readonly TopicOnBroker[]): Step {
  const { clock } = cluster.ports;
  const unreadOn = async ({ brokerName, config }: TopicOnBroker): Promise<string[]> => {
    const { unread } = await guardStatus(cluster, brokerName, topic, config.readQueueNums);
    return unread === null ? [] : [`${unread} on ${brokerName}`];
  };
  return {
    description: 'wait until the queues that are removed have been consumed',
    async run(progress) {
      for (let last = '', movedAt = 0; ; await sleep(clock, CHECK_MS)) {
        const text = (await Promise.all(places.map(unreadOn))).flat().join('; ');
        if (text === '') return;
        if (text !== last) [last, movedAt] = [text, clock.monotonic()];
        if (clock.monotonic() - movedAt >= STALLED_MS)
          throw new UnconsumedError(
            `${text}. The queues to remove get no new messages and stay readable; run the command again when they are consumed`,
          );
        progress(text);
      }
    },
  };
}
