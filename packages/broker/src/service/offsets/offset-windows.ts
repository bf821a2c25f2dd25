/** Why the positions that consumers remember in a queue may be wrong. */
export type WindowCause = 'reset' | 'promotion' | 'new-topic' | 'leases';

/** The offsets of one queue that the consumers of a group may use; both ends are included. */
export interface OffsetWindow {
  readonly cause: WindowCause;
  from: number;
  to: number;
  /**
   * - `proposed`: the reset is not stored yet, and no commit counts.
   * - `set`: pulls outside the window are redirected into it.
   * - `followed`: a consumer has pulled within it. It now grows with what is pulled.
   */
  state: 'proposed' | 'set' | 'followed';
}

/** Whether a consumer's commit of this offset counts. */
export function allows({ state, from, to }: OffsetWindow, offset: number): boolean {
  return state !== 'proposed' && offset >= from && offset <= to;
}

/** A consumer that follows the window has reached this offset. */
export function widen(window: OffsetWindow, offset: number): void {
  window.from = Math.min(window.from, offset);
  window.to = Math.max(window.to, offset);
}

/** For a stored offset that went back without leaving any consumer with a wrong position. */
export function openWindow(): OffsetWindow {
  return { cause: 'reset', from: 0, to: Infinity, state: 'followed' };
}

/** The windows that the master knows, by group and queue. */
export class OffsetWindows {
  readonly #windowsMax: number;
  readonly #windows: Map<string, OffsetWindow> = new Map();

  /** @param windowsMax above it the oldest window is dropped, except at a promotion, which sets at most one per stored offset. */
  constructor(windowsMax: number) {
    this.#windowsMax = windowsMax;
  }

  get(queue: string): OffsetWindow | undefined {
    return this.#windows.get(queue);
  }

  set(queue: string, window: OffsetWindow): OffsetWindow {
    this.#windows.delete(queue);
    if (window.cause !== 'promotion' && this.#windows.size >= this.#windowsMax) {
      const [oldest = ''] = this.#windows.keys();
      this.#windows.delete(oldest);
    }
    this.#windows.set(queue, window);
    return window;
  }

  delete(queue: string): void {
    this.#windows.delete(queue);
  }

  clear(): void {
    this.#windows.clear();
  }
}
