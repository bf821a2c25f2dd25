import { namesrvName, type ClusterLayout } from '@ledgermq/cluster';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { joinHostPort, system } from '@ledgermq/platform';
import { freePorts } from '@ledgermq/protocol/net';
import { Link, type ActiveEffect, type LinkEffect } from './link.ts';
import { CLIENTS, type LinkFilter, type Network, type NetworkFault } from './network.ts';
import { Pipe } from './pipe.ts';

interface Connection {
  readonly from: string;
  readonly to: string;
  readonly accepted: Socket;
  readonly opened: Socket;
  readonly pipes: readonly Pipe[];
}

/**
 * Proxies between all processes of a cluster and their clients. Each of them reaches the others at a loopback address of its own,
 * with unchanged ports, so that the proxies know who talks to whom. Needs no privileges.
 *
 * macOS has only two loopback addresses. There the proxies of the nodes take other ports. Those of the clients are on ::1, because
 * routes name the real ports.
 *
 * A connection that is opened while its link is cut is accepted, but nothing answers on it.
 */
export class ProxyNetwork implements Network {
  readonly #observers: readonly string[];
  /** The process behind each port. */
  readonly #owners: ReadonlyMap<number, string>;
  readonly #host: string;
  readonly #links = new Map<string, Link>();
  readonly #connections = new Set<Connection>();
  /** The sockets of forgotten connections, until they are reset or the network closes. */
  readonly #forgotten = new Set<Socket>();
  /** By observer and real port, if a proxy has another port. */
  readonly #movedPorts = new Map<string, number>();
  readonly #servers: Server[] = [];

  constructor(layout: ClusterLayout) {
    const nodes = layout.nodes.map(({ id }) => id);
    this.#observers = [CLIENTS, ...nodes];
    this.#owners = ownersOf(layout);
    this.#host = layout.host;
    const all = [...this.#observers, ...layout.namesrvAddresses.map((_, i) => namesrvName(i))];
    for (const from of all) {
      for (const to of all) if (from !== to) this.#links.set(`${from}>${to}`, new Link(from, to));
    }
  }

  addressFor(observer: string, address: string): string {
    return joinHostPort(this.#proxyOf(observer, portOf(address)));
  }

  get advertisedHost(): string {
    return this.#hostFor(CLIENTS);
  }

  launcherOf(): readonly string[] {
    return [];
  }

  async open(): Promise<void> {
    for (const observer of this.#observers) {
      for (const [port, owner] of this.#owners)
        if (owner !== observer) await this.#listen(observer, owner, port);
    }
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const socket of this.#forgotten) socket.destroy();
    for (const { accepted, opened } of this.#connections) {
      accepted.destroy();
      opened.destroy();
    }
  }

  async apply(effect: LinkEffect, filter: LinkFilter): Promise<NetworkFault> {
    const active: ActiveEffect = { effect, packets: 0 };
    const links = [...this.#links.values()].filter(({ from, to }) => filter(from, to));
    for (const link of links) link.add(active);
    return {
      end: async () => {
        for (const link of links) link.remove(active);
        return active.packets;
      },
    };
  }

  /** `end` notifies the other side, and resolves with the number of connections. */
  async halfClose(filter: LinkFilter): Promise<NetworkFault> {
    const chosen = [...this.#connections].filter(({ from, to }) => filter(from, to));
    for (const { accepted, opened } of chosen) {
      opened.removeAllListeners('data').resume();
      accepted.removeAllListeners('close').resetAndDestroy();
    }
    return {
      end: async () => {
        for (const connection of chosen) {
          connection.opened.destroy();
          this.#connections.delete(connection);
        }
        return chosen.length;
      },
    };
  }

  forget(filter: LinkFilter): NetworkFault {
    const chosen = [...this.#connections].filter(({ from, to }) => filter(from, to));
    for (const connection of chosen) {
      this.#connections.delete(connection);
      for (const pipe of connection.pipes) pipe.sever();
      for (const socket of [connection.accepted, connection.opened]) {
        // Otherwise the proxy would answer the end of the stream.
        socket.allowHalfOpen = true;
        this.#forgotten.add(socket.on('close', () => this.#forgotten.delete(socket)));
      }
    }
    return { end: async () => chosen.length };
  }

  #proxyOf(observer: string, port: number): { readonly host: string; readonly port: number } {
    return { host: this.#hostFor(observer), port: this.#movedPorts.get(`${observer}>${port}`) ?? port };
  }

  #hostFor(observer: string): string {
    if (!system.hasLoopbackRange) return observer === CLIENTS ? '::1' : this.#host;
    return `127.0.${10 + this.#observers.indexOf(observer)}.1`;
  }

  async #listen(from: string, to: string, port: number): Promise<void> {
    if (this.#hostFor(from) === this.#host)
      for (const free of await freePorts(this.#host, 1)) this.#movedPorts.set(`${from}>${port}`, free);
    const server = createServer((accepted) => this.#forward(from, to, port, accepted));
    this.#servers.push(server);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(this.#proxyOf(from, port), resolve);
    });
  }

  #forward(from: string, to: string, port: number, accepted: Socket): void {
    accepted.setNoDelay(true);
    const opened = connect({ port, host: this.#host, noDelay: true });
    const pipes = [
      new Pipe(accepted, opened, this.#link(from, to)),
      new Pipe(opened, accepted, this.#link(to, from)),
    ];
    const connection = { from, to, accepted, opened, pipes };
    this.#connections.add(connection);
    opened.on('close', () => this.#connections.delete(connection));
  }

  #link(from: string, to: string): Link {
    const link = this.#links.get(`${from}>${to}`);
    if (link === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return link;
  }
}

function ownersOf({ nodes, groups, namesrvAddresses }: ClusterLayout): Map<number, string> {
  return new Map([
    ...namesrvAddresses.map((address, i) => [portOf(address), namesrvName(i)] as const),
    ...nodes.map(({ id, peerAddress }) => [portOf(peerAddress), id] as const),
    ...groups.flatMap(({ members }) =>
      members.map(({ id, listenAddress }) => [portOf(listenAddress), id] as const),
    ),
  ]);
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}
