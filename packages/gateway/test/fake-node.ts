import {
  createResponse,
  decodeCommand,
  encodeClusterView,
  encodeCommand,
  RequestCode,
  ResponseCode,
  type ClusterView,
  type RemotingCommand,
  type ResponseParts,
} from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, Listener, type Connection } from '@ledgermq/protocol/net';

export interface Received {
  readonly command: RemotingCommand;
  readonly connection: Connection;
}

/** A replica on a real socket, whose responses are controlled by the test. */
export class FakeNode {
  readonly received: Received[] = [];
  readonly closed: { readonly connection: Connection; readonly error: Error | null }[] = [];
  readonly #listener: Listener;
  readonly #watches: Received[] = [];
  readonly #watching = new Set<Connection>();
  #role = { leading: false, term: 1 };
  #waiting: { readonly ready: () => boolean; readonly resolve: () => void }[] = [];
  /** Called with each request of a client; nothing is answered by default. */
  onRequest: (received: Received) => void = () => undefined;
  /** Null for a node of a release that has none. */
  view: ClusterView | null = null;
  port: number;
  proxyProtocol = true;
  /** A killed process whose connections the system is closing, one after the other. */
  isDying = false;
  #clients = 0;

  constructor(port = 0) {
    this.port = port;
    this.#listener = new Listener(
      { ...CONNECTION_DEFAULTS, host: '127.0.0.1', port, connectionsMax: 100, isProxy: () => true },
      {
        onOpen: () => {
          this.#clients += 1;
          this.#check();
        },
        onFrames: (frames, connection) => {
          for (const frame of frames) this.#take({ command: decodeCommand(frame), connection });
          this.#check();
        },
        onClose: (connection, error) => {
          this.closed.push({ connection, error });
          this.#check();
        },
      },
    );
  }

  /** Number of connections so far, excluding those that watch the role. */
  get clients(): number {
    return this.#clients - this.#watching.size;
  }

  async start(): Promise<this> {
    this.port = await this.#listener.start();
    return this;
  }

  /** Closes all connections and stops listening. */
  async stop(): Promise<void> {
    await this.#listener.stop();
  }

  /** Stops like a killed process, without sending any response. */
  kill(): Promise<void> {
    for (const connection of this.#listener.connections()) connection.close(new Error('killed'));
    return this.stop();
  }

  lead(term: number, leading = true): void {
    this.#role = { leading, term };
    for (const watch of this.#watches.splice(0)) this.#tellRole(watch);
  }

  /** Resolves when a gateway knows the current role. */
  roleKnown(): Promise<void> {
    return this.until(() => this.#watches.length > 0);
  }

  /** Requests of clients with this code. */
  of(code: number): Received[] {
    return this.received.filter(({ command }) => command.code === code);
  }

  until(ready: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ ready, resolve });
      this.#check();
    });
  }

  #take(received: Received): void {
    const { command } = received;
    if (this.isDying) return;
    if (command.code === RequestCode.LEDGERMQ_GET_CLUSTER) {
      if (this.view === null) answer(received, ResponseCode.REQUEST_CODE_NOT_SUPPORTED);
      else answer(received, 0, { body: encodeClusterView(this.view) });
      return;
    }
    if (command.code !== RequestCode.LEDGERMQ_WATCH_MASTER) {
      this.received.push(received);
      this.onRequest(received);
      return;
    }
    this.#watching.add(received.connection);
    if (
      command.extFields['term'] === String(this.#role.term) &&
      command.extFields['leading'] === String(this.#role.leading)
    ) {
      this.#watches.push(received);
    } else {
      this.#tellRole(received);
    }
  }

  #tellRole(received: Received): void {
    const { leading, term } = this.#role;
    const extFields = {
      leading: String(leading),
      term: String(term),
      proxyProtocol: String(this.proxyProtocol),
    };
    answer(received, 0, { extFields });
  }

  #check(): void {
    const done = this.#waiting.filter(({ ready }) => ready());
    this.#waiting = this.#waiting.filter((waiter) => !done.includes(waiter));
    for (const { resolve } of done) resolve();
  }
}

export function answer({ command, connection }: Received, code = 0, parts: ResponseParts = {}): void {
  connection.write(encodeCommand(createResponse(command, code, parts)));
}
