import {
  BY_OPERATOR,
  decodeOpenTransactions,
  encodeEndTransactionHeader,
  MessageProperty,
  RequestCode,
  ResponseCode,
  SystemTopic,
  type ListedTransaction,
  type OpenTransactions,
  type RemotingCommand,
  type TransactionDecision,
} from '@ledgermq/protocol';
import { requireSuccess } from '../../network/broker-requests.ts';
import type { Cluster } from '../cluster.ts';
import { concurrently } from '../concurrently.ts';
import { NotFoundError } from '../errors.ts';
import type { Messages } from './messages.ts';
import { readQueue } from './queue-reader.ts';
import type { StoredMessage } from './stored-message.ts';

/** A half message that is neither committed nor rolled back. */
export interface OpenTransaction {
  /** For `end`. */
  readonly id: string;
  /** `abandoned`: its producer is no longer asked, so it waits for an operator. */
  readonly state: 'open' | 'abandoned';
  readonly bornTimestamp: number;
  readonly topic: string;
  readonly producerGroup: string;
  readonly keys: readonly string[];
}

export type TransactionSummary = Omit<OpenTransactions, 'transactions'>;

type Reference = Pick<ListedTransaction, 'commitLogOffset' | 'tranStateTableOffset'>;

const PAGE_ROWS = 2_000;
const MESSAGES_AT_ONCE = 32;

/** Transactions that wait for their producers, or for an operator. */
export class Transactions {
  readonly #cluster: Cluster;
  readonly #messages: Messages;

  constructor(cluster: Cluster, messages: Messages) {
    this.#cluster = cluster;
    this.#messages = messages;
  }

  /** The abandoned transactions. */
  async *list(): AsyncGenerator<OpenTransaction> {
    for (const name of await this.#cluster.brokers())
      yield* (await this.#cluster.viewOf(name)) === null
        ? this.#abandonedInTopic(name)
        : this.#inState(name, 'abandoned');
  }

  /** For a broker that cannot list them. This needs the permission to decide them. */
  async *#abandonedInTopic(brokerName: string): AsyncGenerator<OpenTransaction> {
    for (const range of await this.#messages.ranges(SystemTopic.CHECK_MAX_TIME, 'start', 'end', [
      brokerName,
    ])) {
      for await (const message of readQueue(this.#cluster, range)) {
        // This only checks whether the transaction is open.
        if ((await this.#send(message, 'unknown')).code === ResponseCode.SUCCESS)
          yield transactionOf(message, 'abandoned');
      }
    }
  }

  /** The transactions whose producers are still asked. @throws MQBrokerException if a broker cannot list them. */
  async *listOpen(): AsyncGenerator<OpenTransaction> {
    for (const name of await this.#cluster.brokers()) yield* this.#inState(name, 'open');
  }

  /** @throws MQBrokerException if the broker cannot tell. */
  summary(brokerName: string): Promise<TransactionSummary> {
    return this.#page(brokerName, 0, 0);
  }

  /** @throws NotFoundError if there is no such message, MQBrokerException if the broker refuses. */
  async end(id: string, decision: TransactionDecision): Promise<void> {
    const message = await this.#messages.findByOffsetId(id);
    if (message === null) throw new NotFoundError('message', id, `there is no message ${id} in this cluster`);
    await this.decide(message, decision);
  }

  /** @throws MQBrokerException if the broker refuses. */
  async decide(message: StoredMessage, decision: TransactionDecision): Promise<void> {
    requireSuccess(await this.#send(message, decision, await this.#original(message)));
  }

  /** Has the producers asked again about an abandoned transaction. */
  async resumeChecks({ brokerName, offsetMsgId: msgId }: StoredMessage): Promise<void> {
    await this.#cluster.call(brokerName, RequestCode.RESUME_CHECK_HALF_MESSAGE, { msgId });
  }

  /** The first transactions in one state whose messages are at or after a log address. */
  page(
    brokerName: string,
    state: OpenTransaction['state'],
    from: number,
    count: number,
  ): Promise<OpenTransactions> {
    return this.#page(brokerName, from, count, state === 'abandoned');
  }

  async *#inState(brokerName: string, state: OpenTransaction['state']): AsyncGenerator<OpenTransaction> {
    const messages = concurrently(this.#listed(brokerName, state), MESSAGES_AT_ONCE, ({ storedAt }) =>
      this.#messages.at(brokerName, storedAt),
    );
    for await (const message of messages) if (message !== null) yield transactionOf(message, state);
  }

  async *#listed(brokerName: string, state: OpenTransaction['state']): AsyncGenerator<ListedTransaction> {
    for (let from = 0; ;) {
      const { transactions } = await this.page(brokerName, state, from, PAGE_ROWS);
      yield* transactions;
      const last = transactions.at(-1);
      if (last === undefined) return;
      from = last.storedAt + 1;
    }
  }

  async #page(brokerName: string, from: number, count: number, abandoned = false): Promise<OpenTransactions> {
    const header = { from: String(from), count: String(count), abandoned: String(abandoned) };
    const code = RequestCode.LEDGERMQ_LIST_TRANSACTIONS;
    return decodeOpenTransactions(
      (await this.#cluster.call(brokerName, code, header, { hedged: true })).body,
    );
  }

  /** A half message that was relocated is still known by its first place. */
  async #original({ topic, record, brokerName }: StoredMessage): Promise<Reference | undefined> {
    if (topic === SystemTopic.CHECK_MAX_TIME || record.preparedTransactionOffset === 0) return undefined;
    const { transactions } = await this.#page(brokerName, record.physicalOffset, 1);
    return transactions.find(({ storedAt }) => storedAt === record.physicalOffset);
  }

  #send(
    { topic, properties, record, brokerName }: StoredMessage,
    decision: TransactionDecision,
    original?: Reference,
  ): Promise<RemotingCommand> {
    const header = encodeEndTransactionHeader({
      producerGroup: properties.get(MessageProperty.PRODUCER_GROUP) ?? '',
      tranStateTableOffset: original?.tranStateTableOffset ?? record.queueOffset,
      commitLogOffset: original?.commitLogOffset ?? record.physicalOffset,
      decision,
      // Like the answer to a check, it may come after CHECK_IMMUNITY_TIME_IN_SECONDS, and overtake the producer.
      fromTransactionCheck: topic === SystemTopic.HALF,
      msgId: properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? null,
    });
    return this.#cluster.askBroker(
      brokerName,
      RequestCode.END_TRANSACTION,
      decision === 'unknown' ? header : { ...header, [BY_OPERATOR]: 'true' },
    );
  }
}

function transactionOf(message: StoredMessage, state: OpenTransaction['state']): OpenTransaction {
  const { offsetMsgId: id, bornTimestamp, properties, keys } = message;
  const topic = properties.get(MessageProperty.REAL_TOPIC) ?? '';
  const producerGroup = properties.get(MessageProperty.PRODUCER_GROUP) ?? '';
  return { id, state, bornTimestamp, topic, producerGroup, keys };
}
