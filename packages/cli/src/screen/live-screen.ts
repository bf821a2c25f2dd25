import cliTruncate from 'cli-truncate';
import type { Writable } from 'node:stream';
import { printableLines } from '@ledgermq/platform';

interface Screen extends Writable {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/**
 * A block of lines at the bottom of the terminal that is updated in place, with ordinary output scrolling above it. If the
 * output is not a terminal, the block is printed only when it has changed, and at most once per `quietMs`.
 */
export class LiveScreen {
  readonly #output: Screen;
  readonly #quietMs: number;
  #shown: readonly string[] = [];
  #printedAt = 0;

  constructor(output: Screen, quietMs: number = 10_000) {
    this.#output = output;
    this.#quietMs = quietMs;
  }

  /** Prints lines above the block. */
  log(...lines: string[]): void {
    const block = this.#shown;
    this.#erase();
    this.#output.write(lines.map((line) => `${printableLines(line)}\n`).join(''));
    if (this.#output.isTTY === true) this.#draw(block);
  }

  update(lines: readonly string[], now: number = Date.now()): void {
    if (lines.join('\n') === this.#shown.join('\n')) return;
    if (this.#output.isTTY !== true) {
      if (now - this.#printedAt < this.#quietMs) return;
      this.#printedAt = now;
    }
    this.#erase();
    this.#draw(lines);
  }

  #draw(lines: readonly string[]): void {
    this.#shown = lines;
    if (lines.length === 0) return;
    // A line that the terminal wraps would take several rows, and not be erased completely.
    const { isTTY, columns = 80 } = this.#output;
    const fitting = isTTY === true ? lines.map((line) => cliTruncate(line, columns)) : lines;
    this.#output.write(`${fitting.join('\n')}\n`);
  }

  #erase(): void {
    if (this.#output.isTTY === true && this.#shown.length > 0) {
      this.#output.write(`\u001b[${this.#shown.length}A\u001b[0J`);
    }
    this.#shown = [];
  }
}
