import type { Logger } from '../src/index.ts';
import { Watch } from './signals.ts';

/** Keeps each warning and error as one line: the text, and the details in JSON. */
export class RecordingLogger implements Logger {
  readonly lines: string[] = [];
  readonly #watch = new Watch();

  debug(): void {}

  info(): void {}

  warn(details: object, text: string): void {
    this.lines.push(`${text} ${JSON.stringify(details)}`);
    this.#watch.notice();
  }

  error(details: object, text: string): void {
    this.warn(details, text);
  }

  logged(pattern: RegExp): Promise<void> {
    return this.#watch.until(() => this.lines.some((line) => pattern.test(line)));
  }
}
