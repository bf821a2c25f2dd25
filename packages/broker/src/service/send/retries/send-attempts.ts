import type { Buffer } from 'node:buffer';
import { NEVER_STORED } from '../../../machine/retries/senders.ts';
import { RETRY_MS_MAX } from '../../common/caller.ts';
import type { ClientOrigin } from './client-origins.ts';
import { KeyOrder } from './key-order.ts';

/** Number of remembered attempts: more than a proposer allows to be pending. A power of two. */
const ATTEMPTS_MAX = 2 ** 18;
/** Initial capacity, in attempts. A power of two. */
const ATTEMPTS_MIN = 2 ** 10;
/**
 * A client that got its response within this time cannot have timed out before; the default timeout of RocketMQ's clients
 * is 3 s.
 */
const CLIENT_TIMEOUT_MS_MIN = 1_000;
/** A response written within this time before its connection broke may not have been read. */
const ANSWER_READ_MS_MAX = 3_000;
/** Maximum time for another replica to report that a client's connection closed, on a fast network. */
export const CLOSE_NOTICE_MS_MAX = 100;

/** Approximate number of body bytes that are hashed to distinguish messages with equal keys. */
const BODY_SAMPLES = 16;

const FORGOTTEN: Pick<ClientOrigin, 'closedAt' | 'ended' | 'relayed'> = {
  closedAt: 0,
  ended: false,
  relayed: null,
};

