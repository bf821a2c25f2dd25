import type { Buffer } from 'node:buffer';
import { JobProperty, OFFSET_ELSEWHERE, readRecord, SysFlag, WANTS_FAILURES } from '@ledgermq/protocol';
import type { Caller } from '../common/caller.ts';
import type { Operation } from '../common/operation.ts';
import { delayRequestOf } from '../delay/delay-request.ts';
import { keyedCopyOf, type KeyedCopy, type KeyedTimers } from '../delay/keyed-timers.ts';
import { valueOf } from '../properties/stored-properties.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import type { SentMessage, StoredMessage } from './sent-message.ts';

/**
 * Completes the answer to a send whose deduplication key was known, from the record of the first message. That may have to be read from
 * disk, so it is done only where the answer depends on it: for a delayed message, and for a request.
 */
export class Duplicates {
  readonly #records: ColdRecords;
  readonly #timers: Pick<KeyedTimers, 'relocated'>;

  constructor(records: ColdRecords, timers: Pick<KeyedTimers, 'relocated'>) {
    this.#records = records;
    this.#timers = timers;
  }

  /** @param batch the encoded messages, if it is one */
  concerns({ topic, properties }: SentMessage, batch: Buffer | null): boolean {
    if (batch !== null) return batch.includes(WANTS_FAILURES);
    return properties.includes(WANTS_FAILURES) || delayRequestOf(properties, topic, 0) !== null;
  }

  /** Changes the duplicates among `stored`. One whose first message cannot be read stays as it is. */
  *complete(message: SentMessage, stored: readonly StoredMessage[], caller: Caller): Operation<void> {
    for (const one of stored) {
      if (one.keyKnown !== true || one.queueOffset === OFFSET_ELSEWHERE) continue;
      const first = yield* this.#first(message, one.physicalOffset, caller);
      if (first === null) continue;
      // Without retry detection, a retry of a send meets the key of its own first attempt.
      if (first.uniqKey === one.uniqKey && (message.sysFlag & SysFlag.UNIQ_KEY_PER_SEND) !== 0)
        one.keyKnown = false;
      if (!first.isDelivered && first.due !== null) one.recall = { uniqKey: first.uniqKey, due: first.due };
    }
  }

  *#first({ topic, properties }: SentMessage, address: number, caller: Caller): Operation<KeyedCopy | null> {
    const found = yield* this.#records.find(address, caller);
    if (found.type === 'found') return keyedCopyOf(readRecord(found.record, 0));
    const key = valueOf(properties, JobProperty.DEDUPLICATION_KEY);
    return key === null ? null : yield* this.#timers.relocated(topic, key, address);
  }
}
