import { sleep } from '@ledgermq/platform';
import {
  createRequest,
  encodeEndTransactionHeader,
  encodeProperties,
  MessageProperty,
  RequestCode,
  ResponseCode,
  SysFlag,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { AnyNodeRequests } from './any-node-requests.ts';
import type { ClientPorts } from './client-ports.ts';
import { LEVELS_MS } from './delayed-operations.ts';
import { messageText } from './message-text.ts';
import {
  BEYOND_RUN_MS,
  DEAD_LETTER_TOPIC,
  FAILING_GROUP,
  FLEETING_TOPIC,
  GROWING_TOPIC,
  QUEUES_MAX,
  RETRY_TOPIC,
  type Promised,
  type PromiseKind,
  type Promises,
} from './promises.ts';
import { putTopicRequest, sendRequest } from './raw-requests.ts';

type Pair = readonly [name: string, value: string];

interface Delay {
  readonly ms: number;
  readonly asked: readonly Pair[];
}

const NO_DELAY: Delay = { ms: 0, asked: [] };
/** No member of this group is ever connected, so nobody is asked about its transactions. */
const PRODUCER_GROUP = 'feature-producers';
const ATTEMPTS = 3;
const TIMER_MS_MAX = 35_000;
/** Mean time between a send and its recall, or the decision about its transaction, ms. */
const HESITATION_MS = 4_000;
const BULK_BYTES = 2_048;
const KEYS = 5;
/** Legal values of a property. */
const NOTES: readonly string[] = [
  'plain',
  'plain',
  '订单 café',
  ' ',
  'a=b;c\n',
  '😀'.repeat(40),
  'ü'.repeat(500),
];
/** With the properties that the broker adds, it exceeds the limit in bytes, but not in characters. */
const LONGEST_NOTE = 'ü'.repeat(20) + 'x'.repeat(32_502);
const LONGEST_NOTE_CHANCE = 0.002;

/** Uses the features of a broker group, alone and combined, and records what was promised. */
export class FeatureOperations {
  readonly #ports: ClientPorts;
  readonly #requests: AnyNodeRequests;
  readonly #promises: Promises;
  /** The decisions about all acknowledged half messages. */
  readonly #decisions: RemotingCommand[] = [];
  readonly #keyed: boolean;
  #queues = 1;
  #sent = 0;

  /** @param keyed whether most messages get a sharding key */
  constructor(ports: ClientPorts, requests: AnyNodeRequests, promises: Promises, keyed: boolean = false) {
    this.#keyed = keyed;
    this.#ports = ports;
    this.#requests = requests;
    this.#promises = promises;
  }

  async send(): Promise<void> {
    await this.#store(this.#begin('send', this.#drawTopic(), NO_DELAY), []);
  }

  /** A large message for this node, without another attempt. */
  async bulk(node: number, delayed: boolean): Promise<void> {
    const delay = delayed ? timerOf(BEYOND_RUN_MS) : NO_DELAY;
    const promised = this.#begin(delayed ? 'delay' : 'send', GROWING_TOPIC, delay, 'bulk');
    const response = await this.#requests.ask(this.#command(promised, delay.asked, BULK_BYTES), node);
    if (response?.code === ResponseCode.SUCCESS) promised.operation.ok(null);
  }

  async delay(): Promise<void> {
    const { random } = this.#ports;
    const delay = this.#drawDelay();
    const topic = random.chance(0.1) ? RETRY_TOPIC : this.#drawTopic();
    // Retry topics are not deduplicated, so a repetition would be a second message.
    await this.#store(this.#begin('delay', topic, delay), delay.asked, topic === RETRY_TOPIC ? 1 : ATTEMPTS);
  }

  async recall(): Promise<void> {
    const { random, clock, count } = this.#ports;
    const delay = timerOf(random.between(1, TIMER_MS_MAX));
    const promised = this.#begin('delay', this.#drawTopic(), delay);
    // An attempt that is still on its way could be stored after the recall.
    const response = await this.#store(promised, delay.asked, 1);
    const recallHandle = response?.extFields['recallHandle'];
    if (recallHandle === undefined) return;
    if (random.chance(0.5)) await sleep(clock, random.exponential(HESITATION_MS));
    const recall = this.#promises.recorder.invoke('recall', { id: promised.name });
    const command = createRequest(RequestCode.RECALL_MESSAGE, { topic: promised.topic, recallHandle });
    if ((await this.#requests.insist(command, ATTEMPTS)) === null) return;
    recall.ok(null);
    count('client: delayed message recalled');
  }

  /** After a rollback the application may try the same message again. */
  async transaction(): Promise<void> {
    const { random, count } = this.#ports;
    const delay = random.chance(0.3) ? this.#drawDelay() : NO_DELAY;
    const promised = this.#begin('transaction', this.#drawTopic(), delay);
    const asked: Pair[] = [...delay.asked, ['TRAN_MSG', 'true'], ['PGROUP', PRODUCER_GROUP]];
    const command = this.#command(promised, asked, this.#drawBytes(), SysFlag.TRANSACTION_PREPARED);
    while ((await this.#attempt(promised, command)) === 'rolled back' && random.chance(0.7))
      count('client: message tried again after a rollback');
  }

  /** Stands in for the checks of the broker, which a producer would answer in the end. */
  async repeatDecisions(): Promise<void> {
    await Promise.all(this.#decisions.map((command) => this.#requests.ask(command)));
  }

  /** A consumer fails a message, for the last time or not. */
  async sendBack(): Promise<void> {
    const { random, clock } = this.#ports;
    const sent = this.#begin('send', GROWING_TOPIC, NO_DELAY);
    const response = await this.#store(sent, []);
    if (response === null) return;
    await sleep(clock, random.exponential(HESITATION_MS / 4));
    const level = random.chance(0.25) ? -1 : random.between(1, LEVELS_MS.length);
    const promised = this.#promises.begin({
      ...sent,
      kind: level < 0 ? 'dead-letter' : 'retry',
      topic: level < 0 ? DEAD_LETTER_TOPIC : RETRY_TOPIC,
      delayMs: LEVELS_MS[level - 1] ?? 0,
    });
    const command = createRequest(RequestCode.CONSUMER_SEND_MSG_BACK, {
      offset: String(addressOf(response)),
      group: FAILING_GROUP,
      delayLevel: String(level),
      maxReconsumeTimes: '16',
    });
    if ((await this.#requests.insist(command, ATTEMPTS)) !== null) promised.operation.ok(null);
  }

  async grow(): Promise<void> {
    const queues = this.#queues + 1;
    if (queues <= QUEUES_MAX && (await this.#putTopic(GROWING_TOPIC, queues))) this.#queues = queues;
  }

  async recreate(): Promise<void> {
    const deletion = this.#promises.recorder.invoke('drop', { topic: FLEETING_TOPIC });
    const command = createRequest(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: FLEETING_TOPIC });
    if ((await this.#requests.insist(command, 1)) !== null) {
      deletion.ok(null);
      this.#ports.count('client: topic deleted');
    }
    await this.#putTopic(FLEETING_TOPIC, 1);
  }

  async #attempt(promised: Promised, half: RemotingCommand): Promise<'rolled back' | 'ended'> {
    const { random, clock } = this.#ports;
    const response = await this.#requests.insist(half, 1);
    if (response === null) return 'ended';
    const commits = random.chance(0.6);
    // Only the half message that is committed may arrive.
    if (commits) promised.operation.ok(null);
    if (random.chance(0.4)) await sleep(clock, random.exponential(HESITATION_MS));
    if (commits) this.#promises.commit(promised.name);
    const header = encodeEndTransactionHeader({
      producerGroup: PRODUCER_GROUP,
      tranStateTableOffset: Number(response.extFields['queueOffset']),
      commitLogOffset: addressOf(response),
      decision: commits ? 'commit' : 'rollback',
      fromTransactionCheck: false,
      msgId: promised.id,
    });
    const decision = createRequest(RequestCode.END_TRANSACTION, header);
    this.#decisions.push(decision);
    const done = (await this.#requests.insist(decision, ATTEMPTS)) !== null;
    return done && !commits ? 'rolled back' : 'ended';
  }

  async #store(
    promised: Promised,
    asked: readonly Pair[],
    attempts: number = ATTEMPTS,
  ): Promise<RemotingCommand | null> {
    const response = await this.#requests.insist(this.#command(promised, asked, this.#drawBytes()), attempts);
    if (response !== null) promised.operation.ok(null);
    return response;
  }

  #begin(kind: PromiseKind, topic: string, { ms }: Delay, note: string = this.#drawNote()): Promised {
    const id = `${this.#ports.id}-f${(this.#sent += 1)}`;
    return this.#promises.begin({ id, kind, topic, delayMs: ms, note });
  }

  #command(
    { id, topic, note }: Promised,
    asked: readonly Pair[],
    bytes: number,
    sysFlag: number = SysFlag.UNIQ_KEY_PER_SEND,
  ): RemotingCommand {
    const { random, clock } = this.#ports;
    const hasKey = this.#keyed && note !== LONGEST_NOTE && bytes !== BULK_BYTES;
    const key: Pair[] = hasKey ? [[MessageProperty.SHARDING_KEY, `key-${random.nextInt(KEYS)}`]] : [];
    const header = {
      producerGroup: PRODUCER_GROUP,
      topic,
      queueId: topic === GROWING_TOPIC ? random.nextInt(this.#queues) : 0,
      sysFlag,
      bornTimestamp: clock.now(),
      properties: encodeProperties(new Map([['UNIQ_KEY', id], ['note', note], ...key, ...asked])),
    };
    return sendRequest(header, Buffer.from(messageText(id, bytes)));
  }

  async #putTopic(topic: string, queues: number): Promise<boolean> {
    return (await this.#requests.insist(putTopicRequest(topic, queues), ATTEMPTS)) !== null;
  }

  #drawTopic(): string {
    return this.#ports.random.chance(0.2) ? FLEETING_TOPIC : GROWING_TOPIC;
  }

  #drawDelay(): Delay {
    const { random } = this.#ports;
    if (random.chance(0.03)) return timerOf(BEYOND_RUN_MS);
    if (random.chance(0.7)) return timerOf(random.between(1, TIMER_MS_MAX));
    const level = random.between(1, LEVELS_MS.length);
    return { ms: LEVELS_MS[level - 1] ?? 0, asked: [['DELAY', String(level)]] };
  }

  #drawNote(): string {
    const { random } = this.#ports;
    return random.chance(LONGEST_NOTE_CHANCE) ? LONGEST_NOTE : random.pick(NOTES);
  }

  #drawBytes(): number {
    const { random, parameters } = this.#ports;
    return random.nextInt(parameters.bodyBytesMax);
  }
}

function timerOf(ms: number): Delay {
  return { ms, asked: [['TIMER_DELAY_MS', String(ms)]] };
}

/** The log address in the message id of a response to a send. */
function addressOf({ extFields }: RemotingCommand): number {
  return Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16);
}
