import type { Clock } from '@ledgermq/platform';
import { RequestCode, createRequest } from '@ledgermq/protocol';
import type { MasterClient } from './master-client.ts';
import { RELAYED } from './request/forwarded-fields.ts';

const ANSWER_MS = 1_000;
/** The responses of this time are confirmed together. By then they have been written to the clients' sockets. */
const GATHER_MS = 20;

/**
 * Tells a master of 0.3.0 that its responses to forwarded sends have been passed on. Until then it would take equal messages for
 * retries, and drop them. Later masters respond that they need no confirmations.
 */
export class RelayConfirmer {
  readonly #client: MasterClient;
  readonly #clock: Pick<Clock, 'setTimer'>;
  /** For each master whose confirmation is under way: whether another one must follow. */
  readonly #rounds = new Map<string, boolean>();
  #needsNone: string | null = null;

  constructor(client: MasterClient, clock: Pick<Clock, 'setTimer'>) {
    this.#client = client;
    this.#clock = clock;
  }

  masterChanged(): void {
    this.#needsNone = null;
  }

  /** A response of the master at this address has been passed on. */
  passedOn(master: string): void {
    if (master === this.#needsNone) return;
    if (!this.#rounds.has(master)) this.#clock.setTimer(GATHER_MS, () => void this.#confirm(master));
    this.#rounds.set(master, true);
  }

  /** A confirmation that fails is not repeated, because it would be too late to count. */
  async #confirm(master: string): Promise<void> {
    this.#rounds.set(master, false);
    if (await this.#tell(master, 'mark')) void this.#tell(master, 'confirm');
    const hasMore = this.#rounds.get(master) === true;
    this.#rounds.delete(master);
    if (hasMore) this.passedOn(master);
  }

  #tell(master: string, step: 'mark' | 'confirm'): Promise<boolean> {
    const notice = createRequest(RequestCode.LEDGERMQ_CLIENTS_CLOSED, { [RELAYED]: step });
    return this.#client.forward(master, notice, ANSWER_MS).then(
      ({ extFields }) => {
        if (extFields[RELAYED] !== undefined) this.#needsNone = master;
        return master !== this.#needsNone;
      },
      () => false,
    );
  }
}
