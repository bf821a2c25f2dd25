import { setMaxListeners } from 'node:events';
import { createRequest, GROUP_LIVENESS_MS, RequestCode, type RemotingCommand } from '@ledgermq/protocol';
import {
  connect,
  ConnectionError,
  nodeNet,
  type Connection,
  type ConnectionOptions,
  type NetPorts,
} from '@ledgermq/protocol/net';
import { parseHostPort } from '@ledgermq/settings';
import type { MasterClient } from './master-client.ts';

export interface ForwardConnectionsOptions extends ConnectionOptions {
  readonly connectTimeoutMs: number;
  /** Authenticates this node at the replica at `address` before the first request. Rejects if that fails. */
  introduce(connection: Connection, address: string): Promise<void>;
}

/** Without fields, the request for the role is answered at once. */
const liveness = { timeoutMs: GROUP_LIVENESS_MS, ping: createRequest(RequestCode.LEDGERMQ_WATCH_MASTER, {}) };

/**
 * One connection to each other replica, opened on first use and reopened after it breaks. Requests made while it is
 * being opened are sent in order afterwards.
 */
export class ForwardConnections implements MasterClient {
  readonly #options: ForwardConnectionsOptions;
  readonly #net: NetPorts;
  readonly #connections = new Map<string, Promise<Connection>>();
  readonly #stopping = new AbortController();

  constructor(options: ForwardConnectionsOptions, net: NetPorts = nodeNet) {
    // Every connection that is being opened listens for the stop.
    setMaxListeners(0, this.#stopping.signal);
    this.#options = options;
    this.#net = net;
  }

  async forward(
    address: string,
    command: RemotingCommand,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<RemotingCommand> {
    const connection = await this.#connectionTo(address);
    return connection.request(command, timeoutMs, signal);
  }

  /** Closes all connections. Requests in progress reject. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    const settled = await Promise.allSettled(connections);
    for (const result of settled) {
      if (result.status === 'fulfilled') {
        result.value.close();
      }
    }
  }

  async #introduced(connection: Connection, address: string): Promise<Connection> {
    try {
      await this.#options.introduce(connection, address);
      return connection;
    } catch (error) {
      connection.close();
      throw new ConnectionError(
        'CONNECT_FAILED',
        `${address} does not accept requests from this node`,
        false,
        error,
      );
    }
  }

  #connectionTo(address: string): Promise<Connection> {
    const known = this.#connections.get(address);
    if (known !== undefined) {
      return known;
    }
    const target = parseHostPort(address);
    if (target === null) {
      return Promise.reject(new ConnectionError('CONNECT_FAILED', `"${address}" is not host:port`, false));
    }
    const forget = (): void => {
      if (this.#connections.get(address) === opening) {
        this.#connections.delete(address);
      }
    };
    const opening = connect(
      target.host,
      target.port,
      { liveness, ...this.#options },
      {
        onFrames: (_frames, connection) => {
          // Another replica never sends requests over this connection.
          connection.close(new Error('unexpected request from another replica'));
        },
        onClose: forget,
      },
      this.#options.connectTimeoutMs,
      this.#stopping.signal,
      this.#net,
    ).then((connection) => this.#introduced(connection, address));
    this.#connections.set(address, opening);
    opening.catch(forget);
    return opening;
  }
}
