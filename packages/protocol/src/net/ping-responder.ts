import { untilBeat, type Clock, type TimerHandle } from '@ledgermq/platform';
import type { Frame } from '../frame/frame.ts';
import { ConnectionError } from './connection-error.ts';
import type { Intake } from './intake.ts';
import { decodePing, encodePong } from './ping-frames.ts';

/** The server's end of a connection. */
export interface PingedConnection {
  readonly remoteAddress: string;
  readonly bufferedBytes: number;
  write(frame: Buffer): void;
  reset(error: Error): void;
}

/** Well below the time after which a client probes. */
const PONG_INTERVAL_MS = 500;

/**
 * Answers the pings of one client. It also sends pongs unasked while a ping could not get through: behind other data on a slow link, or
 * because the server does not read. So a running server is never silent on a connection that works.
 */
export class PingResponder {
  readonly #connection: PingedConnection;
  readonly #intake: Pick<Intake, 'paused' | 'hasWork'>;
  readonly #clock: Clock;
  readonly #byToken: Map<string, PingedConnection> | undefined;
  #token: string | undefined;
  #pings = 0;
  #answeredPings = 0;
  /** Nothing was sent since data last arrived. */
  #owes = false;
  #timer: TimerHandle | null = null;

  /** @param byToken the connections of the listener that their clients may abandon */
  constructor(
    connection: PingedConnection,
    intake: Pick<Intake, 'paused' | 'hasWork'>,
    clock: Clock,
    byToken: Map<string, PingedConnection> | undefined,
  ) {
    this.#connection = connection;
    this.#intake = intake;
    this.#clock = clock;
    this.#byToken = byToken;
  }

  onPing(frame: Frame): void {
    const [token, ...abandoned] = decodePing(frame);
    if (this.#token === undefined && token !== undefined) {
      this.#token = token;
      this.#byToken?.set(token, this.#connection);
    }
    for (const one of abandoned) {
      const old = this.#byToken?.get(one);
      old?.reset(new ConnectionError('CLOSED', `${old.remoteAddress} has abandoned the connection`, true));
    }
    this.#pings += 1;
  }

  /** Must be called after the requests in a chunk were passed on. */
  received(): void {
    if (this.#answeredPings < this.#pings) this.#pong();
    this.#owes = this.#connection.bufferedBytes === 0;
    if (this.#owes || this.#intake.paused) this.pongLater();
  }

  sent(): void {
    this.#owes = false;
  }

  /** Must be called when reading is paused. */
  pongLater(): void {
    this.#timer ??= this.#clock.setTimer(untilBeat(this.#clock, PONG_INTERVAL_MS), this.#onTimer);
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    if (this.#token !== undefined) this.#byToken?.delete(this.#token);
  }

  readonly #onTimer = (): void => {
    this.#timer = null;
    const { paused } = this.#intake;
    const isDue = paused || this.#owes || this.#answeredPings < this.#pings;
    if (paused) this.pongLater();
    if (isDue && this.#connection.bufferedBytes === 0) this.#pong();
  };

  #pong(): void {
    if (!this.#intake.hasWork) this.#answeredPings = this.#pings;
    this.#connection.write(encodePong(this.#answeredPings));
  }
}
