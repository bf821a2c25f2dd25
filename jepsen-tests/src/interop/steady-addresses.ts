import type { ClusterLayout } from '@ledgermq/cluster';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** Clients reach brokers that register this address (`brokerIP1`) only through `SteadyAddresses`. */
export const STEADY_HOST = '127.0.0.2';

/**
 * Addresses that outlive their nodes, like those of a load balancer or a Kubernetes service: a connection goes to the node
 * itself, or to another replica of the group if the node is down. Clients that know only the address of the dead master
 * therefore reach the new one.
 */
export class SteadyAddresses {
  readonly #servers: Server[] = [];
  readonly #passages = new Set<Passage>();
  #unanswered = 0;

  /** Number of requests without a response on broken connections. */
  get unanswered(): number {
    return this.#unanswered;
  }

  /** Number of responses that were dropped on open connections. */
  get dropped(): number {
    return [...this.#passages].reduce((sum, { dropped }) => sum + dropped, 0);
  }

  async open(layout: ClusterLayout): Promise<void> {
    for (const { members } of layout.groups) {
      const ports = members.map(({ listenAddress }) => Number(listenAddress.split(':')[1]));
      for (const [ordinal, port] of ports.entries()) {
        const targets = [...ports.slice(ordinal), ...ports.slice(0, ordinal)];
        await this.#listen(port, layout.host, targets);
      }
    }
  }

  /** Drops all further responses on open connections; requests still reach the brokers. */
  loseAnswers(): void {
    for (const passage of this.#passages) passage.loseAnswers();
  }

  /** Resets all client connections; clients may reconnect at once. */
  breakConnections(): void {
    for (const passage of this.#passages) passage.reset();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.breakConnections();
  }

  #listen(port: number, host: string, targets: readonly number[]): Promise<void> {
    const server = createServer((client) => {
      const passage = new Passage(client, host, targets, () => {
        this.#passages.delete(passage);
        this.#unanswered += passage.unanswered;
      });
      this.#passages.add(passage);
    });
    this.#servers.push(server);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, STEADY_HOST, resolve);
    });
  }
}

/** A client connection and the corresponding connection to a broker. */
class Passage {
  readonly #client: Socket;
  readonly #host: string;
  readonly #requests = new FrameCount();
  readonly #answers = new FrameCount();
  readonly #forwarded = new FrameCount();
  #broker: Socket | null = null;
  #answersAreLost = false;

  constructor(client: Socket, host: string, targets: readonly number[], onClose: () => void) {
    this.#client = client;
    this.#host = host;
    client.pause();
    client.on('error', () => client.destroy());
    client.on('close', (wasReset) => {
      // A clean close would tell the broker that the client has read everything.
      if (wasReset || this.#answersAreLost) this.#broker?.resetAndDestroy();
      else this.#broker?.destroy();
      onClose();
    });
    client.on('data', (bytes: Buffer) => {
      this.#requests.take(bytes);
      this.#broker?.write(bytes);
    });
    this.#connect(targets);
  }

  get unanswered(): number {
    return this.#answersAreLost ? this.#requests.frames - this.#forwarded.frames : 0;
  }

  get dropped(): number {
    return this.#answers.frames - this.#forwarded.frames;
  }

  loseAnswers(): void {
    this.#answersAreLost = true;
  }

  reset(): void {
    this.#client.resetAndDestroy();
  }

  #connect([port, ...others]: readonly number[]): void {
    if (port === undefined) {
      this.#client.resetAndDestroy();
      return;
    }
    const broker = connect(port, this.#host);
    const onRefused = (): void => this.#connect(others);
    broker.once('error', onRefused);
    broker.once('connect', () => {
      broker.off('error', onRefused);
      broker.on('error', () => broker.destroy());
      broker.on('close', () => this.#client.resetAndDestroy());
      broker.on('data', (bytes: Buffer) => {
        this.#answers.take(bytes);
        if (this.#answersAreLost) return;
        this.#forwarded.take(bytes);
        this.#client.write(bytes);
      });
      this.#broker = broker;
      this.#client.resume();
    });
  }
}

const LENGTH_BYTES = 4;

/** Counts the length-prefixed frames of a stream. */
class FrameCount {
  frames = 0;
  #head = Buffer.alloc(0);
  #left = 0;

  take(bytes: Buffer): void {
    let rest = bytes;
    while (rest.length > 0) {
      if (this.#left > 0) {
        const part = Math.min(this.#left, rest.length);
        this.#left -= part;
        rest = rest.subarray(part);
        if (this.#left === 0) this.frames++;
        continue;
      }
      const missing = LENGTH_BYTES - this.#head.length;
      this.#head = Buffer.concat([this.#head, rest.subarray(0, missing)]);
      rest = rest.subarray(missing);
      if (this.#head.length < LENGTH_BYTES) return;
      this.#left = this.#head.readUInt32BE(0);
      this.#head = Buffer.alloc(0);
    }
  }
}
