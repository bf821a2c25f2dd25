import type { RemotingCommand } from '../frame/command.ts';
import type { Frame } from '../frame/frame.ts';
import { AbandonedConnections } from './abandoned-connections.ts';
import { ConnectionError } from './connection-error.ts';
import type { ConnectionOptions } from './connection-options.ts';
import { EarlyLosses } from './early-losses.ts';
import type { Intake } from './intake.ts';
import { ANSWERS_MIN, CHECK_INTERVAL_MS, Liveness } from './liveness.ts';
import { decodePong, encodePing } from './ping-frames.ts';
import type { NetPorts } from './ports.ts';
import { probe, type ProbeEvents } from './probe.ts';

/** The end of a connection that has opened it. */
interface PingingConnection {
  readonly id: number;
  readonly remoteHost: string;
  readonly remotePort: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly requestsInFlight: number;
  write(frame: Buffer): void;
  request(command: RemotingCommand, timeoutMs: number): Promise<unknown>;
  close(): void;
  reset(error: Error): void;
}

type PingerOptions = NonNullable<ConnectionOptions['liveness']> &
  Pick<ConnectionOptions, 'preamble' | 'dialedHost'>;

/** The silence after which a resting connection is pinged. It leaves time for a check that is a little late. */
const REST_MS = CHECK_INTERVAL_MS + 300;
/** Rests end at multiples of this, so that thousands of connections wake their process only ten times a second. */
const REST_BEAT_MS = 100;

/**
 * Applies `Liveness` to a connection that carries commands. Its first frame is a ping. A server that does not answer pings may be silent on
 * a connection that works, so only its machine is probed.
 */
export class Pinger {
  readonly #connection: PingingConnection;
  readonly #intake: Pick<Intake, 'paused'>;
  readonly #options: PingerOptions;
  readonly #net: NetPorts;
  readonly #liveness: Liveness;
  readonly #token: string;
  /** The probes of other connections, which the next data answers. */
  readonly #witnessed = new Set<ProbeEvents>();
  /** Tokens of abandoned connections in a ping that has no pong yet. */
  #unconfirmed: readonly string[] = [];
  #pings = 0;
  #hasHeard = false;
  /** Monotonic time of the last data, or of the connection's start. */
  #heardAt: number;
  /** Whether a ping is due whatever the connection expects, until data arrives. */
  #isDoubted = false;
  #getsPongs = false;
  #closing = false;
  /** What was sent after the last data arrived. */
  #sent: 'nothing' | 'oneway' | 'request' = 'nothing';

