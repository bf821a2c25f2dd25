import type { SimWorld } from '../world/sim-world.ts';

interface Effect {
  readonly undo: () => void;
}

/** Effects with a limited duration. A new effect replaces the previous one with the same name. */
export class TimedEffects {
  readonly #world: SimWorld;
  readonly #running: Map<string, Effect> = new Map();

  constructor(world: SimWorld) {
    this.#world = world;
  }

  /** Calls `begin` immediately; the function it returns undoes the effect after `forMs`. */
  run(name: string, forMs: number, begin: () => () => void): void {
    this.end(name);
    const effect: Effect = { undo: begin() };
    this.#running.set(name, effect);
    this.#world.after(forMs, () => {
      if (this.#running.get(name) === effect) this.end(name);
    });
  }

  end(name: string): void {
    const effect = this.#running.get(name);
    if (effect === undefined) return;
    this.#running.delete(name);
    effect.undo();
  }

  /** The running effects are never undone. */
  keepAll(): void {
    this.#running.clear();
  }
}
