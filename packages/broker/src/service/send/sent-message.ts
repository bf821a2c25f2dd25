import { createOffsetMsgId, type SendHeader } from '@ledgermq/protocol';
import type { BatchItem, HostAddress, OffsetMsgId } from '@ledgermq/protocol';
import type { ReplicationStatus } from '../../replica/group-port.ts';
import type { SendOutcome } from '../../replica/outcome.ts';

/** A message as sent by its client, without its body. Fields as in stored records. */
export type SentMessage = Omit<SendHeader, 'unitMode' | 'batch' | 'brokerName'>;

/** Messages that are stored together. */
export interface SentBatch {
  /** Total size of the messages. */
  readonly bytes: number;
  /** Called when the topic is known. */
  messages(): readonly BatchItem[];
}

/** Set for a message that is delivered later. */
export interface StoredDelay {
  /** The queue in which it will be delivered. */
  readonly queueId: number;
  /** When it is due, by the group clock; null if it cannot be recalled. */
  readonly recallDue: number | null;
}

/** A committed message. */
export class StoredMessage {
  readonly type = 'stored';
  /** Whether the slaves for which the sender waited have it. */
  replication: ReplicationStatus = 'ok';
  /** Whether this is the place of another message with the same deduplication key; null if no key was looked up. */
  keyKnown: boolean | null = null;
  readonly queueId: number;
  readonly queueOffset: number;
  /** The id assigned by the client, or by the broker if the client assigned none. */
  readonly uniqKey: string;
  /** What its recall handle says, or that of the first message with its key; null if there is none. See `StoredDelay`. */
  recall: { readonly uniqKey: string; readonly due: number } | null;
  /** Log address. */
  readonly physicalOffset: number;
  readonly #storeHost: HostAddress;

  constructor(
    outcome: Extract<SendOutcome, { readonly type: 'stored' }>,
    uniqKey: string,
    storeHost: HostAddress,
    delay: StoredDelay | null = null,
  ) {
    this.queueId = delay?.queueId ?? outcome.queueId;
    const due = delay?.recallDue ?? null;
    this.recall = due === null ? null : { uniqKey, due };
    this.queueOffset = outcome.queueOffset;
    this.uniqKey = uniqKey;
    this.#storeHost = storeHost;
    this.physicalOffset = outcome.physicalOffset;
  }

  /** The id by which tools look up the message. */
  get messageId(): string {
    const { host, port, offset } = this.messageIdParts;
    return createOffsetMsgId(host, port, offset);
  }

  get messageIdParts(): OffsetMsgId {
    const { host, port } = this.#storeHost;
    return { host, port, offset: this.physicalOffset };
  }
}

export interface StoredBatch {
  readonly type: 'stored';
  readonly messages: readonly StoredMessage[];
}
