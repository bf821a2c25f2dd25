import type { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { DeadLetterResend } from '@ledgermq/protocol';
import { NEVER_STORED } from '../../../machine/retries/senders.ts';
import { RETRY_MS_MAX, type Caller } from '../../common/caller.ts';
import type { ClientOrigin } from './client-origins.ts';
import { AscendingIds } from './ascending-ids.ts';
import { verdictOn, type Evidence } from './retry-verdict.ts';
import {
  areOneRequest,
  hasReusedKey,
  isNumberedAfter,
  isRepeat,
  opaqueOf,
  withReusedKey,
  type SendStamp,
} from './send-stamp.ts';

/** Number of remembered attempts: more than a proposer allows to be pending. A power of two. */
const ATTEMPTS_MAX = 2 ** 18;
/** Initial capacity, in attempts. A power of two. */
const ATTEMPTS_MIN = 2 ** 10;
/** A response written within this time before its connection broke may not have been read. */
const ANSWER_READ_MS_MAX = 3_000;
/** Maximum time for another replica to report that a client's connection closed, on a fast network. */
export const CLOSE_NOTICE_MS_MAX = 100;
/** What a slow network may add to that. */
const SLOW_NOTICE_MS_MAX = 1_000;

/** Each resend of a dead letter has the born timestamp of its message, so there an equal one proves nothing. */
const RESEND_GROUP = crc32(DeadLetterResend.PRODUCER_GROUP);

/** Approximate number of body bytes that are hashed to distinguish messages with equal keys. */
const BODY_SAMPLES = 16;

/** Positions of the numbers stored for each attempt. */
const Field = {
  HASH: 0,
  /** The previous attempt in the same chain. */
  OLDER: 1,
  /** The `State` in the bits of STATE_MASK, and the sample of the body in the others. */
  STATE: 2,
  /** When it arrived, and later when it was answered. */
  CHANGED_AT: 3,
  STAMP: 4,
  BORN_AT: 5,
  /** If the record was stored, it is at or after this log address. */
  ADDRESS: 6,
  /** `RecordSender.storedFrom`; NaN for null. */
  STORED_FROM: 7,
} as const;
type Field = (typeof Field)[keyof typeof Field];
const ATTEMPT_FIELDS = 8;
/** Fewer than ATTEMPTS_MIN. */
const UNCHAINED_MAX = 512;
/** With more chains than attempts most chains are empty, and a new attempt reads none of the earlier ones. */
const CHAINS_PER_ATTEMPT = 2;

const State = { OPEN: 0, ANSWERED: 1, REFUSED: 2, UNKNOWN: 3 } as const;
const STATE_MASK = 3;

/**
 * Why a send cannot be processed yet:
 *
 * - `early`: the same message arrived over another connection, which may have closed without this replica knowing yet.
 * - `overtaken`: the same message was sent later, but arrived first over another path. If that was a retry, the client has
 *   abandoned this attempt; the forwarding replica knows whether it has.
 */
export type Deferral = 'early' | 'overtaken';

/** A message that is about to be proposed. */
export interface Attempt {
  /** Its UNIQ_KEY, or what identifies a send-back. */
  readonly key: string;
  /** A `received` message is sent on with the key that its producer has made. */
  readonly kind: 'new' | 'received' | 'send-back';
  /** Its checksum. */
  readonly producerGroup: number;
  readonly body: Buffer;
  readonly bornTimestamp: number;
  readonly stamp: SendStamp;
  readonly origin: ClientOrigin;
  readonly caller: Pick<Caller, 'arrivedAt' | 'mayBeGivenUp' | 'failedRequests'>;
  /** How long it was deferred, because it was `early`. */
  readonly waitedMs: number;
}

/** Result of an attempt, as reported to its client. */
export type AttemptEnd = 'answered' | 'refused' | 'unknown';

/**
 * The sends that this master has processed in its term, with the evidence that `verdictOn` needs. Stored as numbers in a
 * ring, because there is one attempt per message. The ring doubles in size until it has the wanted number of slots, and
 * further, up to ATTEMPTS_MAX, rather than forget an attempt that has no response yet.
 */
export class SendAttempts {
  readonly #ids: AscendingIds;
  readonly #wanted: number;
  /** Current capacity, in attempts. */
  #slots = ATTEMPTS_MIN;
  /** ATTEMPT_FIELDS numbers for each attempt, so that an attempt fits in one CPU cache line. */
  #attempts: Float64Array = new Float64Array(ATTEMPTS_MIN * ATTEMPT_FIELDS);
  #origins: (ClientOrigin | undefined)[] = new Array<undefined>(ATTEMPTS_MIN).fill(undefined);
  /**
   * The newest attempt of each chain, selected by the lower bits of the hash. A chain contains the latest attempt for each
   * hash. It ends at the first attempt before the tail, so forgotten attempts need not be removed.
   */
  #newest: Float64Array = new Float64Array(ATTEMPTS_MIN * CHAINS_PER_ATTEMPT);
  /** The attempt after the one found by `#latest` in its chain; 0 if that is the newest. */
  #follower = 0;
  /** Attempts from this one on are not in their chains yet. */
  #chained = 1;
  /** Attempts are numbered from 1; 0 always ends a chain. */
  #tail = 1;
  #head = 1;
  /** All attempts before this one have completed. */
  #firstOpen = 1;
  #answeredTo = 0;

  /**
   * @param seed random, so that clients cannot choose keys that collide.
   * @param wanted number of attempts to remember
   */
  constructor(seed: number, wanted: number = ATTEMPTS_MAX) {
    this.#wanted = wanted;
    this.#ids = new AscendingIds(seed);
  }

  /**
   * Registers a send that is about to be proposed. `appliedEnd` is the log address up to which everything is applied.
   * Returns a number for the methods below.
   */
  begin(send: Attempt, appliedEnd: number): number | Deferral {
    const { origin, kind } = send;
    // A key counts as reused only among the sends of one host and producer group.
    const hash =
      this.#ids.read(send.key) ^ send.producerGroup ^ origin.hostHash ^ Number(kind === 'received');
    const sample = sampleOf(send.body);
    const latest = this.#ids.isHighest ? 0 : this.#latest(hash);
    let { stamp } = send;
    let storedFrom = kind === 'send-back' && !isRepeat(stamp) ? NEVER_STORED : Number.NaN;
    if (latest > 0) {
      const evidence = this.#evidence(latest, send, sample);
      const deferral = this.#deferral(latest, send, evidence);
      if (deferral !== null) return deferral;
      storedFrom = this.#storedFromAfter(latest, evidence);
      if (storedFrom === NEVER_STORED || evidence.key === 'reused') stamp = withReusedKey(stamp);
    }
    this.#makeRoom();
    if (latest > 0) this.#unchain(latest);
    const attempt = this.#head;
    const slot = this.#slotOf(attempt);
    this.#head += 1;
    this.#ids.add();
    if (attempt % ATTEMPTS_MAX === 0) this.#ids.forget();
    const fields = this.#attempts;
    const at = slot * ATTEMPT_FIELDS;
    fields[at + Field.HASH] = hash;
    fields[at + Field.STATE] = sample | State.OPEN;
    fields[at + Field.CHANGED_AT] = send.caller.arrivedAt;
    fields[at + Field.STAMP] = stamp;
    fields[at + Field.BORN_AT] = send.bornTimestamp;
    fields[at + Field.ADDRESS] = appliedEnd;
    fields[at + Field.STORED_FROM] = storedFrom;
    this.#origins[slot] = origin;
    origin.unanswered += 1;
    if (this.#head - this.#chained >= UNCHAINED_MAX) this.#enchain();
    return attempt;
  }

  /** For `RecordSender.storedFrom`. */
  storedFrom(attempt: number): number | null {
    const storedFrom = attempt < this.#tail ? NEVER_STORED : this.#get(attempt, Field.STORED_FROM);
    return Number.isNaN(storedFrom) ? null : storedFrom;
  }

  stampOf(attempt: number): SendStamp {
    return this.#get(attempt, Field.STAMP);
  }

  /** The log has shown that the attempt is a new send with a key that was used before. */
  reusedKey(attempt: number): void {
    if (attempt < this.#tail) return;
    this.#set(attempt, Field.STAMP, withReusedKey(this.stampOf(attempt)));
    this.#set(attempt, Field.STORED_FROM, NEVER_STORED);
  }

  /** The attempt is a retry of the one whose record is at this log address. */
  repeated(attempt: number, address: number): void {
    if (attempt < this.#tail) return;
    this.#set(attempt, Field.ADDRESS, Math.min(this.#get(attempt, Field.ADDRESS), address));
  }

  /** The response was written, or is no longer needed. */
  end(attempt: number, how: AttemptEnd, now: number, appliedEnd: number): void {
    if (attempt < this.#tail) return;
    this.#release(attempt);
    this.#set(attempt, Field.CHANGED_AT, now);
    this.#originOf(attempt).answeredAt = now;
    const state = how === 'answered' ? State.ANSWERED : how === 'refused' ? State.REFUSED : State.UNKNOWN;
    this.#set(attempt, Field.STATE, this.#sampleOf(attempt) | state);
    while (this.#firstOpen < this.#head && this.#stateOf(this.#firstOpen) !== State.OPEN) {
      this.#firstOpen += 1;
    }
    const open = this.#firstOpen < this.#head;
    this.#answeredTo = open ? this.#get(this.#firstOpen, Field.ADDRESS) : appliedEnd;
  }

  /** Whether all sends have been answered. */
  get allAnswered(): boolean {
    return this.#firstOpen === this.#head;
  }

  /** All sends stored before this log address in this term have been answered. */
  get answeredTo(): number {
    return this.#answeredTo;
  }

  /** A new term starts; earlier sends are then checked against the log. */
  clear(): void {
    for (let attempt = this.#firstOpen; attempt < this.#head; attempt += 1) this.#release(attempt);
    // Not replaced by an empty array: writing to the middle of one would turn it into a slow hash table.
    this.#origins.fill(undefined);
    this.#tail = this.#head;
    this.#chained = this.#head;
    this.#firstOpen = this.#head;
    this.#answeredTo = 0;
  }

  /** The client no longer waits for the response to this attempt, or no replica will report on it. */
  #release(attempt: number): void {
    if (this.#stateOf(attempt) === State.OPEN) this.#originOf(attempt).unanswered -= 1;
  }

  #slotOf(attempt: number): number {
    return attempt & (this.#slots - 1);
  }

  #chainOf(hash: number): number {
    return hash & (this.#slots * CHAINS_PER_ATTEMPT - 1);
  }

  #originOf(attempt: number): ClientOrigin {
    return this.#origins[this.#slotOf(attempt)] as ClientOrigin;
  }

  #stateOf(attempt: number): number {
    return this.#get(attempt, Field.STATE) & STATE_MASK;
  }

  #sampleOf(attempt: number): number {
    return this.#get(attempt, Field.STATE) & ~STATE_MASK;
  }

  #get(attempt: number, field: Field): number {
    return this.#attempts[this.#slotOf(attempt) * ATTEMPT_FIELDS + field] as number;
  }

  #set(attempt: number, field: Field, value: number): void {
    this.#attempts[this.#slotOf(attempt) * ATTEMPT_FIELDS + field] = value;
  }

  /** Frees the slot of the next attempt: doubles the ring, or forgets the oldest attempt. */
  #makeRoom(): void {
    const slots = this.#slots;
    if (this.#head - this.#tail < slots) return;
    if (slots === ATTEMPTS_MAX || (slots >= this.#wanted && this.#tail < this.#firstOpen)) {
      this.#release(this.#tail);
      this.#tail += 1;
      this.#firstOpen = Math.max(this.#firstOpen, this.#tail);
      return;
    }
    this.#slots = 2 * slots;
    this.#attempts = twice(this.#attempts);
    this.#origins = this.#origins.concat(this.#origins);
    // Two chains then share their older attempts. Equal hashes are still in one chain.
    this.#newest = twice(this.#newest);
  }

  /** The latest attempt with this hash; 0 if there is none. */
  #latest(hash: number): number {
    this.#enchain();
    this.#follower = 0;
    for (let attempt = this.#newest[this.#chainOf(hash)] as number; attempt >= this.#tail;) {
      if (this.#get(attempt, Field.HASH) === hash) return attempt;
      this.#follower = attempt;
      attempt = this.#get(attempt, Field.OLDER);
    }
    return 0;
  }

  /** Adds the latest attempts to their chains. Adding them in a batch causes fewer memory stalls. */
  #enchain(): void {
    for (; this.#chained < this.#head; this.#chained += 1) {
      const chain = this.#chainOf(this.#get(this.#chained, Field.HASH));
      this.#set(this.#chained, Field.OLDER, this.#newest[chain] as number);
      this.#newest[chain] = this.#chained;
    }
  }

  /** Removes the attempt that `#latest` found from its chain. */
  #unchain(latest: number): void {
    const older = this.#get(latest, Field.OLDER);
    if (this.#follower > 0) this.#set(this.#follower, Field.OLDER, older);
    else this.#newest[this.#chainOf(this.#get(latest, Field.HASH))] = older;
  }

  #evidence(known: number, send: Attempt, sample: number): Evidence {
    const stamp = this.stampOf(known);
    const isSameContent = this.#sampleOf(known) === sample;
    if (send.kind === 'send-back') {
      const isSameRequest = isRepeat(send.stamp) && this.#stateOf(known) === State.OPEN;
      // A message may fail again at once, so without a mark only a response that was never written is cut off.
      const response = this.#responseTo(known, send, isRepeat(send.stamp) ? ANSWER_READ_MS_MAX : 0);
      return { isSameContent, isSameRequest, key: 'fresh', isSameConnection: false, response };
    }
    const isSameConnection = this.#originOf(known).bornHost.port === send.origin.bornHost.port;
    const isSameTime = this.#get(known, Field.BORN_AT) === send.bornTimestamp;
    return {
      isSameContent,
      isSameRequest: isSameConnection && isSameTime && areOneRequest(stamp, send.stamp),
      key: hasReusedKey(stamp) ? 'reused' : 'fresh',
      isSameConnection,
      response:
        isSameConnection && hasFailed(stamp, send.caller)
          ? 'error'
          : this.#responseTo(known, send, ANSWER_READ_MS_MAX),
    };
  }

  /** @param readMs the time that a client may need to read a response */
  #responseTo(known: number, send: Attempt, readMs: number): Evidence['response'] {
    const { arrivedAt } = send.caller;
    if (arrivedAt - this.#get(known, Field.CHANGED_AT) > RETRY_MS_MAX) return 'intact';
    if (this.#stateOf(known) === State.UNKNOWN) return 'error';
    const { closedAt, ended } = this.#originOf(known);
    if (closedAt <= arrivedAt && this.#isRenumbered(known, send)) return 'cut-off';
    return closedAt < this.#answeredAt(known) + (ended ? 0 : readMs) ? 'cut-off' : 'intact';
  }

  /**
   * Whether the send is the known request with a new opaque. When any synchronous request times out, the Java client closes its
   * connection normally, whatever it has not read, and retries its asynchronous sends in this way. A send that is made after the
   * response has a later born timestamp.
   */
  #isRenumbered(known: number, { bornTimestamp, stamp, producerGroup }: Attempt): boolean {
    return (
      this.#get(known, Field.BORN_AT) === bornTimestamp &&
      isNumberedAfter(stamp, this.stampOf(known)) &&
      producerGroup !== RESEND_GROUP
    );
  }

  #answeredAt(attempt: number): number {
    return this.#stateOf(attempt) === State.OPEN ? Infinity : this.#get(attempt, Field.CHANGED_AT);
  }

  /** The value of `storedFrom` for an attempt that follows this one. */
  #storedFromAfter(known: number, evidence: Evidence): number {
    const storedFrom = this.#get(known, Field.STORED_FROM);
    // A refused attempt has changed nothing.
    if (this.#stateOf(known) === State.REFUSED && evidence.isSameContent && evidence.key === 'fresh')
      return storedFrom;
    if (!verdictOn(evidence).isRetry) return NEVER_STORED;
    const own = this.#get(known, Field.ADDRESS);
    return Number.isNaN(storedFrom) ? own : Math.min(storedFrom, own);
  }

  /**
   * The end of a connection can arrive after the retry: it waits behind unread requests, or another replica has to report it. A
   * send-back never waits, because a second copy only repeats a delivery.
   */
  #deferral(known: number, send: Attempt, evidence: Evidence): Deferral | null {
    const { origin, caller, kind } = send;
    if (kind === 'send-back' || evidence.isSameConnection || !evidence.isSameContent) return null;
    const bornLaterMs = send.bornTimestamp - this.#get(known, Field.BORN_AT);
    if (caller.mayBeGivenUp && (bornLaterMs <= 0 || origin.closedAt !== Infinity)) return 'overtaken';
    const first = this.#originOf(known);
    const state = this.#stateOf(known);
    if (evidence.key === 'reused' || first.closedAt !== Infinity || state === State.REFUSED) return null;
    const isSamePath = first.link === null || first.link === origin.link;
    // Consumers often send a message on through several topics.
    if (kind === 'received' && isSamePath && state !== State.OPEN) return null;
    // If this send is the older one, the end of its own connection may follow.
    if (bornLaterMs >= 0 && caller.arrivedAt - this.#answeredAt(known) >= ANSWER_READ_MS_MAX) return null;
    // The notice takes the path of the first attempt, which was slower than this one by about this time.
    const slowerMs = isSamePath ? 0 : bornLaterMs - (caller.arrivedAt - this.#get(known, Field.CHANGED_AT));
    const noticeMs = CLOSE_NOTICE_MS_MAX + Math.min(Math.max(0, slowerMs), SLOW_NOTICE_MS_MAX);
    return send.waitedMs < noticeMs ? 'early' : null;
  }
}

/** Whether the caller was told on its connection that the outcome of the request with this stamp is unknown. */
export function hasFailed(stamp: SendStamp, caller: Attempt['caller']): boolean {
  const opaque = opaqueOf(stamp);
  return opaque !== null && caller.failedRequests?.includes(opaque) === true;
}

/** Copies a ring to both halves of one of twice its size, so that each attempt is in its new slot. */
function twice(ring: Float64Array): Float64Array {
  const larger = new Float64Array(2 * ring.length);
  larger.set(ring);
  larger.set(ring, ring.length);
  return larger;
}

/** A hash of some bytes of the body, which distinguishes most messages with equal keys. */
function sampleOf(body: Buffer): number {
  let hash = body.length;
  const step = Math.max(1, Math.floor(body.length / BODY_SAMPLES));
  // Processes four bytes per step, because this runs for every message.
  for (let i = body.length - 1; i >= 0; i -= 4 * step) {
    const upper = ((body[i] ?? 0) << 24) | ((body[i - step] ?? 0) << 16);
    hash = mixed(hash, upper | ((body[i - 2 * step] ?? 0) << 8) | (body[i - 3 * step] ?? 0));
  }
  return hash & ~STATE_MASK;
}

function mixed(hash: number, value: number): number {
  const next = Math.imul(hash ^ value, 0x01000193);
  return next ^ (next >>> 15);
}
