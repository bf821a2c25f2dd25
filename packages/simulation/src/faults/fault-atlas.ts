/** Whether a damaged node has all committed entries of its groups again. */
export type RepairProof = (node: string) => boolean;
/**
 * Whether a majority of each group has synced everything that the node's log contains beyond its durable mark, so that the
 * node's copy is not needed.
 */
export type CopyProof = (node: string, isIntact: (other: string) => boolean) => boolean;

/**
 * Records the damaged nodes. Data of a node may be damaged only while a majority of the voters is intact. A node counts as
 * damaged until it is proven intact again. Every committed entry therefore exists on an intact node, and any loss is a bug.
 * A new voter counts as damaged until it has caught up, because it does not vote until then. Losing unsynced data is not
 * damage, because nothing may rely on it.
 *
 * A node that can detect its loss does not vote before it has caught up, so one copy on an intact node is sufficient. The
 * end of a log beyond its durable mark is different: if it is lost, the log looks as if a crash had torn it, and the node
 * cannot know that it had acknowledged the missing entries. There is no known solution (FAST '18, §3.3.3: the last entry),
 * so such a loss is allowed only if a majority does not need the node's copy.
 */
export class FaultAtlas {
  readonly #votersLeast: () => number;
  readonly #proof: RepairProof;
  readonly #copies: CopyProof;
  readonly #damaged: Map<string, string> = new Map();
  readonly #unseen: Set<string> = new Set();
  readonly #joining: Set<string> = new Set();
  readonly #ever: Set<string> = new Set();

  /** `votersLeast`: the current number of voters of the groups, the lowest that any member knows. */
  constructor(votersLeast: () => number, proof: RepairProof, copies: CopyProof) {
    this.#votersLeast = votersLeast;
    this.#proof = proof;
    this.#copies = copies;
  }

  /** Whether data of this node may be damaged now in a way that it can detect. Rechecks damaged nodes. */
  mayDamage(node: string): boolean {
    if (this.#damaged.has(node)) return true;
    if (this.#missingBeside(node) >= this.#most) this.lookAgain();
    return this.#missingBeside(node) < this.#most;
  }

  /** Whether this node may lose acknowledged entries without being able to detect it. */
  mayDamageUnseen(node: string): boolean {
    return this.mayDamage(node) && this.#copies(node, (other) => other !== node && !this.#missing.has(other));
  }

  /** The node became a voter. */
  joined(node: string): void {
    this.#joining.add(node);
  }

  /** `unseen`: the node may be unable to detect the loss. */
  damage(node: string, what: string, unseen = false): void {
    this.#damaged.set(node, what);
    this.#ever.add(node);
    if (unseen) this.#unseen.add(node);
  }

  /** Whether a node lost data in a way that it can detect, so that it must not rely on its saved state. */
  mustNotice(node: string): boolean {
    return this.#damaged.has(node) && !this.#unseen.has(node);
  }

  /** Whether it is neither damaged nor a new voter that has to catch up. */
  isIntact(node: string): boolean {
    return !this.#missing.has(node);
  }

  /** Its last damage; null for an intact node. */
  damageOf(node: string): string | null {
    return this.#damaged.get(node) ?? null;
  }

  /** Whether it was ever damaged: an intact log says nothing about the other files. */
  wasDamaged(node: string): boolean {
    return this.#ever.has(node);
  }

  get damaged(): readonly string[] {
    return [...this.#damaged.keys()];
  }

  /** Maximum number of damaged nodes. */
  get #most(): number {
    return Math.floor((this.#votersLeast() - 1) / 2);
  }

  get #missing(): ReadonlySet<string> {
    return new Set([...this.#damaged.keys(), ...this.#joining]);
  }

  #missingBeside(node: string): number {
    const missing = this.#missing;
    return missing.size - (missing.has(node) ? 1 : 0);
  }

  /** Forgets the damage of the nodes that are intact again. */
  lookAgain(): void {
    for (const node of this.#missing) {
      if (!this.#proof(node)) continue;
      this.#damaged.delete(node);
      this.#unseen.delete(node);
      this.#joining.delete(node);
    }
  }
}
