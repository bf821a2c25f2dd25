import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import {
  createRequest,
  decodeTopicRoute,
  RequestCode,
  ResponseCode,
  type TopicRouteData,
} from '@ledgermq/protocol';
import { NamesrvLink } from './namesrv-link.ts';
import type { NamesrvConnector } from './namesrv-link.ts';
import { RegistrationCommand } from './registration-command.ts';
import type { RegistrationSnapshot } from './registration-command.ts';
import type { TopicAnnouncer } from '../../service/topics/topic-auto-creation.ts';

export interface NamesrvRegistrationOptions {
  readonly addresses: readonly string[];
  readonly firstRepeatMs: number;
  readonly periodMs: number;
  readonly requestTimeoutMs: number;
  readonly reconnectMs: number;
  /** Maximum time for which `announce` delays its callback. */
  readonly announceWaitMs: number;
  /** Maximum number of waiting callers of `announce`; further ones are called back immediately. */
  readonly announcementsMax: number;
}

export const namesrvRegistrationDefaults: Omit<NamesrvRegistrationOptions, 'addresses'> = Object.freeze({
  firstRepeatMs: 10_000,
  periodMs: 30_000,
  requestTimeoutMs: 6_000,
  reconnectMs: 1_000,
  announceWaitMs: 1_000,
  announcementsMax: 100_000,
});

export interface NamesrvRegistrationPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connect: NamesrvConnector;
  /** Name servers of another cluster. Their addresses are read for each registration. */
  readonly extra?: { addresses(): readonly string[]; readonly connect: NamesrvConnector };
  snapshot(): RegistrationSnapshot;
  /** Whether this is a slave without a master. It registers every `reconnectMs`, because the response names the master. */
  seeksMaster(): boolean;
  /** See `NamesrvLinkPorts`. */
  onMaster(address: string, nodeId: string | null): void;
  /** See `NamesrvLinkPorts`. */
  onLaterMaster?(term: number, address: string): void;
}

/** For each name server. A consumer waits 3 s for its queues. */
const ROUTE_TIMEOUT_MS = 1_000;

interface Announcement {
  readonly number: number;
  readonly deadline: number;
  readonly done: () => void;
}

/**
 * Registers one replica with all name servers: at startup, after every change of role or topics, and periodically. Changes
 * within one event-loop iteration are combined.
 */
export class NamesrvRegistration implements TopicAnnouncer {
  readonly #ports: NamesrvRegistrationPorts;
  readonly #options: NamesrvRegistrationOptions;
  readonly #command: RegistrationCommand;
  readonly #ownLinks: readonly NamesrvLink[];
  readonly #extraLinks: Map<string, NamesrvLink> = new Map();
  #number = 0;
  #scheduled = false;
  #announcements: Announcement[] = [];
  #periodTimer: TimerHandle | null = null;
  #waitTimer: TimerHandle | null = null;
  #running = false;

  constructor(ports: NamesrvRegistrationPorts, options: NamesrvRegistrationOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#command = new RegistrationCommand(ports.clock);
    this.#ownLinks = options.addresses.map((address) => this.#link(address, ports.connect));
  }

  /** Those of another cluster come first, because their routes have the queues of both clusters. */
  get #links(): readonly NamesrvLink[] {
    return [...this.#extraLinks.values(), ...this.#ownLinks];
  }

  start(): void {
    if (!this.#running) {
      this.#running = true;
      this.changed();
      this.#repeatAfter(this.#options.firstRepeatMs);
    }
  }

  /** Unregisters from the name servers (104) and closes the connections. */
  async stop(): Promise<void> {
    if (!this.#running) {
      return;
    }
    this.#running = false;
    const { clock } = this.#ports;
    for (const timer of [this.#periodTimer, this.#waitTimer]) {
      if (timer !== null) {
        clock.clearTimer(timer);
      }
    }
    this.#periodTimer = null;
    this.#waitTimer = null;
    const waiting = this.#announcements;
    this.#announcements = [];
    for (const { done } of waiting) {
      done();
    }
    await Promise.all(this.#links.map((link) => link.stop()));
  }

  /** Role or topics changed: registers at the end of this iteration. */
  changed(): void {
    this.#number += 1;
    if (!this.#scheduled) {
      this.#scheduled = true;
      this.#ports.clock.immediate(() => {
        this.#scheduled = false;
        this.#wantAll();
      });
    }
  }

