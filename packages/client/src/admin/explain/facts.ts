import type { Journey, MessageCopy } from '@ledgermq/protocol';
import type { Gap } from '../gaps.ts';
import type { Explanation } from './explanation.ts';

export interface BrokerJourney extends Journey {
  readonly brokerName: string;
}

/** Everything from which an explanation follows. */
export interface MessageFacts {
  readonly group: string;
  readonly topic: string;
  /** The id that was asked for. */
  readonly id: string;
  /** Where the id says that the message was stored; null if no broker of this cluster has assigned it. */
  readonly idPlace: { readonly brokerName: string; readonly address: number } | null;
  readonly journeys: readonly BrokerJourney[];
  readonly missing: readonly Gap[];
  /** The ids of the messages in `QueueReading.ahead`, by the id of the copy that is behind them. */
  readonly aheadIds: ReadonlyMap<string, string>;
}

export interface Copy extends MessageCopy {
  readonly broker: BrokerJourney;
}

/** An explanation without the fields that do not apply. */
export type Verdict = Pick<Explanation, 'state' | 'answer'> & Partial<Omit<Explanation, 'group' | 'journey'>>;

/** The copies of all brokers, oldest first. Within a broker the log decides, because the clocks of its masters may differ. */
export function copiesOf(journeys: readonly BrokerJourney[]): Copy[] {
  const timed = journeys.flatMap((broker) => {
    let latest = 0;
    return broker.copies.map((copy) => ({
      copy: { ...copy, broker },
      at: (latest = Math.max(latest, copy.storedAt)),
    }));
  });
  return timed.sort((a, b) => a.at - b.at).map(({ copy }) => copy);
}

/** Whether the copy follows from a failure of the group. */
export function isOfGroup({ place }: MessageCopy): boolean {
  return place === 'delayed-retry' || place === 'retry' || place === 'dead-letter';
}
