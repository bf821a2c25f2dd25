import type { Buffer } from 'node:buffer';
import { measureRecord, patchOffsets, SysFlag, writeRecord } from '@ledgermq/protocol';
import type { RecordMeasure, RecordSpec } from '@ledgermq/protocol';
import type { RecordKey } from '../../../machine/entry-keys.ts';
import type { RecordTimer } from '../../../machine/entry-timers.ts';
import type { RecordSender } from '../../../machine/retries/senders.ts';
import type { RecordWriter } from '../../../replica/group-port.ts';
import type { Attempt } from './send-attempts.ts';
import type { SendStamp } from './send-stamp.ts';

/** The request of a RocketMQ remoting client that has brought a message. */
export interface StampedRequest {
  readonly uniqKey: string;
  readonly stamp: SendStamp;
  readonly caller: Attempt['caller'];
}

/** A message that is being sent. */
export class TrackedSend implements RecordWriter {
  readonly producerGroup: string;
  readonly spec: RecordSpec;
  readonly sender: RecordSender;
  /** Number of the attempt; null if the client does not retry, guarantees unique keys, or sends none. */
  readonly attempt: number | null;
  readonly request: StampedRequest | null;
  readonly #measure: RecordMeasure;

  constructor(
    producerGroup: string,
    spec: RecordSpec,
    sender: RecordSender,
    attempt: number | null,
    request: StampedRequest | null = null,
  ) {
    this.request = request;
    this.producerGroup = producerGroup;
    this.spec = spec;
    this.sender = sender;
    this.attempt = attempt;
    this.#measure = measureRecord(spec);
  }

  get size(): number {
    return this.#measure.size;
  }

  /** The same message, to be delivered later. */
  waiting(timer: RecordTimer): TrackedSend {
    return new TrackedSend(
      this.producerGroup,
      this.spec,
      { ...this.sender, timer },
      this.attempt,
      this.request,
    );
  }

  /** The same message with a deduplication key. */
  keyed(key: RecordKey | null): TrackedSend {
    return key === null
      ? this
      : new TrackedSend(this.producerGroup, this.spec, { ...this.sender, key }, this.attempt, this.request);
  }

  write(target: Buffer, at: number): number {
    const size = writeRecord(target, at, this.spec, this.#measure);
    if (this.request !== null) patchOffsets(target, at, this.request.stamp, 0);
    return size;
  }
}

/** The send with another `RecordSender.storedFrom`. */
export function asNew(
  send: TrackedSend,
  storedFrom: number | null,
  request: StampedRequest | null = send.request,
): TrackedSend {
  const { producerGroup, spec, sender, attempt } = send;
  // With this flag the state machine would find the first copy by its key again.
  const sysFlag = spec.sysFlag & ~SysFlag.UNIQ_KEY_PER_SEND;
  return new TrackedSend(producerGroup, { ...spec, sysFlag }, { ...sender, storedFrom }, attempt, request);
}

/**
 * The half message as one that ends the transaction at `address` and takes its place. It gets a new address, so that a late
 * rollback of the earlier one does not hit it.
 */
export function asSuccessor(
  { producerGroup, spec, sender, attempt, request }: TrackedSend,
  address: number,
): TrackedSend {
  const sysFlag = (spec.sysFlag & ~SysFlag.TRANSACTION_MASK) | SysFlag.TRANSACTION_COMMIT;
  return new TrackedSend(
    producerGroup,
    { ...spec, sysFlag, preparedTransactionOffset: address },
    sender,
    attempt,
    request,
  );
}
