import { TRANSACTION_CHECK_MS } from '../world/layout.ts';
import {
  DEFERRED_GAP_MS,
  PROBE_DELAY_MS,
  PROBE_GAP_MS,
  SERVICES,
  type Service,
} from '../workload/probe-client.ts';

/** The age that the newest served probe reaches in a healthy cluster without any latency. */
const USUAL_AGE_MS: Readonly<Record<Service, number>> = {
  sends: PROBE_GAP_MS,
  pulls: PROBE_GAP_MS,
  leases: PROBE_GAP_MS,
  timers: DEFERRED_GAP_MS + PROBE_DELAY_MS,
  'transaction checks': DEFERRED_GAP_MS + TRANSACTION_CHECK_MS,
};

export interface Pause {
  readonly service: Service;
  readonly ms: number;
}

/** Measures for how long the services of a broker group have stood still. Old probes that are served late do not end a pause. */
export class ServiceCheck {
  /** When the newest served probe was sent. */
  readonly #newest = new Map<Service, number>();
  readonly #services: readonly Service[];

  constructor(services: readonly Service[] = SERVICES) {
    this.#services = services;
  }

  served(service: Service, sentAt: number): void {
    this.#newest.set(service, Math.max(sentAt, this.#newest.get(service) ?? 0));
  }

  /** Whether each service has served a probe that was sent after this time. */
  servesSince(since: number): boolean {
    return this.#services.every((service) => (this.#newest.get(service) ?? 0) > since);
  }

  /** The longest of the current pauses, counted from `since` at the earliest. */
  pause(since: number, now: number): Pause {
    return this.#services
      .map((service) => ({
        service,
        ms: now - Math.max(since, this.#newest.get(service) ?? 0) - USUAL_AGE_MS[service],
      }))
      .reduce((longest, one) => (one.ms > longest.ms ? one : longest));
  }
}
