import type { SimWorld } from '../world/sim-world.ts';
import { Terminal, type Session } from '../world/terminal.ts';

/** A machine with an application that a supervisor starts again. */
export class Instance {
  readonly terminal: Terminal;
  readonly #world: SimWorld;
  readonly #main: (session: Session) => Promise<unknown>;

  constructor(world: SimWorld, id: string, main: (session: Session) => Promise<unknown>) {
    this.terminal = new Terminal(world, id);
    this.#world = world;
    this.#main = main;
  }

  /** Does nothing if it runs. */
  start(): void {
    if (!this.terminal.isBusy) this.terminal.serve(this.#main);
  }

  /** @param mode `lose` cuts the power, so that nobody sees its connections close */
  crash(awayMs: number, mode: 'kill' | 'lose' = 'kill'): void {
    const { host } = this.terminal;
    if (!this.terminal.isBusy) return;
    host.kill(mode);
    this.#world.count('application crashed');
    this.#world.after(awayMs, () => this.start());
  }
}
