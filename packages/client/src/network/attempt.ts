import type { Clock } from '@ledgermq/platform';
import type { Frame, RemotingCommand } from '@ledgermq/protocol';
import type { Requester } from '@ledgermq/protocol/net';
import type { OpenAttempt, OpenAttempts } from './open-attempts.ts';
import type { Patience } from './patience.ts';

/** The target of an attempt, and its monotonic start time. */
export type AttemptPlace = Omit<OpenAttempt, 'onSilence'> & Pick<Attempt, 'isEarly'>;

/** The content of an attempt, and its callbacks. */
export interface AttemptOwner {
  encode(opaque: number, attempt: Attempt): Buffer;
  answered(attempt: Attempt, frame: Frame, decoded: RemotingCommand | null): void;
  failed(attempt: Attempt, error: Error): void;
  /** The replica does not respond. The attempt stays open, and another may be made in parallel. */
  silent(): void;
  /** The monotonic time until which the attempt waits for its response, as of now. */
  deadlineOf(attempt: Attempt): number;
}

export interface AttemptPorts {
  readonly openAttempts: OpenAttempts;
  readonly patience: Patience;
  readonly clock: Clock;
}

/** A frame sent to one replica. */
export class Attempt implements Requester, OpenAttempt {
  readonly topic: string;
  readonly brokerName: string;
  readonly address: string;
  readonly master: string | null;
  readonly startedAt: number;
  readonly transferMs: number;
  /** Whether the master may still execute an earlier attempt. */
  readonly isEarly: boolean;
  readonly #owner: AttemptOwner;
  readonly #ports: AttemptPorts;
  #silent = false;

  constructor(owner: AttemptOwner, ports: AttemptPorts, place: AttemptPlace) {
    this.#owner = owner;
    this.#ports = ports;
    this.topic = place.topic;
    this.brokerName = place.brokerName;
    this.address = place.address;
    this.master = place.master;
    this.startedAt = place.startedAt;
    this.transferMs = place.transferMs ?? 0;
    this.isEarly = place.isEarly;
  }

  encode(opaque: number): Buffer {
    return this.#owner.encode(opaque, this);
  }

  onResponse(frame: Frame, decoded: RemotingCommand | null): void {
    this.#ports.openAttempts.delete(this);
    const now = this.#ports.clock.monotonic();
    this.#ports.openAttempts.answered(this, frame, now);
    // Late responses of an unresponsive replica must not affect the measured response time.
    if (this.address === this.master && !this.#silent) this.#ports.patience.answered(now - this.startedAt);
    this.#owner.answered(this, frame, decoded);
  }

  onFailure(error: Error): void {
    this.#ports.openAttempts.delete(this);
    this.#owner.failed(this, error);
  }

  extendedDeadline(): number {
    return this.#owner.deadlineOf(this);
  }

  onSilence(): void {
    this.#silent = true;
    this.#owner.silent();
  }
}
