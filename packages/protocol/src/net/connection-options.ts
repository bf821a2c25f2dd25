import type { RemotingCommand } from '../frame/command.ts';
import type { FrameDecoderOptions } from '../frame/frame.ts';
import type { FrameGate } from './frame-gate.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { ProbeEvents } from './probe.ts';

export interface ConnectionOptions {
  /** Maximum frame size in bytes, including its length field. */
  readonly frameBytesMax: number;
  /**
   * While more than this many bytes are waiting to be sent to the peer, nothing more is read from it. Responses to earlier
   * requests may still accumulate. Above eight times this value plus one frame the connection is closed, because the peer
   * evidently does not read.
   */
  readonly writeBufferBytesMax: number;
  /** Closes the connection after this time without traffic, in milliseconds; 0 = never. */
  readonly idleTimeoutMs: number;
  /** Maximum number of our own requests that wait for a response. */
  readonly requestsInFlightMax: number;
  /** The peer's frame limits. A request that exceeds them is not sent, because the peer would close the connection. */
  readonly peerFrames?: FrameDecoderOptions;
  /** This side has opened the connection. It reads however much it has to send, or both sides could wait for each other. */
  readonly outgoing?: boolean;
  /** Set by `connect`: the host as it was given, which a certificate must name. */
  readonly dialedHost?: string;
  /**
   * The handler passes frames on and makes no requests of its own. `onFrames` then gets the responses too, so that no header is read
   * twice.
   */
  readonly relays?: boolean;
  /**
   * For `connect`, with `relays`: frames may be overwritten when `onFrames` returns. The handler postpones none, and copies those for
   * which `isInReadBuffer` is true.
   */
  readonly sharesReadBuffer?: boolean;
  /** Decides when a large frame is read. Default: at once. */
  readonly frameGate?: Pick<FrameGate, 'enter'> | undefined;
  /** Sent by `connect` before anything else, and before a TLS handshake: a PROXY header. */
  readonly preamble?: Buffer | undefined;
  /** Signs the commands of `request` and `sendOneway`. */
  readonly signer?: { signCommand(command: RemotingCommand): RemotingCommand } | undefined;
  /** Limits for untrusted peers; set by servers. */
  readonly peerLimits?: PeerLimits;
  /** Closes the connection when it leads nowhere; only for the side that opened it. */
  readonly liveness?: {
    /** Time for which the peer must be silent, ms. */
    readonly timeoutMs: number;
    /** For servers that answer no pings: a request that they answer at once. Without one, silence counts only while something is expected. */
    readonly ping?: RemotingCommand;
    /** Called when a ping is due. If it returns true, the ping is left out, and the silence so far does not count. */
    readonly skips?: () => boolean;
    /** Whether something is expected although no request is pending. */
    readonly listens?: () => boolean;
    /**
     * Whether the connection carries a request and its response at least every `CHECK_INTERVAL_MS`, or is not needed. It is then pinged only
     * after a longer silence than that, instead of after half of `timeoutMs`.
     */
    readonly rests?: () => boolean;
    /** A watched connection to the same server, which must answer pings. It is asked in place of a new connection. */
    readonly witness?: () => { vouch(events: ProbeEvents): () => void } | null;
  };
}

/** Limits for the resources used by one untrusted peer. */
export interface PeerLimits {
  /** Maximum header size: parsing a header cannot be interrupted. */
  readonly headerBytesMax: number;
  /** Maximum time from the first byte of a frame to its end, and from connecting to the end of the first frame, in ms. */
  readonly frameTimeoutMs: number;
  /** Shared by all connections of the process. */
  readonly memory: MemoryBudget;
}

/** Time after which a server closes a connection that has sent nothing: clients connect when they have a request. */
export const SILENCE_MS_MAX = 10_000;

/** RocketMQ's defaults, where it has them: 16 MiB frames, 120 s idle timeout. */
export const CONNECTION_DEFAULTS: ConnectionOptions = Object.freeze({
  frameBytesMax: 16_777_216,
  writeBufferBytesMax: 8_388_608,
  idleTimeoutMs: 120_000,
  requestsInFlightMax: 65_536,
});