  announce(done: () => void): void {
    this.changed();
    if (!this.#running || this.#announcements.length >= this.#options.announcementsMax) {
      done();
      return;
    }
    const deadline = this.#ports.clock.monotonic() + this.#options.announceWaitMs;
    this.#announcements.push({ number: this.#number, deadline, done });
    this.#startWaitTimer();
  }

  async routeOf(topic: string): Promise<TopicRouteData | null> {
    const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic });
    for (const link of this.#links) {
      const response = await link.ask(request, ROUTE_TIMEOUT_MS);
      if (response?.code !== ResponseCode.SUCCESS) continue;
      try {
        return decodeTopicRoute(response.body);
      } catch (error) {
        this.#ports.logger.warn('name server sent an invalid route', {
          namesrv: link.address,
          error: String(error),
        });
      }
    }
    return null;
  }

  #link(address: string, connect: NamesrvConnector): NamesrvLink {
    const ports = this.#ports;
    // What a name server of another cluster says about the group is not believed.
    const trusted = this.#options.addresses.includes(address) ? ports : null;
    return new NamesrvLink(
      address,
      {
        connect,
        clock: ports.clock,
        logger: ports.logger,
        onMaster: (master, nodeId) => trusted?.onMaster(master, nodeId),
        onLaterMaster: (term, source) => trusted?.onLaterMaster?.(term, source),
        registration: (known, kind) => this.#command.of(ports.snapshot(), known, kind),
        onProgress: () => {
          this.#settle();
        },
      },
      this.#options,
    );
  }

  #followExtraAddresses(): void {
    const { extra } = this.#ports;
    if (extra === undefined) return;
    const wanted = extra.addresses().filter((address) => !this.#options.addresses.includes(address));
    for (const [address, link] of this.#extraLinks) {
      if (wanted.includes(address)) continue;
      this.#extraLinks.delete(address);
      void link.stop();
    }
    for (const address of wanted) {
      if (!this.#extraLinks.has(address)) this.#extraLinks.set(address, this.#link(address, extra.connect));
    }
  }

  #wantAll(): void {
    if (this.#running) {
      this.#followExtraAddresses();
      for (const link of this.#links) {
        link.want(this.#number);
      }
    }
  }

  /** Calls back when every reachable server has confirmed the change. Unreachable servers are ignored. */
  #settle(): void {
    const connected = this.#links.filter((link) => link.connected);
    const known = connected.length === 0 ? -1 : Math.min(...connected.map((link) => link.confirmed));
    this.#release(({ number }) => number <= known);
  }

  #release(due: (announcement: Announcement) => boolean): void {
    const settled = this.#announcements.filter(due);
    if (settled.length === 0) {
      return;
    }
    this.#announcements = this.#announcements.filter((announcement) => !due(announcement));
    for (const { done } of settled) {
      done();
    }
  }

  #startWaitTimer(): void {
    const [first] = this.#announcements;
    if (this.#waitTimer !== null || first === undefined) {
      return;
    }
    const { clock } = this.#ports;
    this.#waitTimer = clock.setTimer(Math.max(1, first.deadline - clock.monotonic()), () => {
      this.#waitTimer = null;
      const now = clock.monotonic();
      this.#release(({ deadline }) => deadline <= now);
      this.#startWaitTimer();
    });
  }

  #repeatAfter(ms: number): void {
    const waitMs = this.#ports.seeksMaster() ? this.#options.reconnectMs : ms;
    this.#periodTimer = this.#ports.clock.setTimer(waitMs, () => {
      this.changed();
      this.#repeatAfter(this.#options.periodMs);
    });
  }
}
