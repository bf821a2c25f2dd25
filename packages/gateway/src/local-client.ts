import {
  createResponse,
  decodeCommand,
  encodeCommand,
  isOneway,
  isResponse,
  ResponseCode,
  type Frame,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { splitFrame, unknownOutcomeRemark } from '@ledgermq/protocol/internal';
import type { ClientSession, SessionClient } from './client-session.ts';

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

/** A client of one broker group within the gateway. Its requests are held and repeated like those that arrive over a connection. */
export class LocalClient implements SessionClient {
  readonly remoteHost: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly #events: LocalClientEvents;
  readonly #session: ClientSession;
  readonly #waiting = new Map<number, (response: RemotingCommand) => void>();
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
    const opaque = (this.#opaque = (this.#opaque % OPAQUE_MAX) + 1);
    const frame = splitFrame(encodeCommand({ ...command, opaque }));
    return new Promise((resolve) => {
      this.#waiting.set(opaque, resolve);
      this.#session.onFrames([frame]);
    });
  }

  /** A frame from the session. */
  write(bytes: Buffer): void {
    const command = decodeCommand(splitFrame(bytes));
    if (isResponse(command)) this.#settle(command);
    else if (isOneway(command)) this.#events.onNotice(command);
    else {
      const remark = 'this is a gRPC client, which cannot be asked that';
      const response = createResponse(command, ResponseCode.REQUEST_CODE_NOT_SUPPORTED, { remark });
      this.#session.onResponse(splitFrame(encodeCommand(response)));
    }
  }

  /** The session is full. There is no connection to pause, so the requests are refused. */
  postponeFor(_ms: number, frames: readonly Frame[]): void {
    const remark = '[OVERLOAD]too many requests are waiting in the gateway';
    for (const frame of frames)
      this.#settle(createResponse(decodeCommand(frame), ResponseCode.SYSTEM_BUSY, { remark }));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#session.end(null);
    this.#events.onClose();
    const remark = unknownOutcomeRemark('the connection to the broker group was closed');
    for (const opaque of this.#waiting.keys())
      this.#settle(createResponse({ opaque, serializeType: 0 }, ResponseCode.SYSTEM_ERROR, { remark }));
  }

  #settle(response: RemotingCommand): void {
    const resolve = this.#waiting.get(response.opaque);
    this.#waiting.delete(response.opaque);
    resolve?.(response);
  }
}
