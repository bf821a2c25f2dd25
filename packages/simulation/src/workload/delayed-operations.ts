import { sleep } from '@ledgermq/platform';
import {
  createRequest,
  decodeSendResponseHeader,
  encodeProperties,
  RequestCode,
  ResponseCode,
  SysFlag,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientPorts } from './client-ports.ts';
import type { GroupRequests } from './group-requests.ts';
import { messageText } from './message-text.ts';
import { sendRequest } from './raw-requests.ts';
import { DELAYED_TOPIC } from './topology.ts';

/** `messageDelayLevel` of the simulated brokers. */
export const DELAY_LEVELS = '1s 2s 3s 5s 8s';
export const LEVELS_MS: readonly number[] = [1_000, 2_000, 3_000, 5_000, 8_000];
const TIMER_MS_MAX = 10_000;

const TIMEOUT_MS = 3_000;
const ATTEMPTS_MAX = 6;
const PAUSE_MS = 100;
/** Probability that an acknowledged message is sent again, as after a lost response. */
const REPEAT_CHANCE = 0.15;
/** Probability that a message is recalled soon after it was sent. */
const RECALL_CHANCE = 0.2;

/** Sends delayed messages until they are acknowledged, and recalls some. Each must be delivered once, and not early. */
export class DelayedOperations {
  readonly #ports: ClientPorts;
  readonly #requests: GroupRequests;
  #sent = 0;

  constructor(ports: ClientPorts, requests: GroupRequests) {
    this.#ports = ports;
    this.#requests = requests;
  }

  async send(): Promise<void> {
    const { id, random, topology, delayed } = this.#ports;
    const { brokerName } = random.pick(topology.groups);
    const level = random.chance(0.5) ? random.between(1, LEVELS_MS.length) : null;
    const delayMs = level === null ? random.between(1, TIMER_MS_MAX) : (LEVELS_MS[level - 1] ?? 0);
    const asked: [string, string] =
      level === null ? ['TIMER_DELAY_MS', String(delayMs)] : ['DELAY', String(level)];
    const messageId = `${id}-d${(this.#sent += 1)}`;
    const name = `${brokerName}/${messageId}`;
    const send = delayed.send('send-delayed', DELAYED_TOPIC, name, delayMs);
    delayed.open += 1;
    const response = await this.#store(brokerName, this.#command(messageId, asked));
    if (response !== null) {
      send.ok(null);
      const { recallHandle } = decodeSendResponseHeader(response.extFields);
      if (recallHandle !== null && random.chance(RECALL_CHANCE))
        await this.#recall(brokerName, name, recallHandle);
    }
    delayed.open -= 1;
  }

  /** Returns the last acknowledgement, if any. */
  async #store(brokerName: string, command: RemotingCommand): Promise<RemotingCommand | null> {
    const { random, clock, count, draining } = this.#ports;
    let response: RemotingCommand | null = null;
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
      const answer = await this.#requests.ask(brokerName, command, TIMEOUT_MS);
      if (answer.type === 'answered' && answer.response.code === ResponseCode.SUCCESS) {
        response = answer.response;
        if (draining() || !random.chance(REPEAT_CHANCE)) return response;
      }
      if (draining()) return response;
      count('client: delayed send repeated');
      await sleep(clock, random.exponential(PAUSE_MS));
    }
    return response;
  }

  async #recall(brokerName: string, id: string, recallHandle: string): Promise<void> {
    const recall = this.#ports.delayed.recorder.invoke('recall', { id });
    const command = createRequest(RequestCode.RECALL_MESSAGE, { topic: DELAYED_TOPIC, recallHandle });
    const answer = await this.#requests.ask(brokerName, command, TIMEOUT_MS);
    if (answer.type !== 'answered') return;
    const recalled = answer.response.code === ResponseCode.SUCCESS;
    if (recalled) recall.ok(null);
    else recall.fail([`code ${answer.response.code}`]);
    this.#ports.count(recalled ? 'client: delayed message recalled' : 'client: recall came too late');
  }

  #command(messageId: string, asked: readonly [string, string]): RemotingCommand {
    const { id, random, clock, parameters } = this.#ports;
    const header = {
      producerGroup: `delayed-producers-of-${id}`,
      topic: DELAYED_TOPIC,
      sysFlag: SysFlag.UNIQ_KEY_PER_SEND,
      bornTimestamp: clock.now(),
      properties: encodeProperties(new Map([['UNIQ_KEY', messageId], asked])),
    };
    const body = Buffer.from(messageText(messageId, random.nextInt(parameters.bodyBytesMax)));
    return sendRequest(header, body);
  }
}
