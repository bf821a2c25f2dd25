import {
  createResponse,
  decodeCommand,
  encodeCommand,
  isOneway,
  isResponse,
  peekRequest,
  ResponseCode,
  splitFrame,
  unknownOutcomeRemark,
  type Frame,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientSession, SessionClient } from './client-session.ts';
import { PendingTable } from './pending-table.ts';

/** The addresses of a client's connection to the gateway, which nodes are told. */
export type ClientEnds = Pick<SessionClient, 'remoteHost' | 'remotePort' | 'localAddress'>;

export interface LocalClientEvents {
  /** A one-way request of the node. */
  readonly onNotice: (request: RemotingCommand) => void;
  readonly onClose: () => void;
}

/** The broker groups of a gateway, for clients within its process. */
export interface Relay {
  brokerNames(): readonly string[];
  /** For how long the group has had no master; 0 while it has one, and infinite if it is not served. */
  masterlessMs(brokerName: string): number;
  /** `full`: the process has no file descriptor for a further connection to a node. */
  connect(brokerName: string, ends: ClientEnds, events: LocalClientEvents): LocalClient | 'unknown' | 'full';
}

const OPAQUE_MAX = 0x7fffffff;
const TOO_LATE = '[OVERLOAD]system busy, this message could not be stored within its timeout';

/** A client of one broker group within the gateway. Its requests are held and repeated like those that arrive over a connection. */
export class LocalClient implements SessionClient {
  readonly remoteHost: string;
  readonly remotePort: number;
  readonly localAddress: string;
  /** A gRPC call waits for a heartbeat, with which the node checks its signature. */
  readonly awaitsHeartbeats = true;
  readonly #events: LocalClientEvents;
  readonly #session: ClientSession;
  readonly #waiting = new PendingTable<(response: Frame) => void>();
  #opaque = 0;
  #closed = false;

  constructor(
    ends: ClientEnds,
    events: LocalClientEvents,
    sessionOf: (client: LocalClient) => ClientSession,
  ) {
    this.remoteHost = ends.remoteHost;
    this.remotePort = ends.remotePort;
    this.localAddress = ends.localAddress;
    this.#events = events;
    this.#session = sessionOf(this);
  }

  /** Never rejects: every failure is a response. Not to be called after `onClose`. */
  request(command: RemotingCommand): Promise<RemotingCommand> {
    return this.exchange((opaque) => encodeCommand({ ...command, opaque })).then(decodeCommand);
  }

  /** Like `request`, for a caller that encodes and decodes by itself. @param sendTimeoutMs how long the client of a send still waits */
  exchange(encode: (opaque: number) => Buffer, sendTimeoutMs?: number): Promise<Frame> {
    if (sendTimeoutMs !== undefined && this.#session.refusesLateSend(sendTimeoutMs))
      return Promise.resolve(refusalOf(0, ResponseCode.SYSTEM_BUSY, TOO_LATE));
    const opaque = (this.#opaque = (this.#opaque % OPAQUE_MAX) + 1);
    const frame = splitFrame(encode(opaque));
    return new Promise((resolve) => {
      this.#waiting.set(opaque, resolve);
      this.#session.onFrames([frame]);
    });
  }

  /** A frame from the session. */
  write(bytes: Buffer): void {
    const frame = splitFrame(bytes);
    const head = peekRequest(frame) ?? decodeCommand(frame);
    if (isResponse(head)) this.#settle(head.opaque, frame);
    else if (isOneway(head)) this.#events.onNotice(decodeCommand(frame));
    else {
      const remark = 'this is a gRPC client, which cannot be asked that';
      const response = refusalOf(head.opaque, ResponseCode.REQUEST_CODE_NOT_SUPPORTED, remark);
      this.#session.onFrames([response]);
    }
  }

  /** The session is full. There is no connection to pause, so the requests are refused. */
  postponeFor(_ms: number, frames: readonly Frame[]): void {
    const remark = '[OVERLOAD]too many requests are waiting in the gateway';
    for (const frame of frames) {
      const { opaque } = decodeCommand(frame);
      this.#settle(opaque, refusalOf(opaque, ResponseCode.SYSTEM_BUSY, remark));
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#session.end(null);
    this.#events.onClose();
    const remark = unknownOutcomeRemark('the connection to the broker group was closed');
    for (const opaque of this.#waiting.keys())
      this.#settle(opaque, refusalOf(opaque, ResponseCode.SYSTEM_ERROR, remark));
  }

  #settle(opaque: number, response: Frame): void {
    const resolve = this.#waiting.get(opaque);
    this.#waiting.delete(opaque);
    resolve?.(response);
  }
}

/** A response of the gateway itself. */
export function refusalOf(opaque: number, code: number, remark: string): Frame {
  return splitFrame(encodeCommand(createResponse({ opaque, serializeType: 0 }, code, { remark })));
}