  constructor(
    connection: PingingConnection,
    intake: Pick<Intake, 'paused'>,
    options: PingerOptions,
    net: NetPorts,
  ) {
    this.#connection = connection;
    this.#intake = intake;
    this.#options = options;
    this.#net = net;
    this.#heardAt = net.clock.monotonic();
    this.#token = net.newToken?.() ?? `${connection.localAddress}/${connection.id}`;
    const losses = EarlyLosses.of(net);
    const answers = losses.answersNeeded(connection.remoteAddress, net.clock.monotonic());
    const watched = {
      answersNeeded: () => (this.#maySeemSilent ? answers : ANSWERS_MIN),
      timeoutMs: options.timeoutMs,
      // The connections of clients may be thousands, which must not all ping at once.
      phaseMs: options.ping === undefined ? Math.floor(net.clock.monotonic()) + 37 * connection.id : 0,
      hasTls: net.tlsConnector !== undefined && options.witness === undefined,
      restMs: () => this.#restMs(),
      ping: () => this.#pingIfDue(),
      probe: (events: ProbeEvents) => this.#probe(events),
      onLost: (reason: string, isEarly: boolean) => {
        if (isEarly && this.#maySeemSilent)
          losses.add(connection.remoteAddress, answers, net.clock.monotonic());
        // A reset discards unsent requests, which would otherwise arrive long after they were given up.
        connection.reset(new ConnectionError('STALLED', `${connection.remoteAddress} ${reason}`, true));
      },
    };
    this.#liveness = new Liveness(watched, net.clock);
    this.#ping();
  }

  /** Whether the server has answered a ping. */
  get getsPongs(): boolean {
    return this.#getsPongs;
  }

  /** Whether the server was pinged for its silence, and is still silent. */
  get overdue(): boolean {
    return this.#liveness.overdue;
  }

  /** Whether the server's answer to a ping is clearly late. */
  get stalled(): boolean {
    return this.#liveness.stalled;
  }

  /** TLS passes on only whole records. A witness answers also while this connection waits in the accept queue of a busy server. */
  get #maySeemSilent(): boolean {
    return this.#net.tlsConnector !== undefined || (this.#options.witness !== undefined && !this.#hasHeard);
  }

  sent(what: 'oneway' | 'request'): void {
    if (this.#sent !== 'request') this.#sent = what;
  }

  /** Must be called when data arrives, with the monotonic time. */
  heard(now: number): void {
    this.#hasHeard = true;
    this.#heardAt = now;
    this.#isDoubted = false;
    this.#sent = 'nothing';
    this.#liveness.heard();
    if (this.#witnessed.size > 0) for (const { onAnswer } of this.#witnessed) onAnswer();
  }

  onPong(frame: Frame): void {
    this.#getsPongs = true;
    if (decodePong(frame) !== this.#pings) return;
    this.#unconfirmed = [];
    if (this.#closing) this.#connection.close();
  }

  /**
   * Ends the rest: pings as soon as the server has been silent for half of the timeout, even if nothing is expected, and hurries if that
   * time has passed. Does nothing unless the server answers pings.
   */
  doubt(): void {
    if (!this.#getsPongs) return;
    this.#isDoubted = true;
    if (this.#restMs() > 0) this.#liveness.wake();
    else this.#liveness.hurry();
  }

  /** Closes the connection when the server has started all requests. A pong to a closed socket would reset it, and discard the others. */
  closeWhenRead(): void {
    this.#closing = true;
    this.#ping();
  }

  /** Serves as the probe of another connection to the same server. */
  vouch(events: ProbeEvents): () => void {
    if (this.#witnessed.size === 0) this.#ping();
    this.#witnessed.add(events);
    events.onReached();
    return () => void this.#witnessed.delete(events);
  }

  stop(isReset: boolean): void {
    this.#liveness.stop();
    const tokens = isReset ? [...this.#unconfirmed, this.#token] : this.#unconfirmed;
    AbandonedConnections.of(this.#net).add(this.#connection.remoteAddress, tokens);
  }

  #restMs(): number {
    const { rests, timeoutMs } = this.#options;
    if (!this.#isDoubted && rests?.() !== true) return 0;
    const restMs = this.#isDoubted ? timeoutMs / 2 : REST_MS;
    const endsAt = Math.ceil((this.#heardAt + restMs) / REST_BEAT_MS) * REST_BEAT_MS;
    return Math.ceil(endsAt - this.#net.clock.monotonic());
  }

  #pingIfDue(): boolean {
    const { timeoutMs, ping, skips, listens, witness } = this.#options;
    if (this.#intake.paused || skips?.() === true || this.#restMs() > 0) return false;
    if (!this.#getsPongs && witness === undefined) {
      if (ping !== undefined) this.#connection.request(ping, timeoutMs).catch(() => null);
      return this.#sent === 'request';
    }
    const waits = this.#sent !== 'nothing' || this.#connection.requestsInFlight > 0;
    const isDue = waits || this.#isDoubted || ping !== undefined || listens?.() === true;
    if (isDue) this.#ping();
    return isDue;
  }

  #ping(): void {
    if (this.#unconfirmed.length === 0)
      this.#unconfirmed = AbandonedConnections.of(this.#net).take(this.#connection.remoteAddress);
    this.#pings += 1;
    this.#connection.write(encodePing([this.#token, ...this.#unconfirmed]));
  }

  #probe(events: ProbeEvents): () => void {
    const { remoteHost: host, remotePort: port } = this.#connection;
    const { witness, preamble, dialedHost = host } = this.#options;
    if (witness !== undefined) return witness()?.vouch(events) ?? (() => undefined);
    const { network, tlsConnector: tls } = this.#net;
    const start = tls === undefined && preamble !== undefined ? [preamble] : [];
    const question = this.#hasHeard && !this.#getsPongs ? null : Buffer.concat([...start, encodePing([])]);
    const connectSecurely = tls && (() => tls.connect(dialedHost, port, { preamble }));
    const turn = tls?.awaitTurn?.bind(tls);
    return probe(network, { host, port, question, connectSecurely, turn }, events);
  }
}
