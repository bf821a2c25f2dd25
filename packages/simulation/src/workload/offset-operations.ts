import {
  CLIENT_ID,
  createRequest,
  decodeOffsetHeader,
  encodeMaxOffsetHeader,
  encodePullHeader,
  encodeQueryConsumerOffsetHeader,
  encodeResetOffsetHeader,
  encodeUpdateConsumerOffsetHeader,
  PullSysFlag,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientPorts } from './client-ports.ts';
import type { GroupRequests } from './group-requests.ts';
import { drawQueue, queueName, type QueuePlace } from './topology.ts';

const TIMEOUT_MS = 3_000;
/** Two consumer groups shared by all clients, so that their commits overlap. */
const GROUPS = ['readers-a', 'readers-b'];
/** Kinds of senders, with weights. */
const SENDERS = {
  /** A consumer that has lost the queue and never pulls. Its commits must not rewind the group. */
  former: 70,
  /** A consumer that seeks back: it pulls and then commits. Only the master knows whether others have pulled meanwhile. */
  seeking: 10,
  /** Moves the group to any offset, half of the time with a reset. */
  administrator: 14,
  /** Commits beyond the end of the queue, which must be rejected. */
  mistaken: 6,
} as const;
const BEYOND_END = 1_000_000;

type Sender = keyof typeof SENDERS;

/** Offsets of consumer groups: a register per group and queue. */
export class OffsetOperations {
  readonly #ports: ClientPorts;
  readonly #requests: GroupRequests;

  constructor(ports: ClientPorts, requests: GroupRequests) {
    this.#ports = ports;
    this.#requests = requests;
  }

  async commit(): Promise<void> {
    const { random, topology, id } = this.#ports;
    const queue = drawQueue(topology, random);
    const group = random.pick(GROUPS);
    const sender = random.weighted(SENDERS);
    const end = await this.#endOf(queue);
    if (end === null) return;
    const offset = random.nextInt(end + 1);
    switch (sender) {
      case 'former':
        return this.#commit(
          queue,
          group,
          offset,
          sender,
          commitRequest(queue, group, offset, `${id}-former`),
        );
      case 'seeking':
        await this.#requests.ask(queue.brokerName, pullRequest(queue, group, offset, id), TIMEOUT_MS);
        return this.#commit(queue, group, offset, sender, commitRequest(queue, group, offset, id));
      case 'administrator': {
        const command = random.chance(0.5)
          ? commitRequest(queue, group, offset, null)
          : resetRequest(queue, group, offset);
        return this.#commit(queue, group, offset, sender, command);
      }
      case 'mistaken':
        return this.#commitBeyond(queue, group, end + BEYOND_END);
    }
  }

  async #commit(
    queue: QueuePlace,
    group: string,
    offset: number,
    sender: Sender,
    command: RemotingCommand,
  ): Promise<void> {
    const { history, count } = this.#ports;
    const force = sender === 'seeking' ? 'perhaps' : sender === 'administrator';
    const operation = history.invoke('commit-offset', { group, queue: queueName(queue), offset, force });
    const answer = await this.#requests.ask(queue.brokerName, command, TIMEOUT_MS);
    if (answer.type === 'refused') operation.fail([answer.reason]);
    else if (answer.type === 'unknown') operation.info([answer.reason]);
    else if (answer.response.code === ResponseCode.SUCCESS) {
      count(`client: offset committed, ${sender}`);
      operation.ok({ group, queue: queueName(queue), offset });
    } else operation.info([`code ${answer.response.code}`]);
  }

  /** Not recorded in the history: if such an offset is read later, it was never committed. */
  async #commitBeyond(queue: QueuePlace, group: string, offset: number): Promise<void> {
    const command = commitRequest(queue, group, offset, null);
    const answer = await this.#requests.ask(queue.brokerName, command, TIMEOUT_MS);
    if (answer.type === 'answered' && answer.response.code === ResponseCode.SUCCESS)
      this.#ports.report('offset-beyond-end', `${group} committed ${offset} of ${queueName(queue)}`);
  }

  /** An offset that the queue once had always exists. */
  async #endOf({ topic, queueId, brokerName }: QueuePlace): Promise<number | null> {
    const header = encodeMaxOffsetHeader({ topic, queueId, brokerName, committed: true });
    const command = createRequest(RequestCode.GET_MAX_OFFSET, header);
    const answer = await this.#requests.ask(brokerName, command, TIMEOUT_MS);
    if (answer.type !== 'answered' || answer.response.code !== ResponseCode.SUCCESS) return null;
    return decodeOffsetHeader(answer.response.extFields).offset;
  }

  async query(): Promise<void> {
    const { random, topology, history } = this.#ports;
    const queue = drawQueue(topology, random);
    const group = random.pick(GROUPS);
    const operation = history.invoke('query-offset', { group, queue: queueName(queue) });
    const header = encodeQueryConsumerOffsetHeader({
      consumerGroup: group,
      topic: queue.topic,
      queueId: queue.queueId,
      setZeroIfNotFound: false,
      brokerName: queue.brokerName,
    });
    const command = createRequest(RequestCode.QUERY_CONSUMER_OFFSET, header);
    const answer = await this.#requests.ask(queue.brokerName, command, TIMEOUT_MS);
    if (answer.type !== 'answered') {
      operation.fail([answer.reason]);
      return;
    }
    const { response } = answer;
    if (response.code === ResponseCode.SUCCESS || response.code === ResponseCode.QUERY_NOT_FOUND) {
      const found = response.code === ResponseCode.SUCCESS;
      operation.ok({ offset: found ? decodeOffsetHeader(response.extFields).offset : null });
    } else {
      operation.fail([`code ${response.code}`]);
    }
  }
}

function commitRequest(
  { topic, queueId, brokerName }: QueuePlace,
  consumerGroup: string,
  commitOffset: number,
  clientId: string | null,
): RemotingCommand {
  const header = { consumerGroup, topic, queueId, commitOffset, brokerName, clientId };
  return createRequest(RequestCode.UPDATE_CONSUMER_OFFSET, encodeUpdateConsumerOffsetHeader(header));
}

function resetRequest({ topic, queueId }: QueuePlace, group: string, offset: number): RemotingCommand {
  const header = { topic, group, timestamp: -1, force: true, queueId, offset };
  return createRequest(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, encodeResetOffsetHeader(header));
}

function pullRequest(
  { topic, queueId, brokerName }: QueuePlace,
  consumerGroup: string,
  queueOffset: number,
  clientId: string,
): RemotingCommand {
  const header = encodePullHeader({
    consumerGroup,
    topic,
    queueId,
    queueOffset,
    maxMsgNums: 1,
    sysFlag: PullSysFlag.subscription,
    commitOffset: 0,
    suspendTimeoutMillis: 0,
    subscription: '*',
    subVersion: 0,
    expressionType: 'TAG',
    maxMsgBytes: null,
    brokerName,
  });
  // Binary, because the scanner for JSON headers ignores the client id that another replica would add.
  const command = createRequest(RequestCode.PULL_MESSAGE, { ...header, [CLIENT_ID]: clientId });
  return { ...command, serializeType: 1 };
}
