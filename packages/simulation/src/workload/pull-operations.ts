import {
  createRequest,
  decodeOffsetHeader,
  decodePullResponseHeader,
  encodeMaxOffsetHeader,
  encodePullHeader,
  PullSysFlag,
  readRecords,
  RequestCode,
  ResponseCode,
  SysFlag,
  type MessageRecord,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientPorts } from './client-ports.ts';
import type { GroupRequests } from './group-requests.ts';
import { idOfText } from './message-text.ts';
import { drawQueue, queueName, type QueuePlace } from './topology.ts';

const TIMEOUT_MS = 3_000;
const SUSPEND_MS = 1_500;
const SUSPEND_CHANCE = 0.2;
/** Probability of reading old messages again, which are in cold segments. */
const REWIND_CHANCE = 0.15;
const COUNT_MAX = 32;

/** Reads messages and queue ends. */
export class PullOperations {
  readonly #ports: ClientPorts;
  readonly #requests: GroupRequests;
  /** The next offset of this client, by queue. */
  readonly #positions: Map<string, number> = new Map();
  #received: MessageRecord | null = null;

  constructor(ports: ClientPorts, requests: GroupRequests) {
    this.#ports = ports;
    this.#requests = requests;
  }

  /** The last message of the last response with messages. */
  get received(): MessageRecord | null {
    return this.#received;
  }

  async pull(): Promise<void> {
    const { random, topology, history } = this.#ports;
    const queue = drawQueue(topology, random);
    const name = queueName(queue);
    const position = this.#positions.get(name) ?? 0;
    const from = position > 0 && random.chance(REWIND_CHANCE) ? random.nextInt(position) : position;
    const operation = history.invoke('pull', { queue: name, from });
    const answer = await this.#requests.ask(queue.brokerName, this.#command(queue, from), TIMEOUT_MS);
    if (answer.type !== 'answered') {
      operation.fail([answer.reason]);
      return;
    }
    const { response } = answer;
    switch (response.code) {
      case ResponseCode.SUCCESS: {
        const header = decodePullResponseHeader(response.extFields);
        const entries = this.#entriesOf(queue, response.body);
        this.#positions.set(name, Math.max(position, header.nextBeginOffset));
        operation.ok({
          queue: name,
          from,
          entries,
          highWatermark: header.maxOffset,
          next: header.nextBeginOffset,
          // Returned messages are committed, but the master did not check for newer ones.
          strong: false,
        });
        return;
      }
      case ResponseCode.PULL_NOT_FOUND:
      case ResponseCode.PULL_OFFSET_MOVED: {
        const { maxOffset } = decodePullResponseHeader(response.extFields);
        operation.ok({ queue: name, from, entries: [], highWatermark: maxOffset });
        return;
      }
      case ResponseCode.PULL_RETRY_IMMEDIATELY:
        // A change of master has interrupted the pull.
        operation.ok({ queue: name, from, entries: [] });
        return;
      default:
        operation.fail([`code ${response.code}: ${response.remark ?? ''}`]);
    }
  }

  async maxOffset(): Promise<void> {
    const { random, topology, history } = this.#ports;
    const queue = drawQueue(topology, random);
    const name = queueName(queue);
    const header = encodeMaxOffsetHeader({
      topic: queue.topic,
      queueId: queue.queueId,
      brokerName: queue.brokerName,
      committed: true,
    });
    const operation = history.invoke('max-offset', { queue: name });
    const command = createRequest(RequestCode.GET_MAX_OFFSET, header);
    const answer = await this.#requests.ask(queue.brokerName, command, TIMEOUT_MS);
    if (answer.type !== 'answered') operation.fail([answer.reason]);
    else if (answer.response.code !== ResponseCode.SUCCESS) operation.fail([`code ${answer.response.code}`]);
    else operation.ok({ queue: name, offset: decodeOffsetHeader(answer.response.extFields).offset });
  }

  /** The ids of the records, after checking that each is complete, at its offset and unchanged. */
  #entriesOf(queue: QueuePlace, body: Buffer): [number, string][] {
    const records = readRecords(body);
    // An application that forwards a transactional message, with all its properties, begins another transaction.
    const ordinary = records.filter(({ sysFlag }) => (sysFlag & SysFlag.TRANSACTION_MASK) === 0);
    this.#received = ordinary.at(-1) ?? this.#received;
    const entries = records.map((record): [number, string] => {
      const id = idOfText(record.body);
      const place = `${queueName(queue)} at ${record.queueOffset}`;
      if (id === null) this.#ports.report('content', `${place} holds what nobody sent`);
      if (record.topic !== queue.topic || record.queueId !== queue.queueId)
        this.#ports.report('content', `${place}: a record of ${record.topic}/${record.queueId}`);
      return [record.queueOffset, id ?? '?'];
    });
    this.#ports.transactions.seen(entries.map(([, id]) => id));
    return entries;
  }

  #command(queue: QueuePlace, from: number): RemotingCommand {
    const { id, random } = this.#ports;
    const suspend = random.chance(SUSPEND_CHANCE);
    const header = encodePullHeader({
      consumerGroup: `pullers-of-${id}`,
      topic: queue.topic,
      queueId: queue.queueId,
      queueOffset: from,
      maxMsgNums: random.between(1, COUNT_MAX),
      sysFlag: PullSysFlag.subscription | (suspend ? PullSysFlag.suspend : 0),
      commitOffset: 0,
      suspendTimeoutMillis: suspend ? SUSPEND_MS : 0,
      subscription: '*',
      subVersion: 0,
      expressionType: 'TAG',
      maxMsgBytes: null,
      brokerName: queue.brokerName,
    });
    return createRequest(RequestCode.PULL_MESSAGE, header);
  }
}
