import { validOriginOf, type StoredMessage } from '@ledgermq/client/internal';
import { countText } from '@ledgermq/platform';

const NAMED_MAX = 100;

/** Counts dead letters by the topic that they name as their origin. */
export class Destinations {
  readonly #counts: Map<string, number> = new Map();

  add(letter: StoredMessage): void {
    const topic = validOriginOf(letter) ?? 'no topic';
    const name = this.#counts.has(topic) || this.#counts.size < NAMED_MAX ? topic : 'further topics';
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /** Such as "comments (5), payments (1)". */
  get text(): string {
    const parts = [...this.#counts].map(([topic, count]) => `${topic} (${countText(count)})`);
    return parts.sort().join(', ') || 'no topic';
  }
}
