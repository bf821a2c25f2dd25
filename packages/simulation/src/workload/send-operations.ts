import { sleep } from '@ledgermq/platform';
import {
  decodeSendResponseHeader,
  encodeProperties,
  ResponseCode,
  SysFlag,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientPorts } from './client-ports.ts';
import type { GroupRequests } from './group-requests.ts';
import { messageText } from './message-text.ts';
import { sendRequest } from './raw-requests.ts';
import { drawQueue, queueName, type QueuePlace } from './topology.ts';

const TIMEOUT_MS = 3_000;
const ATTEMPTS_MAX = 6;
const PAUSE_MS = 100;
/** Probability that an acknowledged message is sent again, as after a lost response. */
const REPEAT_CHANCE = 0.15;

/** Probability that a send repeats an earlier message, whatever has happened since. */
const LATE_CHANCE = 0.1;
const REMEMBERED_MAX = 32;

interface SentMessage {
  readonly queue: QueuePlace;
  readonly messageId: string;
  readonly command: RemotingCommand;
}

/**
 * Sends of a client that declares its UNIQ_KEYs unique. They are retried until they are acknowledged, and sometimes
 * repeated, immediately or much later. Each must be stored once.
 */
export class SendOperations {
  readonly #ports: ClientPorts;
  readonly #requests: GroupRequests;
  readonly #remembered: SentMessage[] = [];
  #sent = 0;

  constructor(ports: ClientPorts, requests: GroupRequests) {
    this.#ports = ports;
    this.#requests = requests;
  }

  async send(): Promise<void> {
    const { random, clock, count, draining } = this.#ports;
    const late = this.#remembered.length > 0 && random.chance(LATE_CHANCE);
    const { queue, messageId, command } = late ? random.pick(this.#remembered) : this.#newMessage();
    if (late) count('client: send repeated late');
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
      const acknowledged = await this.#attempt(queue, messageId, command);
      if (attempt > 1) count('client: repeated send');
      if (draining() || (acknowledged && !random.chance(REPEAT_CHANCE))) return;
      await sleep(clock, random.exponential(PAUSE_MS));
    }
  }

  #newMessage(): SentMessage {
    const { id, random, topology } = this.#ports;
    const queue = drawQueue(topology, random);
    const messageId = `${id}-${(this.#sent += 1)}`;
    const message = { queue, messageId, command: this.#command(queue, messageId) };
    if (this.#remembered.length === REMEMBERED_MAX) this.#remembered.shift();
    this.#remembered.push(message);
    return message;
  }

  async #attempt(queue: QueuePlace, messageId: string, command: RemotingCommand): Promise<boolean> {
    const name = queueName(queue);
    const operation = this.#ports.history.invoke('send', [name, messageId, null]);
    const answer = await this.#requests.ask(queue.brokerName, command, TIMEOUT_MS);
    if (answer.type === 'unknown') operation.info([answer.reason]);
    else if (answer.type === 'refused') operation.fail([answer.reason]);
    else if (answer.response.code === ResponseCode.SUCCESS) {
      const { queueOffset, queueId } = decodeSendResponseHeader(answer.response.extFields);
      if (queueId !== queue.queueId)
        this.#ports.report('answers', `${messageId} was sent to ${name} and stored in ${queueId}`);
      operation.ok([name, messageId, queueOffset]);
      return true;
    } else operation.info([`code ${answer.response.code}`]);
    return false;
  }

  #command(queue: QueuePlace, messageId: string): RemotingCommand {
    const { id, random, clock, parameters } = this.#ports;
    const header = {
      producerGroup: `raw-producers-of-${id}`,
      topic: queue.topic,
      defaultTopicQueueNums: parameters.queuesPerTopic,
      queueId: queue.queueId,
      sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
      bornTimestamp: clock.now(),
      properties: encodeProperties(
        new Map([
          ['UNIQ_KEY', messageId],
          ['KEYS', messageId],
          ['TAGS', random.pick(['a', 'b'])],
        ]),
      ),
    };
    const body = Buffer.from(messageText(messageId, random.nextInt(parameters.bodyBytesMax)));
    return sendRequest(header, body);
  }
}
