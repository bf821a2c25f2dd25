import { asError } from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { MASTER_ID, RequestCode, ResponseCode, type BrokerGroupView } from '@ledgermq/protocol';
import { changeCluster } from '../admin-ports/cluster-state.ts';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Step, Task } from '../task/task.ts';
import { unlessActive, unlessGroupsCopied, unlessSpread } from './end-state.ts';
import { unlessDivided } from './limit-steps.ts';
import { newGroup, settingsToCopy, type GroupWishes, type NewGroup } from './plans.ts';
import {
  findGroup,
  graceStep,
  otherGroups,
  readScaling,
  routesGoneStep,
  scalingChange,
  setState,
  WAIT_MS,
  type Scaling,
  type ScalingAccess,
} from './scaling.ts';
import {
  chosenTopics,
  consumerGroupsStep,
  lastLimitSteps,
  spreadSteps,
  spreadTask,
  type TopicChoice,
} from './spread.ts';

export function addBrokerGroup(
  access: ScalingAccess,
  name: string,
  options: GroupWishes & TopicChoice,
): Change {
  return scalingChange(
    access,
    'brokers add',
    (scaling) => topicNames(scaling, name, options),
    (scaling) => addTask(scaling, name, options),
  );
}

export function spreadTopics(access: ScalingAccess, name: string, choice: TopicChoice): Change {
  return scalingChange(
    access,
    'brokers spread',
    (scaling) => topicNames(scaling, name, choice),
    async (scaling) => {
      const topics = await topicNames(scaling, name, choice);
      const task = await spreadTask(scaling, name, choice);
      return {
        ...task,
        unmet: async () => [
          ...(await unlessSpread(scaling, name, topics)),
          ...((await task.unmet?.()) ?? []),
        ],
      };
    },
  );
}

async function topicNames(scaling: Scaling, name: string, choice: TopicChoice): Promise<readonly string[]> {
  return choice.allTopics === true
    ? (await chosenTopics(scaling, name, choice, false)).topics
    : (choice.topics ?? []);
}

/** The group is created as `retiring`, which keeps clients away until it has the settings of the others. */
async function addTask(scaling: Scaling, name: string, options: GroupWishes & TopicChoice): Promise<Task> {
  const { state } = scaling;
  const existing = findGroup(state, name);
  if (existing !== undefined) await requireSame(scaling, existing, options);
  const isActive = existing?.state === 'active';
  const { topics, spreads, warnings } = await chosenTopics(scaling, name, options, isActive);
  const spreading = await spreadSteps(scaling, name, spreads);
  const [model] = otherGroups(state, name, 'active');
  const steps = existing === undefined ? [creationStep(scaling, newGroup(state, name, options))] : [];
  // A consumer that has not seen the queues disappear would go on at its old offsets.
  if (state.removed?.groups.includes(name) === true)
    steps.unshift(routesGoneStep(scaling, name), graceStep(scaling, `the clients of the former ${name}`));
  if (!isActive) {
    steps.push(masterStep(scaling, name));
    if (model !== undefined) steps.push(settingsStep(scaling, model, name));
    steps.push(consumerGroupsStep(scaling, name));
    steps.push({ description: `activate ${name}`, run: () => setState(scaling, name, 'active') });
  }
  const queues =
    topics.length > 0
      ? ` and has queues of ${listed(topics)}`
      : '; `ledgermq brokers spread` gives it queues of existing topics';
  return {
    title: `add the broker group ${name}`,
    // The first step of spreading copies the consumer groups.
    steps: [
      ...steps,
      ...spreading.steps.slice(isActive ? 0 : 1),
      ...(await lastLimitSteps(scaling, name, topics, spreads)),
    ],
    warnings: [...warnings, ...spreading.order.warnings],
    question: spreading.order.question,
    unmet: async () => [
      ...(await unlessActive(await readScaling(scaling), name)),
      ...(isActive ? [] : await unlessGroupsCopied(scaling, name)),
      ...(await unlessSpread(scaling, name, topics)),
      ...(await unlessDivided(await readScaling(scaling), { topics })),
      ...(await spreading.order.unmet()),
    ],
    result: () => ({ fields: { brokerName: name, topics }, sentence: `${name} is active${queues}` }),
  };
}

/** @throws CommandError unless an earlier run of this command may have created the group */
async function requireSame(
  { admin }: Scaling,
  { brokerName, members, state }: BrokerGroupView,
  { nodes }: GroupWishes,
): Promise<void> {
  const ids = members.map(({ id }) => id).sort();
  if (nodes !== undefined && nodes.toSorted().join() !== ids.join())
    throw new CommandError(`${brokerName} exists already, on ${ids.join(', ')}`);
  if (
    state === 'active' ||
    !(await admin.cluster.info()).brokerAddrTable.get(brokerName)?.brokerAddrs.has(MASTER_ID)
  )
    return;
  const { closed } = await admin.brokers.retirement(brokerName);
  if (closed || (await admin.topics.list('application', [brokerName])).length > 0)
    throw new CommandError(
      `${brokerName} is retiring; \`ledgermq brokers retire ${brokerName} --cancel\` calls that off`,
    );
}

function creationStep({ ports }: Scaling, group: NewGroup): Step {
  const { brokerName, members, preferredLeader, advertisedAddress } = group;
  const address = advertisedAddress === undefined ? '' : `, advertised as ${advertisedAddress}`;
  return {
    description: `create ${brokerName} on ${members.join(', ')}, preferably with its master on ${preferredLeader}${address}`,
    run: () => changeCluster(ports, 'POST', '/groups', { ...group, state: 'retiring' }),
  };
}

/** Asks at the address in the routes, which may be that of a gateway. */
function masterStep({ ports, admin: { cluster } }: Scaling, name: string): Step {
  const obstacle = async (): Promise<string | null> => {
    cluster.forgetInfo();
    const address = (await cluster.info()).brokerAddrTable.get(name)?.brokerAddrs.get(MASTER_ID);
    if (address === undefined) return `${name} has not registered a master`;
    try {
      const { code, remark } = await cluster.askServer(address, RequestCode.LEDGERMQ_GET_RETIREMENT);
      return code === ResponseCode.SUCCESS ? null : `${address} responds: ${remark ?? code}`;
    } catch (error) {
      return `${name} cannot be reached at ${address}: ${asError(error).message}`;
    }
  };
  return {
    description: `wait until clients can reach the master of ${name}`,
    async run(progress) {
      await ports.poll(WAIT_MS, async (last) => {
        const text = await obstacle();
        if (text === null) return true;
        if (last) throw new CommandError(`${text}; see \`ledgermq status\`, and run the command again`);
        progress(text);
        return false;
      });
    },
  };
}

function settingsStep({ admin: { brokers } }: Scaling, model: string, name: string): Step {
  return {
    description: `copy the settings that can change at run time from ${model}`,
    async run() {
      const changes = settingsToCopy(await brokers.settings(model), await brokers.settings(name));
      if (changes.size > 0) await brokers.changeSettings(name, changes);
    },
  };
}
