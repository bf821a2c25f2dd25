import { ownCopy } from '@ledgermq/platform';
import { RequestCode } from '@ledgermq/protocol';

/** Exceeds the number of groups that a client leaves between two heartbeats, which are 30 s apart. */
const FRAMES_MAX = 32;
const BYTES_MAX = 1024 * 1024;
/** A short heartbeat of 5.x clients, which refers to an earlier one. */
const WITHOUT_SUBSCRIPTIONS = '"withoutSub":true';

/**
 * The client state that a new master needs: its last heartbeat, and the groups that it has left since. Without it, the
 * master would not know the members of consumer groups until their next heartbeats.
 */
export class Introduction {
  #frames: Buffer[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get frames(): readonly Buffer[] {
    return this.#frames;
  }

  /** Whether a heartbeat with this body says something else than the last one. */
  isNews(body: Buffer): boolean {
    const [last] = this.#frames;
    if (last === undefined || this.#frames.length > 1) return true;
    return !last.subarray(-body.length).equals(body) && !body.includes(WITHOUT_SUBSCRIPTIONS);
  }

  /** Records a request if it is part of the client state. */
  note(code: number, bytes: Buffer): void {
    if (code === RequestCode.HEART_BEAT) {
      if (!bytes.includes(WITHOUT_SUBSCRIPTIONS)) this.#keep([ownCopy(bytes)]);
    } else if (code === RequestCode.UNREGISTER_CLIENT) {
      this.#keep([...this.#frames, ownCopy(bytes)]);
    }
  }

  forget(): void {
    this.#keep([]);
  }

  #keep(frames: Buffer[]): void {
    const bytes = frames.reduce((sum, frame) => sum + frame.length, 0);
    const tooMuch = frames.length > FRAMES_MAX || bytes > BYTES_MAX;
    this.#frames = tooMuch ? [] : frames;
    this.#bytes = tooMuch ? 0 : bytes;
  }
}