/** Positions of the numbers stored for each attempt. */
const Field = {
  HASH: 0,
  /** The previous attempt in the same chain. */
  OLDER: 1,
  STATE: 2,
  ARRIVED_AT: 3,
  ANSWERED_AT: 4,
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

/**
 * Why a send cannot be processed yet:
 *
 * - `early`: the same message arrived over another connection, which may have closed without this replica knowing yet.
 * - `overtaken`: the same message was sent later, but arrived first over another path. If that was a retry, the client has
 *   abandoned this attempt; the forwarding replica knows whether it has.
 */
export type Deferral = 'early' | 'overtaken';

/**
 * What it means if an equal message came before:
 *
 * - `own-key`: its producer has made the key, so this is most likely a retry.
 * - `shared-key`: little, because the key is made from the body, or is that of a received message.
 * - `send-back`: nothing, if the client may have got a response to that one.
 */
export type SendKind = 'own-key' | 'shared-key' | 'send-back';

/** Result of an attempt, as reported to its client. */
export type AttemptEnd = 'answered' | 'refused' | 'unknown';

/**
 * The sends that this master has processed in its term, with enough data to distinguish a retry from a new message with the
 * same UNIQ_KEY. A send is a retry only if the response to the previous attempt may not have reached the client: there was
 * none, it was written or passed on after the client's timeout, or the connection closed before it or broke soon after. Stored as numbers in a
 * ring, because there is one attempt per message. The ring doubles in size until it has the wanted number of slots, and
 * further, up to ATTEMPTS_MAX, rather than forget an attempt that has no response yet.
 */
export class SendAttempts {
  readonly #keys: KeyOrder;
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
    this.#keys = new KeyOrder(seed);
  }

  /**
   * Registers a send that is about to be proposed. `appliedEnd` is the log address up to which everything is applied.
   * Returns a number for the methods below.
   *
   * @param mayBeGivenUp as in `Caller`; without it no send is `overtaken`.
   * @param waitedMs how long this send was deferred, because it was `early`.
   * @param producerGroup its checksum
   */
  begin(
    uniqKey: string,
    body: Buffer,
    origin: ClientOrigin,
    arrivedAt: number,
    bornTimestamp: number,
    appliedEnd: number,
    mayBeGivenUp: boolean,
    waitedMs: number,
    kind: SendKind = 'shared-key',
    producerGroup = 0,
  ): number | Deferral {
    const hash = withSample(this.#keys.read(uniqKey) ^ producerGroup, body);
    const latest = this.#keys.isHighest ? 0 : this.#latest(hash);
    if (latest > 0 && mayBeGivenUp && this.#isOvertaken(latest, origin, bornTimestamp)) return 'overtaken';
    if (latest > 0 && this.#mayBeClosed(latest, origin, arrivedAt, bornTimestamp, waitedMs, kind))
      return 'early';
    let storedFrom = latest > 0 ? this.#judge(latest, origin, arrivedAt, bornTimestamp) : Number.NaN;
    if (kind === 'send-back' && (latest === 0 || this.#mayBeAcknowledged(latest))) storedFrom = NEVER_STORED;
    this.#makeRoom();
    if (latest > 0) this.#unchain(latest);
    const attempt = this.#head;
    const slot = this.#slotOf(attempt);
    this.#head += 1;
    this.#keys.add();
    if (attempt % ATTEMPTS_MAX === 0) this.#keys.forget();
    const fields = this.#attempts;
    const at = slot * ATTEMPT_FIELDS;
    fields[at + Field.HASH] = hash;
    fields[at + Field.STATE] = State.OPEN;
    fields[at + Field.ARRIVED_AT] = arrivedAt;
    fields[at + Field.BORN_AT] = bornTimestamp;
    fields[at + Field.ADDRESS] = appliedEnd;
    fields[at + Field.STORED_FROM] = storedFrom;
    this.#origins[slot] = origin;
    origin.unanswered += 1;
    if (this.#head - this.#chained >= UNCHAINED_MAX) this.#enchain();
    return attempt;
  }

  /** For `RecordSender.storedFrom`. */
  storedFrom(attempt: number): number | null {
    const storedFrom = this.#get(attempt, Field.STORED_FROM);
    return Number.isNaN(storedFrom) ? null : storedFrom;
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
    this.#set(attempt, Field.ANSWERED_AT, now);
    const state = how === 'answered' ? State.ANSWERED : how === 'refused' ? State.REFUSED : State.UNKNOWN;
    this.#set(attempt, Field.STATE, state);
    while (this.#firstOpen < this.#head && this.#get(this.#firstOpen, Field.STATE) !== State.OPEN) {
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
    const origin = this.#originOf(attempt);
    if (origin !== undefined && this.#get(attempt, Field.STATE) === State.OPEN) origin.unanswered -= 1;
  }

  #slotOf(attempt: number): number {
    return attempt & (this.#slots - 1);
  }

  #chainOf(hash: number): number {
    return hash & (this.#slots * CHAINS_PER_ATTEMPT - 1);
  }

  #originOf(attempt: number): ClientOrigin | undefined {
    return this.#origins[this.#slotOf(attempt)];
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

  /** The value of `storedFrom` for an attempt that follows this one. */
  #judge(known: number, origin: ClientOrigin, arrivedAt: number, bornTimestamp: number): number {
    const storedFrom = this.#get(known, Field.STORED_FROM);
    if (this.#get(known, Field.STATE) === State.REFUSED) return storedFrom;
    if (!this.#isLost(known, origin, arrivedAt, bornTimestamp)) return NEVER_STORED;
    const own = this.#get(known, Field.ADDRESS);
    return Number.isNaN(storedFrom) ? own : Math.min(storedFrom, own);
  }

  /** Whether success was reported while the client's connection was open. */
  #mayBeAcknowledged(known: number): boolean {
    const { closedAt } = this.#originOf(known) ?? FORGOTTEN;
    return (
      this.#get(known, Field.STATE) === State.ANSWERED && closedAt >= this.#get(known, Field.ANSWERED_AT)
    );
  }

  /** Whether the same host sent the known attempt over another connection, and not before the new one. */
  #isOvertaken(known: number, origin: ClientOrigin, bornTimestamp: number): boolean {
    const later = this.#originOf(known);
    if (later === origin || this.#get(known, Field.BORN_AT) < bornTimestamp) return false;
    return later?.bornHost.host === origin.bornHost.host;
  }

  /**
   * Whether the client may have closed the connection of the attempt, although this is not known yet. The end of a connection can
   * arrive after the retry: it waits behind unread requests, or another replica has to report it. New messages with shared keys are
   * common, so they wait only if the attempt has no response yet or was just forwarded.
   */
  #mayBeClosed(
    known: number,
    origin: ClientOrigin,
    arrivedAt: number,
    bornTimestamp: number,
    waitedMs: number,
    kind: SendKind,
  ): boolean {
    const first = this.#originOf(known);
    if (first === undefined || first === origin || first.closedAt !== Infinity) return false;
    const state = this.#get(known, Field.STATE);
    const samePath = first.link === null || first.link === origin.link;
    if (state === State.REFUSED || (samePath && state !== State.OPEN && kind !== 'own-key')) return false;
    if (first.bornHost.host !== origin.bornHost.host) return false;
    if (arrivedAt - this.#get(known, Field.ARRIVED_AT) > RETRY_MS_MAX) return false;
    const answeredAt = state === State.OPEN ? Infinity : this.#get(known, Field.ANSWERED_AT);
    // The notification takes the path of the first attempt, which may be slow.
    const slowMs = samePath
      ? 0
      : Math.min(this.#extraTransitMs(known, arrivedAt, bornTimestamp), CLIENT_TIMEOUT_MS_MIN);
    const newsMs = CLOSE_NOTICE_MS_MAX + slowMs;
    if (kind === 'own-key') return arrivedAt - answeredAt < ANSWER_READ_MS_MAX && waitedMs < newsMs;
    return Math.max(0, arrivedAt - answeredAt) + waitedMs < newsMs;
  }

  /** How much longer the attempt took to arrive than the next one, according to the client's clock. */
  #extraTransitMs(known: number, arrivedAt: number, bornTimestamp: number): number {
    const passed = arrivedAt - this.#get(known, Field.ARRIVED_AT);
    return Math.max(0, bornTimestamp - this.#get(known, Field.BORN_AT) - passed);
  }

  #isLost(known: number, origin: ClientOrigin, arrivedAt: number, bornTimestamp: number): boolean {
    const state = this.#get(known, Field.STATE);
    const firstArrivedAt = this.#get(known, Field.ARRIVED_AT);
    const passed = arrivedAt - firstArrivedAt;
    if (passed > RETRY_MS_MAX) return false;
    if (state === State.UNKNOWN) return true;
    // The client sent this attempt first and retried after its timeout: the retry overtook it.
    if (this.#get(known, Field.BORN_AT) - bornTimestamp >= CLIENT_TIMEOUT_MS_MIN) return true;
    const answeredAt = state === State.OPEN ? Infinity : this.#get(known, Field.ANSWERED_AT);
    const { closedAt, ended, relayed } = this.#originOf(known) ?? FORGOTTEN;
    if (closedAt < answeredAt + (ended ? 0 : ANSWER_READ_MS_MAX)) return true;
    // The client may have waited longer than the time measured here.
    const extraTransitMs = this.#extraTransitMs(known, arrivedAt, bornTimestamp);
    // Only a timeout makes a client retry on the same connection. A confirmation is also late if this master has stalled.
    const isPrompt =
      origin === this.#originOf(known) &&
      bornTimestamp - this.#get(known, Field.BORN_AT) < CLIENT_TIMEOUT_MS_MIN;
    const passedOnAt = isPrompt ? answeredAt : (relayed?.passedOnAt(answeredAt) ?? answeredAt);
    return Math.min(passedOnAt, arrivedAt) - firstArrivedAt + extraTransitMs >= CLIENT_TIMEOUT_MS_MIN;
  }
}

/** Copies a ring to both halves of one of twice its size, so that each attempt is in its new slot. */
function twice(ring: Float64Array): Float64Array {
  const larger = new Float64Array(2 * ring.length);
  larger.set(ring);
  larger.set(ring, ring.length);
  return larger;
}

/** Adds a sample of the body to the hash of the key, which distinguishes most messages with equal keys. */
function withSample(keyHash: number, body: Buffer): number {
  let hash = keyHash ^ body.length;
  const step = Math.max(1, Math.floor(body.length / BODY_SAMPLES));
  // Processes four bytes per step, because this runs for every message.
  for (let i = body.length - 1; i >= 0; i -= 4 * step) {
    const upper = ((body[i] ?? 0) << 24) | ((body[i - step] ?? 0) << 16);
    hash = mixed(hash, upper | ((body[i - 2 * step] ?? 0) << 8) | (body[i - 3 * step] ?? 0));
  }
  return hash | 0;
}

function mixed(hash: number, value: number): number {
  const next = Math.imul(hash ^ value, 0x01000193);
  return next ^ (next >>> 15);
}
