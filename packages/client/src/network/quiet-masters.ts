import type { Clock } from '@ledgermq/platform';
import {
  CHECK_INTERVAL_MS,
  createRequest,
  MASTERLESS_FIELD,
  RequestCode,
  ResponseCode,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import type { BrokerConnections } from './broker-connections.ts';
import { atMost } from './silence.ts';

export interface QuietMastersPorts {
  readonly connections: BrokerConnections;
  readonly clock: Clock;
  /** Whether the broker responds to a heartbeat in time. It checks servers that answer no pings, and may not know `ROLE_REQUEST`. */
  readonly isAlive: (address: string, timeoutMs: number) => Promise<boolean>;
  /** The replica at this address has probably not served as master since this monotonic time. */
  readonly onDoubt: (address: string, since: number) => void;
}

/** The last answered check of a connection. */
interface RoundTrip {
  /** The monotonic time of the response. */
  readonly at: number;
  readonly ms: number;
  /** The shorter of `ms` and the time of the check before. */
  readonly quickerMs: number;
}

/** The interval at which `QuietMasters.check` must be called. */
export const QUIET_LOOK_MS = 250;
/** Time without any data after which a broker is checked that has just delivered messages. */
const QUIET_MS_MIN = 500;
/** A little more than a multiple of the looks' interval, so that their jitter does not decide which look checks. */
const QUIET_MS_MAX = CHECK_INTERVAL_MS - QUIET_LOOK_MS + 25;
/** The time for the response to a check. A broker that has been slow twice in a row gets twice its quicker time, up to the maximum. */
const ANSWER_MS = 400;
const ANSWER_MS_MAX = 2_000;
/**
 * The outage of a broker that misses a check counts from that check, or from this long after it last served if that is earlier. With more,
 * the health would not show every outage within 10 s; with less, it would show shorter ones.
 */
const TRUSTED_MS = 2_900;
/** Without fields, a replica answers it at once. A gateway passes it on, so it checks the whole way to the master. */
const ROLE_REQUEST = createRequest(RequestCode.LEDGERMQ_WATCH_MASTER, {});

/**
 * Distinguishes brokers that have no messages from those that are paused or unreachable, because both hold pulls. A broker is checked when
 * it has sent nothing for a while, which grows with the time since its last messages. So a consumer that receives messages detects a failure
 * within a second, and an idle one asks each master every four seconds. These checks replace all pings of an idle consumer; see
 * docs/decisions/0104-an-idle-consumer-checks-only-masters.md.
 */
export class QuietMasters {
  readonly #ports: QuietMastersPorts;
  /** The monotonic time since which each connection has held requests for messages. */
  readonly #holdsSince: Map<Connection, number> = new Map();
  readonly #asking: Set<string> = new Set();
  readonly #roundTrips: WeakMap<Connection, RoundTrip> = new WeakMap();

  constructor(ports: QuietMastersPorts) {
    this.#ports = ports;
  }

  /**
   * @param holding the addresses that hold requests for messages
   * @param resting the addresses of masters that get no pings, so that they need checks even if they hold no request
   */
  check(holding: readonly string[], resting: readonly string[]): void {
    const { connections, clock } = this.#ports;
    const now = clock.monotonic();
    const held = new Set<Connection>();
    for (const address of holding) {
      const connection = connections.peek(address);
      if (connection === null || held.has(connection)) continue;
      held.add(connection);
      const since = this.#holdsSince.get(connection) ?? now;
      this.#holdsSince.set(connection, since);
      const idleMs = connection.lastReceivedMs - Math.max(since, connections.messagesAt(connection));
      const quietMs = Math.min(
        QUIET_MS_MAX - this.#extraMs(connection, now),
        QUIET_MS_MIN + Math.max(0, idleMs),
      );
      if (now - connection.lastReceivedMs >= quietMs) this.#ask(address, connection, now);
    }
    for (const connection of this.#holdsSince.keys())
      if (!held.has(connection)) this.#holdsSince.delete(connection);
    for (const address of resting) {
      const connection = connections.peek(address);
      if (connection?.pinger?.getsPongs !== true) continue;
      if (now - connections.servedAt(connection) >= QUIET_MS_MAX - this.#extraMs(connection, now))
        this.#ask(address, connection, now);
    }
  }

  #ask(address: string, connection: Connection, now: number): void {
    if (this.#asking.has(address)) return;
    this.#asking.add(address);
    void this.#check(address, connection, now).finally(() => this.#asking.delete(address));
  }

  async #check(address: string, connection: Connection, sentAt: number): Promise<void> {
    const { connections, clock, isAlive, onDoubt } = this.#ports;
    const before = connection.lastReceivedMs;
    const isSilent = (): boolean => !connection.closed && connection.lastReceivedMs === before;
    if (connection.pinger?.getsPongs !== true) {
      if (!(await isAlive(address, ANSWER_MS)) && isSilent()) connections.noteSilence(address);
      return;
    }
    // A check is later than its interval only if this process was blocked, which is not the fault of the broker.
    const servedAt = Math.max(connections.servedAt(connection), sentAt - CHECK_INTERVAL_MS);
    // A late response still counts, or a slow network would be checked without a pause.
    const answered = connection.request(ROLE_REQUEST, CHECK_INTERVAL_MS).then(
      (late) => {
        connections.noteResponse(connection, late);
        if (late.code === ResponseCode.SUCCESS) this.#noteRoundTrip(connection, sentAt);
        return late;
      },
      () => null,
    );
    const response = await atMost(clock, ANSWER_MS + this.#extraMs(connection, sentAt), answered);
    if (response === null && !isSilent()) return;
    const { leading, [MASTERLESS_FIELD]: masterlessMs } = response?.extFields ?? {};
    if (leading === 'false') {
      onDoubt(address, clock.monotonic() - Number(masterlessMs));
    } else if (leading === undefined) {
      onDoubt(address, Math.min(sentAt, servedAt + TRUSTED_MS));
    }
    if (response === null) connections.noteSilence(address);
  }

  #noteRoundTrip(connection: Connection, sentAt: number): void {
    const at = this.#ports.clock.monotonic();
    const previousMs = this.#latest(connection, sentAt)?.ms ?? 0;
    this.#roundTrips.set(connection, { at, ms: at - sentAt, quickerMs: Math.min(at - sentAt, previousMs) });
  }

  #latest(connection: Connection, now: number): RoundTrip | undefined {
    const latest = this.#roundTrips.get(connection);
    return latest !== undefined && now - latest.at <= 2 * CHECK_INTERVAL_MS ? latest : undefined;
  }

  /**
   * The further time that a slow broker gets for a check. A missed check moves polls, and causes probes and route lookups, which a fleet
   * would add to the load of that broker. An idle consumer checks earlier by the same time, so that it notices a failure no later.
   */
  #extraMs(connection: Connection, now: number): number {
    const quickerMs = this.#latest(connection, now)?.quickerMs ?? 0;
    return quickerMs < ANSWER_MS ? 0 : Math.min(2 * quickerMs, ANSWER_MS_MAX) - ANSWER_MS;
  }
}
