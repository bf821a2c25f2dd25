import { sleep } from '@ledgermq/platform';
import {
  decodeCommand,
  KEYS_SWITCHING,
  layoutInRemark,
  placeOfKey,
  RETIRING,
  type KeyLayout,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Call } from '../call.ts';
import type { Place } from '../placement.ts';

const PAUSE_MS = 25;
/** A send waits at most this long for a switch, and this part of its client's time, so that the client learns that nothing is stored. */
const WAIT_MS_MAX = 10_000;
const WAIT_SHARE = 0.75;

/** Repeats the sends of one call whose keys move to other queues. The SDKs would use up their attempts within milliseconds. */
export class MovedGroups {
  readonly #call: Call;
  readonly #topic: string;
  readonly #until: number;
  /** The messages are repeated one after the other, to keep their order. */
  #last: Promise<unknown> | null = null;

  constructor(call: Call, topic: string) {
    this.#call = call;
    this.#topic = topic;
    this.#until = call.context.clock.monotonic() + Math.min(WAIT_MS_MAX, call.timeoutMs * WAIT_SHARE);
  }

  /** The final response to a send, given its first. `encode` must read `place`, which this changes. */
  follow(
    hashedKey: string,
    place: Place,
    first: RemotingCommand,
    encode: (opaque: number) => Buffer,
  ): Promise<RemotingCommand> {
    const { client, signature, context } = this.#call;
    const repeat = async (): Promise<RemotingCommand> => {
      let response = first;
      for (let round = 0; context.clock.monotonic() < this.#until; round += 1) {
        const layout = await this.#layoutAfter(response, place);
        if (layout !== null) Object.assign(place, placeOfKey(layout, hashedKey));
        else if (response.remark?.startsWith(KEYS_SWITCHING) !== true) break;
        if (round > 0) await sleep(context.clock, PAUSE_MS);
        response = decodeCommand(await client.exchange(place.brokerName, encode, signature));
      }
      return response;
    };
    const result = this.#last?.then(repeat) ?? repeat();
    this.#last = result;
    return result;
  }

  /** Null unless the message has to go elsewhere. A closed broker group does not say whether it has an earlier attempt. */
  async #layoutAfter({ remark }: RemotingCommand, { attempts }: Place): Promise<KeyLayout | null> {
    const { routes } = this.#call.context;
    const named = layoutInRemark(remark);
    if (named === null && (remark?.startsWith(RETIRING) !== true || attempts > 1)) return null;
    routes.doubt(this.#topic);
    const layout = named ?? (await routes.forSending(this.#call, this.#topic, true)).stored;
    return layout.some(({ writeQueues }) => writeQueues > 0) ? layout : null;
  }
}
