import type { LeaseSource } from './lease-source.ts';

/**
 * Keeps the waiting requests of a worker without room from leasing messages. Cancelling them and asking again would cost three requests
 * for each topic and job. Instead, one request for each broker group puts them all on standby, and another one ends that. Requests that are
 * sent in between carry the mark themselves; see `ReceiveHeader.standby`.
 *
 * Client and master may disagree if a request is lost or overtaken. A request that is wrongly on standby still reports a message, which then
 * costs one more round trip. One that is wrongly not leases a message, which the worker gives back before it calls `begin`.
 */
export class Standby {
  /** The source that has begun the standby, for each broker group that is on standby. */
  readonly #senders: Map<string, LeaseSource> = new Map();

  get isOn(): boolean {
    return this.#senders.size > 0;
  }

  covers({ brokerName }: LeaseSource): boolean {
    return this.#senders.has(brokerName);
  }

  /** Puts the waiting requests of these sources on standby, or cancels them. */
  begin(waiting: readonly LeaseSource[]): void {
    for (const sources of Map.groupBy(waiting, ({ brokerName }) => brokerName).values()) {
      // To cancel a single request costs no more.
      if (sources.length === 1) sources[0]?.cancel();
      else void this.#beginAt(sources);
    }
  }

  /** Ends the standby, so that the waiting requests may lease messages again. */
  end(): void {
    for (const sender of this.#senders.values()) void sender.setStandby(false);
    this.forget();
  }

  /** Ends the standby without telling the brokers, because all requests are cancelled. */
  forget(): void {
    this.#senders.clear();
  }

  /** Begins the standby at one broker group. Cancels the requests there if it does not confirm that. */
  async #beginAt(sources: readonly LeaseSource[]): Promise<void> {
    // A source whose request is not pending may lack the permission for its topic.
    const sender = (sources.find(({ waitsAt }) => waitsAt.length > 0) ?? sources[0]) as LeaseSource;
    this.#senders.set(sender.brokerName, sender);
    if ((await sender.setStandby(true)) || !this.#senders.delete(sender.brokerName)) return;
    for (const source of sources) source.cancel();
  }
}
