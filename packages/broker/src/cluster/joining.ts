import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import { BrokerError } from '../errors.ts';
import type { PeerLinks, PeerRefusal, Verdict } from '../replica/peers/peer-directory.ts';

export interface JoiningPorts {
  readonly links: Pick<PeerLinks, 'contactSeed'>;
  /** A node of the cluster has answered with its id and address. */
  readonly onWay: (verdict: Verdict) => void;
  readonly clock: Pick<Clock, 'setTimer' | 'clearTimer'>;
  readonly logger: Logger;
}

const RETRY_MS = 500;

/** Asks the addresses in `join` for a node of the cluster, until one of the cluster's nodes has connected. */
export class Joining {
  readonly #addresses: readonly string[];
  readonly #ports: JoiningPorts;
  readonly #outcome: Promise<BrokerError | null>;
  #settle: (outcome: BrokerError | null) => void = () => undefined;
  #timer: TimerHandle | null = null;
  #ended = false;
  #waitingFor = 'asking the addresses in join';

  constructor(addresses: readonly string[], ports: JoiningPorts) {
    this.#addresses = addresses;
    this.#ports = ports;
    this.#outcome = new Promise((resolve) => {
      this.#settle = resolve;
    });
  }

  get waitingFor(): string {
    return this.#waitingFor;
  }

  /** Resolves with null after `end`, or with BrokerError JOIN_REFUSED. */
  run(): Promise<BrokerError | null> {
    void this.#round();
    return this.#outcome;
  }

  refused({ reason, message }: PeerRefusal): void {
    // These end without a change of this node's settings.
    if (reason !== 'not-a-member' && reason !== 'needs-upgrade')
      this.end(new BrokerError('JOIN_REFUSED', `cannot join the cluster: ${message}`));
  }

  end(outcome: BrokerError | null = null): void {
    this.#ended = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#settle(outcome);
  }

  async #round(): Promise<void> {
    const { clock, logger } = this.#ports;
    this.#timer = null;
    const before = this.#waitingFor;
    const obstacles = await Promise.all(this.#addresses.map((address) => this.#ask(address)));
    if (this.#ended) return;
    const hasWay = obstacles.includes(null);
    this.#waitingFor = hasWay
      ? 'no node has connected to the peerAddress of this one yet'
      : obstacles.join('; ');
    if (this.#waitingFor !== before)
      logger[hasWay ? 'info' : 'warn']('waiting to join the cluster', { reason: this.#waitingFor });
    this.#timer = clock.setTimer(RETRY_MS, () => void this.#round());
  }

  /** Resolves with why this address does not lead into the cluster, or with null. */
  async #ask(address: string): Promise<string | null> {
    if (this.#ended) return null;
    const answer = await this.#ports.links.contactSeed(address);
    if (this.#ended) return null;
    if (typeof answer === 'string') return `${address} ${answer}`;
    const { refusal } = answer;
    if (refusal === null) {
      this.#ports.onWay(answer);
      return null;
    }
    const message = `${address}: ${refusal.message}`;
    this.refused({ ...refusal, message });
    return message;
  }
}
