import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { readRecord, type MessageRecord, type RecordSpec } from '@ledgermq/protocol';
import { LRUCache } from 'lru-cache';
import type { CommandOf } from '../../../machine/command.ts';
import { variantOf } from '../../../machine/retries/send-deduplication.ts';
import { NEVER_STORED } from '../../../machine/retries/senders.ts';
import type { WindowCopy } from '../../../machine/retries/window-size.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { SendOutcome } from '../../../replica/outcome.ts';
import { isVouchedFor } from './first-copy.ts';
import { verdictOn, type Evidence } from './retry-verdict.ts';
import { hasSameContent } from './same-content.ts';
import { hasFailed, type SendAttempts } from './send-attempts.ts';
import { areOneRequest, hasReusedKey, isRepeat, opaqueOf, requestOf, type SendStamp } from './send-stamp.ts';
import type { StampedRequest, TrackedSend } from './tracked-send.ts';

export type StoredSend = Extract<SendOutcome, { readonly type: 'stored' }>;
export type CopyClaim = CommandOf<'claimCopies'>['claims'][number];

/** The request for which a copy stands: the one that has stored it, or the last retry that has claimed it. */
type Holder = Omit<CopyClaim, 'address'>;

const TAKEN_MAX = 10_000;
/** Equal copies among which a repeated request looks for its own. */
const SEARCHED_MAX = 64;
/** Earlier copies with equal checksums that are read to see whether a key is reused. With more, it counts as reused. */
const COMPARED_MAX = 4;
/** The bits of a checksum that a record keeps. */
const BODY_CRC_MASK = 0x7fffffff;

/** Gathers from the log the evidence on whether a stored copy stands for a send. Only suspected retries get here. */
export class StoredCopies {
  readonly #replica: GroupPort;
  readonly #attempts: SendAttempts;
  /** The request to which this master has last given the copy at an address, whether or not the log has a claim. */
  readonly #taken = new LRUCache<number, string>({ maxSize: TAKEN_MAX, sizeCalculation: () => 1 });

  constructor(replica: GroupPort, attempts: SendAttempts) {
    this.#replica = replica;
    this.#attempts = attempts;
  }

  clear(): void {
    this.#taken.clear();
  }

