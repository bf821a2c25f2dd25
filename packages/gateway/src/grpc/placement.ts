import { crc32 } from 'node:zlib';
import type { Clock } from '@ledgermq/platform';
import { javaStringHash, placeOfKey } from '@ledgermq/protocol';
import type { Relay } from '../relay/local-client.ts';
import type { Route, RoutePart } from './routes.ts';
import { CallError, Code } from './status.ts';

/** Where the attempts of one message go. It changes only if that broker group says that the message group has moved. */
export interface Place {
  brokerName: string;
  /** -1: the broker chooses. */
  queueId: number;
  attempts: number;
}

/** A group that has had no master for longer than any election takes gets no new messages, except those with a key. */
const MASTERLESS_MS_MAX = 5_000;
/** The SDKs make all attempts within 10 s. A place is remembered for at least this time, or this number of later messages. */
const REMEMBERED_MS = 30_000;
const REMEMBERED_MAX = 131_072;

/**
 * Chooses the broker group for a message, so that a retry reaches the group that can recognise it. The choice is a function of the
 * message and the route, and so the same in every gateway. Recent choices are also remembered, for retries after a route has changed.
 */
export class Placement {
  readonly #relay: Pick<Relay, 'masterlessMs'>;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #recent = new Map<string, Place>();
  #older = new Map<string, Place>();
  #recentSince: number;

  constructor(relay: Pick<Relay, 'masterlessMs'>, clock: Pick<Clock, 'monotonic'>) {
    this.#relay = relay;
    this.#clock = clock;
    this.#recentSince = clock.monotonic();
  }

  /**
   * The place for an attempt.
   *
   * @param hashed the message group or else the deduplication key, which has its broker group whether or not that has a master
   * @throws CallError if the topic has no queue to write to
   */
  place(route: Route, messageId: string, hashed: string | null): Place {
    const key = keyOf(route.topic, messageId, hashed);
    let place = this.#recent.get(key) ?? this.#older.get(key);
    if (place === undefined) {
      const writable = route.stored.filter(({ writeQueues }) => writeQueues > 0);
      if (writable.length === 0) throw new CallError(Code.FORBIDDEN, `topic ${route.topic} is not writable`);
      place =
        hashed === null ? this.#byId(writable, messageId) : { ...placeOfKey(writable, hashed), attempts: 0 };
      if (this.#recent.size >= REMEMBERED_MAX) this.#age();
      this.#recent.set(key, place);
    }
    place.attempts += 1;
    return place;
  }

  /** An attempt has certainly stored nothing. If that is true of all, the next one may go elsewhere. */
  refused(topic: string, messageId: string, hashed: string | null, place: Place): void {
    place.attempts -= 1;
    if (place.attempts > 0) return;
    this.#recent.delete(keyOf(topic, messageId, hashed));
    this.#older.delete(keyOf(topic, messageId, hashed));
  }

  /** To be called every few seconds. */
  forgetOld(): void {
    if (this.#clock.monotonic() - this.#recentSince >= REMEMBERED_MS) this.#age();
  }

  #age(): void {
    this.#older = this.#recent;
    this.#recent = new Map();
    this.#recentSince = this.#clock.monotonic();
  }

  /** Rendezvous hashing, weighted by queues: a group that comes or goes changes the place of no other group's messages. */
  #byId(writable: readonly RoutePart[], messageId: string): Place {
    if (writable.length === 1) return { brokerName: writable[0]!.brokerName, queueId: -1, attempts: 0 };
    const reachable = writable.filter(
      ({ brokerName }) => this.#relay.masterlessMs(brokerName) <= MASTERLESS_MS_MAX,
    );
    const idHash = crc32(messageId);
    let [chosen, best] = ['', -Infinity];
    for (const { brokerName, writeQueues } of reachable.length > 0 ? reachable : writable) {
      const score = Math.log(fraction(idHash ^ javaStringHash(brokerName))) / writeQueues;
      if (score > best) [chosen, best] = [brokerName, score];
    }
    return { brokerName: chosen, queueId: -1, attempts: 0 };
  }
}

/** Evenly between 0 and 1, both excluded; the finaliser of MurmurHash3. */
function fraction(hash: number): number {
  let bits = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (((bits ^ (bits >>> 16)) >>> 0) + 0.5) / 2 ** 32;
}

/** Another client may use the same id for a message with another key. */
function keyOf(topic: string, messageId: string, hashed: string | null): string {
  return `${topic} ${messageId} ${hashed ?? ''}`;
}
