import { Buffer } from 'node:buffer';
import { DeadLetterFailure, SysFlag, type MessageRecord, type RecordSpec } from '@ledgermq/protocol';

/** Flags that describe the record format and not the message. */
const WRITER_FLAGS = SysFlag.BORN_HOST_V6 | SysFlag.STORE_HOST_V6;
const PAIR_END = '\u0002';
const UNIQ_KEY = 'UNIQ_KEY\u0001';
const PER_ATTEMPT = [UNIQ_KEY, ...Object.values(DeadLetterFailure).map((name) => `${name}\u0001`)];
const TIMER_OUT_MS = 'TIMER_OUT_MS\u0001';
/** Set for a half message. Clients retry on the next queue. */
const REAL_QUEUE_ID = 'REAL_QID\u0001';

/** @param generated whether the broker has made the UNIQ_KEY */
export function hasSameContent(first: MessageRecord, spec: RecordSpec, generated: boolean): boolean {
  return (
    first.flag === spec.flag &&
    (first.sysFlag & ~WRITER_FLAGS) === (spec.sysFlag & ~WRITER_FLAGS) &&
    first.body.equals(spec.body) &&
    haveEqualPairs(first.properties, spec.properties, generated)
  );
}

/**
 * Whether two encoded properties contain the same pairs, in any order (the Go client uses a random order). Ignores
 * TIMER_OUT_MS, which follows from a delay, and with `generated` UNIQ_KEY: the broker generates both for each attempt. Nor does the
 * reason of a dead letter count, which a repeated send-back may word differently.
 */
function haveEqualPairs(first: string | Buffer, second: string | Buffer, generated: boolean): boolean {
  const [one, other] = [pairsOf(first, generated), pairsOf(second, generated)];
  return one.length === other.length && one.every((pair, i) => pair === other[i]);
}

function pairsOf(properties: string | Buffer, generated: boolean): string[] {
  const bytes = typeof properties === 'string' ? Buffer.from(properties) : properties;
  const pairs = bytes.toString('latin1').split(PAIR_END);
  const isSent = (pair: string): boolean =>
    pair !== '' &&
    !pair.startsWith(REAL_QUEUE_ID) &&
    !pair.startsWith(TIMER_OUT_MS) &&
    !(generated && PER_ATTEMPT.some((name) => pair.startsWith(name)));
  return pairs.filter(isSent).sort();
}
