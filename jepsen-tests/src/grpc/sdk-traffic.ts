import type { Anomaly, FinalLog } from '@ledgermq/checker';
import { Traffic, type Placed } from '../history/traffic.ts';

/** Stands for the broker group of messages that no log has. */
const UNKNOWN_BROKER = 'unknown';

interface Send {
  readonly messageGroup: string | undefined;
  readonly isAcknowledged: boolean;
}

export interface Outcome {
  /** For each consumer group, the bodies in the order of their arrival. */
  readonly consumed: Readonly<Record<string, readonly string[]>>;
  readonly stored: readonly FinalLog[];
  /** Whether consumed messages must still be stored. */
  readonly keepsMessages: boolean;
  /** Whether the consumer groups keep the order of each message group. */
  readonly isOrdered: boolean;
}

/**
 * The sends of one program to one topic, one after the other and with unique bodies. The programs report no queues or offsets, so the
 * history for the checker is made in the end, with those of the stored messages.
 */
export class SdkTraffic {
  readonly #topic: string;
  readonly #sends = new Map<string, Send>();
  acknowledged = 0;

  constructor(topic: string) {
    this.#topic = topic;
  }

  /** @param messageGroup empty if the message has none */
  sent(body: string, messageGroup: string, isAcknowledged: boolean): void {
    this.#sends.set(body, { messageGroup: messageGroup === '' ? undefined : messageGroup, isAcknowledged });
    if (isAcknowledged) this.acknowledged += 1;
  }

  /** No lease expires in these runs, so a repeated delivery is an anomaly too. */
  anomalies({ consumed, stored, keepsMessages, isOrdered }: Outcome): Anomaly[] {
    const places = new Map<string, Placed>();
    for (const { queue, entries } of stored)
      for (const [offset, id] of entries) places.set(id, { id, queue, offset });
    const unknown: FinalLog = {
      queue: `${UNKNOWN_BROKER}/${this.#topic}/0`,
      node: 'master',
      logStart: 0,
      entries: [],
    };
    let unplaced = 0;
    const placeOf = (id: string): Placed => {
      const placed = places.get(id) ?? { id, queue: unknown.queue, offset: unplaced++ };
      places.set(id, placed);
      return placed;
    };
    const traffic = new Traffic([]);
    for (const [id, { messageGroup, isAcknowledged }] of this.#sends)
      traffic.beginSend(id, messageGroup)(isAcknowledged ? placeOf(id) : 'the call failed');
    for (const [group, ids] of Object.entries(consumed))
      for (const id of ids)
        traffic.deliver(group, placeOf(id), isOrdered ? this.#sends.get(id)?.messageGroup : null);
    return traffic.anomalies(
      keepsMessages ? [...stored, unknown] : stored,
      Object.keys(consumed).map((group) => [group, this.#topic]),
      { isGone: (brokerName) => brokerName === UNKNOWN_BROKER },
    );
  }
}
