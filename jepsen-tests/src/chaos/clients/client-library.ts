import type { LocalTransactionState, MessageQueue, SendStatus } from '@ledgermq/client';

/** What a workload sends. */
export interface OutgoingMessage {
  readonly topic: string;
  readonly body: string;
  /** Default: the client chooses one. */
  readonly messageQueue?: MessageQueue;
  readonly delayTimeMs?: number;
  /** An official client uses one message object, and so one UNIQ_KEY, for all sends with this name. */
  readonly object?: string;
  /** Only our client sends these two. */
  readonly shardingKey?: string;
  readonly tags?: string;
}

export interface Stored {
  readonly sendStatus: SendStatus;
  readonly queueOffset: number;
}

export interface Producer {
  /** @throws MQError, with what is known about the message. */
  send(message: OutgoingMessage): Promise<Stored>;
  shutdown(): Promise<void>;
}

/** Called with the body of the message. */
export interface TransactionListener {
  execute(id: string): LocalTransactionState;
  check(id: string): LocalTransactionState;
}

export interface TransactionProducer {
  /** @throws MQError */
  sendInTransaction(topic: string, id: string): Promise<SendStatus>;
  shutdown(): Promise<void>;
}

export interface ConsumerOptions {
  /** Differs between the members of a group. */
  readonly name: string;
  readonly group: string;
  readonly topic: string;
  readonly orderly: boolean;
}

/** A message as a listener gets it. */
export interface Delivery {
  readonly id: string;
  readonly reconsumeTimes: number;
  readonly queueOffset: number;
  readonly messageQueue: MessageQueue;
  /** Only if the group consumes it in the order of this key. */
  readonly key?: string | undefined;
}

/** Returns whether the message was consumed; otherwise it must be delivered again. */
export type Listener = (delivery: Delivery) => Promise<boolean>;

export interface Consumer {
  shutdown(): Promise<void>;
}

/** A client library under test, as the workloads use it. */
export interface ClientLibrary {
  /** Name and version. */
  readonly name: string;
  /** How long a reassigned queue may stay locked by its former owner, ms. */
  readonly lockWaitMs: number;
  producer(group: string): Producer;
  transactionProducer(group: string, listener: TransactionListener): TransactionProducer;
  consumer(options: ConsumerOptions, listener: Listener): Promise<Consumer>;
  /** To be called after everything else was shut down. */
  close(): Promise<void>;
}

/** Offsets are committed this often, ms, so that a run contains many commits. */
export const PERSIST_OFFSETS_MS = 1_000;
/** Delay before a message that an orderly listener failed to consume is redelivered, ms. */
export const SUSPEND_MS = 100;
