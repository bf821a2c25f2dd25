import type { Network, SocketPort } from './ports.ts';

/** What another connection shows about the peer of a silent one. */
export interface ProbeEvents {
  /** Its machine is reachable. */
  readonly onReached: () => void;
  /** Its process has answered, after `onReached`. */
  readonly onAnswer: () => void;
  /** Whether the silence still lasts. Default: true. */
  readonly isNeeded?: () => boolean;
}

export interface ProbeTarget {
  /** The IP address at which the silent connection ends. A name might lead to another machine by now. */
  readonly host: string;
  readonly port: number;
  /** Bytes to which the peer's process responds without another effect. Null to check only its machine. */
  readonly question: Buffer | null;
  /** Opens the connection for the question, if that needs TLS. */
  readonly connectSecurely?: (() => SocketPort) | undefined;
  /** See `TlsConnector.awaitTurn`. */
  readonly turn?: ((isNeeded: () => boolean) => Promise<void>) | undefined;
}

/**
 * Probes a peer over a new connection, and returns the function that closes it.
 *
 * @param tcp without TLS, because a handshake needs the peer's process
 */
export function probe(tcp: Pick<Network, 'connect'>, target: ProbeTarget, events: ProbeEvents): () => void {
  const { question, connectSecurely, turn } = target;
  let socket = tcp.connect(target.host, target.port);
  let hasEnded = false;
  socket.on('error', () => undefined);
  socket.once('connect', () => {
    events.onReached();
    if (question === null || connectSecurely !== undefined) socket.destroy();
    if (question === null) return;
    if (connectSecurely === undefined) {
      socket.write(question);
      socket.once('data', events.onAnswer);
      return;
    }
    const isNeeded = (): boolean => !hasEnded && events.isNeeded?.() !== false;
    const askSecurely = (): void => {
      if (!isNeeded()) return;
      socket = connectSecurely();
      socket.on('error', () => undefined);
      socket.once('connect', () => socket.write(question));
      socket.once('data', events.onAnswer);
    };
    // The handshakes of many connections would keep this process from reading the answers that make them needless.
    if (turn === undefined) askSecurely();
    else void turn(isNeeded).then(askSecurely);
  });
  return () => {
    hasEnded = true;
    socket.destroy();
  };
}
