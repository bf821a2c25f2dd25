import type { Buffer } from 'node:buffer';
import type { RawPeerFrame } from '@ledgermq/raft';
import { createBirpc, type BirpcReturn } from 'birpc';
import { BrokerError, type BrokerErrorCode } from '../../errors.ts';
import { FramePipe } from './frame-pipe.ts';

/** A `Worker`, or the port of a worker to its parent. Messages keep their order. */
export interface ThreadPort {
  postMessage(message: unknown): void;
  postMessage(message: unknown, transfer: ArrayBuffer[]): void;
  on(event: 'message', listener: (message: unknown) => void): unknown;
}

export interface ThreadLinkOptions<Local> {
  readonly port: ThreadPort;
  /** See `FramePipe`. */
  readonly memory: SharedArrayBuffer;
  readonly end: 0 | 1;
  /** What the other thread may call. */
  readonly functions: Local;
  readonly onFrame: (frame: RawPeerFrame) => void;
}

/** Calls and Raft messages between two threads, in one order. */
export class ThreadLink<Remote extends object, Local extends object> {
  /** A call that is not awaited and fails is an unhandled rejection, which ends the node. */
  readonly remote: BirpcReturn<Remote, Local>;
  readonly #pipe: FramePipe;

  constructor({ port, memory, end, functions, onFrame }: ThreadLinkOptions<Local>) {
    const pipe = new FramePipe(memory, end, (frames) => port.postMessage(frames, [frames]));
    this.#pipe = pipe;
    this.remote = createBirpc<Remote, Local>(functions, {
      timeout: -1,
      post(message) {
        pipe.flush();
        port.postMessage(message);
      },
      on(onCall) {
        port.on('message', (message) => {
          if (!(message instanceof ArrayBuffer)) onCall(message);
          else for (const frame of pipe.receive(message)) onFrame(frame);
        });
      },
      // `e` is the error of a response.
      serialize: (message: { e?: unknown }) =>
        'e' in message ? { ...message, e: plainError(message.e) } : message,
      deserialize: (message: { e?: PlainError }) =>
        message.e ? { ...message, e: errorFrom(message.e) } : message,
    });
  }

  /** See `FramePipe.send`. */
  send(buffers: readonly Buffer[]): void {
    this.#pipe.send(buffers);
  }
}

/** A structured clone of an error loses its class and its fields. */
export interface PlainError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string | undefined;
  readonly broker?: { readonly code: BrokerErrorCode; readonly faults: readonly string[] };
  readonly cause?: PlainError;
}

const CAUSES_MAX = 4;

export function plainError(error: unknown, causes: number = CAUSES_MAX): PlainError {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message, stack, cause } = error;
  return {
    name,
    message,
    stack,
    ...(error instanceof BrokerError && { broker: { code: error.code, faults: error.faults } }),
    ...(cause !== undefined && causes > 0 && { cause: plainError(cause, causes - 1) }),
  };
}

export function errorFrom({ name, message, stack, broker, cause }: PlainError): Error {
  const options = cause === undefined ? {} : { cause: errorFrom(cause) };
  const error =
    broker === undefined
      ? new Error(message, options)
      : new BrokerError(broker.code, message, { ...options, faults: broker.faults });
  return Object.assign(error, { name, stack });
}
