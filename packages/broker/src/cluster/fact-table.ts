import { clusterLimits, keyOf, keyOfFact, supersedes, type Fact, type FactOf } from './fact.ts';

/** The facts that a node knows. Tables that were given the same facts are equal, whatever the order. */
export class FactTable {
  readonly #facts: Map<string, Fact> = new Map();
  #version = 0;

  get size(): number {
    return this.#facts.size;
  }

  /** The highest stamp that this table has kept. */
  get version(): number {
    return this.#version;
  }

  /** A stamp above all that this table has kept. */
  nextStamp(now: number): number {
    return Math.max(Math.floor(now), this.#version + 1);
  }

  get<Kind extends Fact['kind']>(kind: Kind, name: string, node?: string): FactOf<Kind> | undefined {
    return this.#facts.get(keyOf(kind, name, node)) as FactOf<Kind> | undefined;
  }

  all(): Fact[] {
    return [...this.#facts.values()];
  }

  /** Sorted by name. */
  ofKind<Kind extends Fact['kind']>(kind: Kind): FactOf<Kind>[] {
    const facts = this.all().filter((fact): fact is FactOf<Kind> => fact.kind === kind);
    return facts.sort((one, other) => Number(one.name > other.name) - Number(one.name < other.name));
  }

  /** Returns the facts that were news. */
  merge(facts: readonly Fact[]): Fact[] {
    return facts.filter((fact) => {
      const key = keyOfFact(fact);
      const known = this.#facts.get(key);
      if (known === undefined ? this.size >= clusterLimits.factsMax : !supersedes(fact, known)) return false;
      this.#facts.set(key, fact);
      this.#version = Math.max(this.#version, fact.stamp);
      return true;
    });
  }
}

export type Facts = Omit<FactTable, 'merge'>;
