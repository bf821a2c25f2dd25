import {
  createRequest,
  decodeCheckTransactionHeader,
  encodeEndTransactionHeader,
  MessageProperty,
  parseOffsetMsgId,
  RequestCode,
  ResponseCode,
  SysFlag,
  type EndTransactionHeader,
  type RemotingCommand,
  type TransactionDecision,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import { MessageExt } from '../message/message-ext.ts';
import type { Topic } from '../message/topic.ts';
import { MQError } from '../errors.ts';
import { requireSuccess } from '../network/broker-requests.ts';
import { isTransient } from '../network/retry-policy.ts';
import { shownAs, snapshotOf } from './message-input.ts';
import type { MessageInit, ValueInit } from './outgoing-message.ts';
import type { ProducerOptions, SendOptions } from './producer-options.ts';
import { DefaultMQProducer, senderOf } from './producer.ts';
import type { SendResult } from './pending-send.ts';
import type { Sender } from './sender.ts';
import { messageOf } from './typed-message.ts';

/**
 * The result of a local transaction. `COMMIT_MESSAGE` delivers its message, and `ROLLBACK_MESSAGE` discards
 * it. `UNKNOW`, which is RocketMQ's spelling, decides nothing: the broker calls `checkLocalTransaction`
 * later.
 */
export type LocalTransactionState = 'COMMIT_MESSAGE' | 'ROLLBACK_MESSAGE' | 'UNKNOW';

/**
 * The functions with which a `TransactionMQProducer` runs local transactions and looks up their results. An
 * exception in either counts as `UNKNOW`.
 */
export interface TransactionListener {
  /**
   * Executes the local transaction that belongs to the message. It should store the transaction id with what it changes, so that
   * `checkLocalTransaction` finds it.
   *
   * @param transactionId the `msgId` of the message.
   */
  executeLocalTransaction(
    message: MessageInit,
    transactionId: string,
  ): LocalTransactionState | Promise<LocalTransactionState>;
  /**
   * Looks up the result of a local transaction when the broker has received no decision, for example after a
   * crash. Any producer of the group may have executed that transaction. Its id is `message.msgId`.
   *
   * A check can arrive while the transaction still runs. Return `UNKNOW` then, or make sure that the
   * transaction can no longer commit.
   */
  checkLocalTransaction(message: MessageExt): LocalTransactionState | Promise<LocalTransactionState>;
}

/**
 * A state, or a promise of one, for which TypeScript infers `'COMMIT_MESSAGE'` and not `string` as the result of an `async` function.
 * It does this only for a type whose parts all have the method `then`.
 */
type InferredState =
  | Promise<LocalTransactionState>
  | (LocalTransactionState & Promise<LocalTransactionState>);

/** A `TransactionListener` whose functions are written in the call of the constructor. */
interface InferredTransactionListener {
  /**
   * Executes the local transaction that belongs to the message. It should store `transactionId` with what it
   * changes, so that `checkLocalTransaction` finds it.
   */
  executeLocalTransaction(message: MessageInit, transactionId: string): InferredState;
  /**
   * Looks up the result of the local transaction with the id `message.msgId`, when the broker has received no
   * decision. While that transaction can still commit, return `UNKNOW`.
   */
  checkLocalTransaction(message: MessageExt): InferredState;
}

/** The result of a send in a transaction. */
export interface TransactionSendResult extends SendResult {
  /**
   * The result of `executeLocalTransaction`, or `UNKNOW` if it threw. If `sendStatus` is not `SEND_OK`, the
   * local transaction was not executed, and this is `ROLLBACK_MESSAGE`.
   */
  readonly localTransactionState: LocalTransactionState;
}

/** Maximum number of checks in progress. Further ones are ignored; the broker asks again. */
const CHECKS_MAX = 1_000;

const DECISIONS: Readonly<Record<LocalTransactionState, TransactionDecision>> = {
  COMMIT_MESSAGE: 'commit',
  ROLLBACK_MESSAGE: 'rollback',
  UNKNOW: 'unknown',
};

/**
 * A producer whose messages are delivered only if a transaction in your own database commits. Use it where a
 * crash between saving a change and sending its message must not leave one without the other.
 *
 * `sendMessageInTransaction` stores the message hidden from consumers, and then calls
 * `executeLocalTransaction`, whose result commits the message or rolls it back. If no decision arrives, the
 * broker calls `checkLocalTransaction` of any producer in the same producer group. Call `start`, so that this
 * producer gets such checks before its first send.
 *
 * @example
 * ```ts
 * import { TransactionMQProducer } from '@ledgermq/client';
 *
 * const saved = new Set<string>(); // stands for a table in your database
 *
 * const producer = new TransactionMQProducer('checkout', {
 *   async executeLocalTransaction(message, transactionId) {
 *     saved.add(transactionId); // Save this id in the same database transaction as the order.
 *     return 'COMMIT_MESSAGE';
 *   },
 *   async checkLocalTransaction({ msgId }) {
 *     // With a real database, first make sure that the transaction can no longer commit.
 *     return saved.has(msgId) ? 'COMMIT_MESSAGE' : 'ROLLBACK_MESSAGE';
 *   },
 * });
 * await producer.start();
 * await producer.sendMessageInTransaction({ topic: 'orders', body: 'order 7' });
 * await producer.shutdown();
 * ```
 */
export class TransactionMQProducer extends DefaultMQProducer {
  readonly #sender: Sender;
  readonly #listener: TransactionListener;
  #checks = 0;
  #warnedOfState = false;

  /** @throws MQClientException with all errors in the options. */
  constructor(producerGroup: string, listener: InferredTransactionListener, options?: ProducerOptions);
  /** @throws MQClientException with all errors in the options. */
  constructor(producerGroup: string, listener: TransactionListener, options?: ProducerOptions);
  constructor(producerGroup: string, listener: TransactionListener, options: ProducerOptions = {}) {
    super(producerGroup, options);
    this.#sender = senderOf(this);
    this.#listener = listener;
    // A broker may ask for a transaction of a process that has ended, before this one has sent anything.
    this.#sender.serve(
      RequestCode.CHECK_TRANSACTION_STATE,
      (request, connection) => this.#onCheck(request, connection),
      'cluster',
    );
  }

  /**
   * Sends the message, executes the local transaction and tells the broker its state. If the state does not arrive, the broker
   * asks the listener of any producer of the group.
   *
   * Rejects if the message cannot be sent; the local transaction is not executed then.
   */
  sendMessageInTransaction(message: MessageInit, options?: SendOptions): Promise<TransactionSendResult>;
  /**
   * Sends a value to a typed topic, executes the local transaction and tells the broker its state. The
   * listener gets the encoded message. Rejects if the message cannot be sent; the local transaction is not
   * executed then.
   */
  sendMessageInTransaction<T>(
    topic: Topic<unknown, T>,
    message: ValueInit<T>,
    options?: SendOptions,
  ): Promise<TransactionSendResult>;
  async sendMessageInTransaction<T>(
    first: MessageInit | Topic<unknown, T>,
    second?: SendOptions | ValueInit<T>,
    third?: SendOptions,
  ): Promise<TransactionSendResult> {
    const { message, options } = messageOf(first, second, third);
    const snapshot = snapshotOf(message);
    const result = await this.#sender.send(snapshot, options, {
      sysFlag: SysFlag.TRANSACTION_PREPARED,
      properties: {
        [MessageProperty.TRANSACTION_PREPARED]: 'true',
        [MessageProperty.PRODUCER_GROUP]: this.#sender.config.producerGroup,
      },
    });
    void this.#sender.core.heartbeatNew();
    const localTransactionState =
      result.sendStatus === 'SEND_OK'
        ? await this.#stateOf(() =>
            this.#listener.executeLocalTransaction(shownAs(message, snapshot), result.msgId),
          )
        : 'ROLLBACK_MESSAGE';
    await this.#tell(result, localTransactionState);
    return { ...result, localTransactionState };
  }

  #onCheck(request: RemotingCommand, connection: Connection): void {
    if (this.#checks >= CHECKS_MAX) return;
    this.#checks += 1;
    void this.#check(request, connection)
      .catch((error: unknown) => {
        this.#sender.config.logger.warn({ error: String(error) }, 'cannot answer a transaction check');
      })
      .finally(() => {
        this.#checks -= 1;
      });
  }

  async #check({ extFields, body }: RemotingCommand, connection: Connection): Promise<void> {
    const { brokerName, ...half } = decodeCheckTransactionHeader(extFields);
    const message = new MessageExt(body, 0, brokerName ?? '', null);
    const { callbacks } = this.#sender.config;
    const state = await this.#stateOf(() =>
      callbacks.run(() => this.#listener.checkLocalTransaction(message)),
    );
    connection.sendOneway(this.#endOf({ ...half, fromTransactionCheck: true }, state));
  }

  /** Never rejects: a broker that does not receive the state asks for it. */
  async #tell(result: SendResult, state: LocalTransactionState): Promise<void> {
    if (state === 'UNKNOW') return;
    const { msgId, offsetMsgId, queueOffset, messageQueue } = result;
    const half = {
      msgId,
      commitLogOffset: parseOffsetMsgId(offsetMsgId).offset,
      tranStateTableOffset: queueOffset,
      fromTransactionCheck: false,
    };
    const limits = { timeoutMs: this.#sender.config.sendMsgTimeout };
    try {
      const response = await this.#sender.requests.request(
        messageQueue.brokerName,
        this.#endOf(half, state),
        limits,
      );
      // After these the broker asks for the state. Another refusal may mean that it has decided otherwise.
      if (!isTransient(response) && response.code !== ResponseCode.ILLEGAL_OPERATION)
        requireSuccess(response);
    } catch (error) {
      const isRefused = error instanceof MQError && !error.retryable;
      this.#sender.config.logger[isRefused ? 'warn' : 'debug'](
        { msgId, state, error: String(error) },
        'cannot tell the state of a transaction',
      );
    }
  }

  #endOf(
    half: Omit<EndTransactionHeader, 'producerGroup' | 'decision'>,
    state: LocalTransactionState,
  ): RemotingCommand {
    const { producerGroup } = this.#sender.config;
    const header = encodeEndTransactionHeader({ ...half, producerGroup, decision: DECISIONS[state] });
    return createRequest(RequestCode.END_TRANSACTION, header);
  }

  async #stateOf(
    run: () => LocalTransactionState | Promise<LocalTransactionState>,
  ): Promise<LocalTransactionState> {
    try {
      const state = await run();
      if (state in DECISIONS) return state;
      if (!this.#warnedOfState) {
        const reason = `expected one of ${Object.keys(DECISIONS).join(', ')}`;
        this.#sender.config.logger.warn(
          { reason },
          'a transaction listener returned no state, which counts as UNKNOW',
        );
      }
      this.#warnedOfState = true;
      return 'UNKNOW';
    } catch (error) {
      this.#sender.config.logger.warn({ error: String(error) }, 'a transaction listener threw an exception');
      return 'UNKNOW';
    }
  }
}
