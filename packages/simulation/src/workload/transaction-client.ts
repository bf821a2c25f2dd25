import {
  MQError,
  type LocalTransactionState,
  type MessageInit,
  type TransactionMQProducer,
} from '@ledgermq/client';
import { createTransactionProducer } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Program } from '../machines/program-host.ts';
import type { ClientPorts } from './client-ports.ts';
import { clientPortsOf } from './client-process.ts';
import { idOfText, messageText } from './message-text.ts';
import { Pace } from './pace.ts';
import { drawQueue, queueName } from './topology.ts';
import type { LocalDecision } from './transaction-ledger.ts';

const WORKERS = 2;
const GROUP = 'transaction-producers';
const POLL_ROUTES_MS = 2_000;
const HEARTBEAT_MS = 5_000;
const SEND_TIMEOUT_MS = 3_000;
const RETRY_DEADLINE_MS = 10_000;
/** Mean time of a local transaction. */
const WORK_MS = 20;
const ROLLBACK_CHANCE = 0.3;
/** Probability that the broker is not told the result of a local transaction. */
const SILENCE_CHANCE = 0.2;

const STATES: Readonly<Record<LocalDecision, LocalTransactionState>> = {
  committed: 'COMMIT_MESSAGE',
  'rolled back': 'ROLLBACK_MESSAGE',
};

/** A member of a group that sends messages in transactions with the production client. It may die at any point. */
export class TransactionClient implements Program {
  readonly #ports: ClientPorts;
  readonly #producer: TransactionMQProducer;
  readonly #pace: Pace;
  #sent = 0;

  constructor(ports: ClientPorts) {
    const { id, life, topology } = ports;
    this.#ports = ports;
    this.#producer = createTransactionProducer(
      GROUP,
      {
        executeLocalTransaction: (message) => this.#execute(idOf(message.body)),
        checkLocalTransaction: (message) => this.#check(idOf(message.body)),
      },
      {
        namesrvAddr: topology.namesrvAddresses,
        instanceName: `${id}-${life}`,
        logger: false,
        sendMsgTimeout: SEND_TIMEOUT_MS,
        retryDeadline: RETRY_DEADLINE_MS,
        pollNameServerInterval: POLL_ROUTES_MS,
        heartbeatBrokerInterval: HEARTBEAT_MS,
      },
      clientPortsOf(ports),
    );
    this.#pace = new Pace(ports, WORKERS);
  }

  start(): Promise<void> {
    const { random, topology } = this.#ports;
    // Members that have stopped sending answer the checks for members that have died.
    void this.#learnRoutes();
    this.#pace.start(() => this.#send(drawQueue(topology, random)));
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    this.#pace.stopped = true;
    await this.#producer.shutdown();
  }

  async #learnRoutes(): Promise<void> {
    for (const topic of this.#ports.topology.topics) {
      while (!this.#pace.stopped) {
        try {
          await this.#producer.fetchPublishMessageQueues(topic);
          break;
        } catch (error) {
          if (!(error instanceof MQError)) throw error;
          await sleep(this.#ports.clock, POLL_ROUTES_MS);
        }
      }
    }
  }

  async #send(queue: ReturnType<typeof drawQueue>): Promise<void> {
    const { id, life, random, history, parameters, transactions, count } = this.#ports;
    const messageId = `${id}-${life}-${(this.#sent += 1)}`;
    // Whether and when it is delivered is decided later, perhaps after this process has died.
    history.invoke('send', [queueName(queue), messageId, null]).info(['decided by a transaction']);
    transactions.begin(queue.topic, messageId);
    const message: MessageInit = {
      topic: queue.topic,
      body: messageText(messageId, random.nextInt(parameters.bodyBytesMax)),
      messageQueue: queue,
    };
    try {
      const { localTransactionState } = await this.#producer.sendMessageInTransaction(message);
      count(`client: transaction ${localTransactionState}`);
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
      count(`client: half message ${error.outcome}`);
    }
  }

  async #execute(id: string): Promise<LocalTransactionState> {
    const { random, clock, transactions } = this.#ports;
    await sleep(clock, random.exponential(WORK_MS));
    const decision = transactions.decide(id, random.chance(ROLLBACK_CHANCE) ? 'rolled back' : 'committed');
    return random.chance(SILENCE_CHANCE) ? 'UNKNOW' : STATES[decision];
  }

  /** A transaction that has no record in the database was not committed, and must not commit later. */
  #check(id: string): LocalTransactionState {
    const { random, transactions, count } = this.#ports;
    count('client: transaction checked');
    const decision = transactions.decide(id, 'rolled back');
    return random.chance(SILENCE_CHANCE) ? 'UNKNOW' : STATES[decision];
  }
}

function idOf(body: MessageInit['body']): string {
  const id = idOfText(Buffer.from(body));
  if (id === null) throw new Error('a half message has another body');
  return id;
}