  /** The latest messages in the window that look like this one, newest first. */
  #like({ spec, sender }: TrackedSend, uniqKey: string, countMax: number): WindowCopy[] {
    const { topics, tables } = this.#replica;
    const topic = topics.topic(spec.topic.toString());
    if (topic === undefined) return [];
    const variant = isVouchedFor(spec)
      ? 0
      : variantOf(crc32(spec.body) & BODY_CRC_MASK, sender.producerGroup);
    return tables.windowSize.copiesOf(
      topic.number,
      sender.contentKey ?? Buffer.from(uniqKey),
      variant,
      countMax,
    );
  }

  /** Whether the window has a copy that may stand for the send. For a repeated request, only its own counts. */
  has(send: TrackedSend, uniqKey: string): boolean {
    return isStampedRepeat(send.request)
      ? this.#ownOf(send, send.request) !== undefined
      : this.#like(send, uniqKey, 1).length > 0;
  }

  /** The state machine finds the latest equal message. That of a repeated request may be an earlier one. */
  ownOr(latest: StoredSend, send: TrackedSend): StoredSend {
    const { request } = send;
    if (!isStampedRepeat(request) || this.#like(send, request.uniqKey, 2).length === 1) return latest;
    const own = this.#ownOf(send, request);
    const queue = own && this.#replica.tables.topics.queueByNumber(own.queueNumber);
    if (own === undefined || queue === undefined) return latest;
    return { ...latest, queueId: queue.queueId, queueOffset: own.queueOffset, physicalOffset: own.address };
  }

  #ownOf(send: TrackedSend, { uniqKey, stamp }: StampedRequest): WindowCopy | undefined {
    return this.#like(send, uniqKey, SEARCHED_MAX).find(({ address }) => {
      const copy = areOneRequest(stamp, this.#stampAt(address)) ? this.read(address) : null;
      return copy?.bornTimestamp === send.spec.bornTimestamp && isFromConnection(copy, send.spec);
    });
  }

  /** Null if retention has deleted it. */
  read(address: number): MessageRecord | null {
    const bytes = this.#replica.records.readStoredRecord(address);
    return bytes === null ? null : readRecord(bytes, 0);
  }

  /**
   * Gives the copy to the send if that is a retry, and returns whether it is.
   *
   * @param claims gets what the log must have before the send is answered
   */
  take(copy: MessageRecord, send: TrackedSend, request: StampedRequest, claims: CopyClaim[]): boolean {
    const { bornHost, bornTimestamp } = send.spec;
    const { stamp } = request;
    const address = copy.physicalOffset;
    const name = `${bornHost.port} ${bornTimestamp} ${requestOf(stamp)}`;
    const evidence = this.#evidence(copy, send, request, (this.#taken.get(address) ?? name) === name);
    if (!verdictOn(evidence).isRetry) return false;
    // Without an opaque, the next request could look the same.
    this.#taken.set(address, opaqueOf(stamp) === null ? '' : name);
    if (!evidence.isSameRequest) claims.push({ address, port: bornHost.port, stamp, bornTimestamp });
    return true;
  }

  /** @param isFree this master has given the copy to no other request */
  #evidence(copy: MessageRecord, send: TrackedSend, request: StampedRequest, isFree: boolean): Evidence {
    const { claimedCopies, unanswered } = this.#replica.tables;
    const { spec, attempt } = send;
    const { port } = spec.bornHost;
    const address = copy.physicalOffset;
    const first: Holder = {
      port: copy.bornHost.port,
      stamp: this.#stampAt(address),
      bornTimestamp: copy.bornTimestamp,
    };
    const claim = claimedCopies.of(address);
    const holder = claim === undefined ? first : { ...claim, port: claim.ports.at(-1) ?? 0 };
    const followsHolder = isFree && holder.port === port;
    // A request that has claimed the copy comes again without a mark if its master has refused the rest of it.
    const isSameRequest =
      followsHolder &&
      holder.bornTimestamp === spec.bornTimestamp &&
      (claim === undefined
        ? this.#hasStored(copy, first.stamp, send, request)
        : opaqueOf(claim.stamp) !== null && requestOf(claim.stamp) === requestOf(request.stamp));
    const isSameConnection = first.port === port || claim?.ports.includes(port) === true;
    const known = { isSameContent: isEqual(copy, send), isSameRequest, isSameConnection };
    if (attempt === null || isSameRequest) return { ...known, key: 'none', response: 'intact' };
    // `SendAttempts` has found that the attempts from some address on have failed, on whatever connection.
    const hasSeenFailure = address >= (this.#attempts.storedFrom(attempt) ?? NEVER_STORED);
    // Otherwise only the log can tell which sends the copy has answered, and for a record without a stamp it cannot.
    const isAccountedFor = hasSeenFailure || (first.stamp !== 0 && claimedCopies.knowsAll(address));
    const isReused = hasReusedKey(request.stamp) || hasReusedKey(first.stamp);
    const key =
      !isAccountedFor || isReused || this.#followsEqual(address, send, request) ? 'reused' : 'fresh';
    if (hasSeenFailure || (followsHolder && hasFailed(holder.stamp, request.caller)))
      return { ...known, key, response: 'error' };
    return { ...known, key, response: unanswered.has(claim?.loggedAt ?? address) ? 'cut-off' : 'intact' };
  }

  /** Whether this very request has stored a copy that has its client port and born timestamp. */
  #hasStored(copy: MessageRecord, copyStamp: SendStamp, send: TrackedSend, request: StampedRequest): boolean {
    const { spec, attempt } = send;
    const hasOpaque = opaqueOf(request.stamp) !== null;
    if (hasOpaque && opaqueOf(copyStamp) !== null) return areOneRequest(request.stamp, copyStamp);
    // The rest is for cluster versions below 6.
    if (!isRepeat(request.stamp)) return false;
    // The window has found the copy by the opaque, or nobody waits for this attempt.
    if (attempt === null) return hasOpaque;
    const isKnownAsNew = hasOpaque && this.#attempts.storedFrom(attempt) === NEVER_STORED;
    return (
      !isKnownAsNew &&
      copy.queueId === spec.queueId &&
      !this.#followsEqual(copy.physicalOffset, send, request)
    );
  }

  /** Whether the client has sent the same message before the copy at this address, also to an earlier master. */
  #followsEqual(address: number, send: TrackedSend, { uniqKey }: StampedRequest): boolean {
    const earlier = this.#like(send, uniqKey, SEARCHED_MAX).filter((copy) => copy.address < address);
    if (earlier.length > COMPARED_MAX) return true;
    return earlier.some((one) => {
      const copy = this.read(one.address);
      return copy === null || isEqual(copy, send);
    });
  }

  #stampAt(address: number): SendStamp {
    return this.#replica.records.readStamp?.(address) ?? 0;
  }
}

function isStampedRepeat(request: StampedRequest | null): request is StampedRequest {
  return request !== null && isRepeat(request.stamp);
}

function isFromConnection({ bornHost }: MessageRecord, spec: RecordSpec): boolean {
  return bornHost.host === spec.bornHost.host && bornHost.port === spec.bornHost.port;
}

function isEqual(copy: MessageRecord, { spec, sender }: TrackedSend): boolean {
  return (
    copy.bornHost.host === spec.bornHost.host && hasSameContent(copy, spec, sender.contentKey !== undefined)
  );
}
