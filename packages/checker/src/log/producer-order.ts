import type { AnomalyList } from './anomaly.ts';
import type { Message } from './message.ts';

/** Checks that messages with sequence numbers of one producer or key are in offset order, each at one offset. */
export function checkProducerOrder(messages: Iterable<Message>, anomalies: AnomalyList): void {
  const numbered = [...messages].filter(({ sequence, offset }) => sequence !== null && offset !== -1);
  const producers = Map.groupBy(numbered, ({ sequence }) => sequence?.producer ?? '');
  for (const [producer, sent] of producers) {
    sent.sort((a, b) => (a.sequence?.seq ?? 0) - (b.sequence?.seq ?? 0));
    let highest: Message | null = null;
    for (const message of sent) {
      if (message.sequence?.strict === false && message.firstAcknowledged === null) continue;
      const before = highest;
      if (before !== null && message.offset <= before.offset) {
        anomalies.add(
          'nonmonotonic-send',
          () =>
            `${producer} sent ${before.id} (${before.sequence?.seq ?? -1}) before ${message.id} ` +
            `(${message.sequence?.seq ?? -1}); their offsets are ${before.offset} and ${message.offset}`,
          [before.anySend, message.anySend],
        );
      } else {
        highest = message;
      }
    }
  }
}
