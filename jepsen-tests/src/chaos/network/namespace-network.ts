import type { ClusterLayout } from '@ledgermq/cluster';
import { splitHostPort } from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import { execute, type NetworkNamespaces } from './network-namespaces.ts';
import type { LinkEffect } from './link.ts';
import { CLIENTS, type LinkFilter, type Network, type NetworkFault } from './network.ts';

/** Time in which existing connections are reset; all of them are used more often. */
const RESET_MS = 300;
/** Bytes that may exceed the bandwidth of a throttled link at once. */
const BURST_BYTES = 4_096;
/** Packets above the limit are dropped, not delayed. The limit must therefore be lower than that of a proxy to have the same effect. */
const LIMIT_SHARE = 0.2;

/**
 * Each process has a network namespace with an address of its own, and faults are rules of nftables there. Packets are dropped and
 * connections remain, so half-open connections and timeouts are those of the kernel. Needs Linux, root, `ip` and `nft`.
 *
 * Clients are in the namespace of this process. It also reads the status of the nodes on their admin ports, which no fault affects.
 */
export class NamespaceNetwork implements Network {
  readonly advertisedHost = null;
  /** A node listens on all its addresses. All nodes have the same peer port. */
  readonly nodeSettings: Readonly<Record<string, unknown>>;
  readonly #namespaces: NetworkNamespaces;
  /** Nodes and name servers. */
  readonly #processes: readonly string[];
  /** By node. */
  readonly #adminPorts = new Map<string, string>();
  #faults = 0;

  constructor(namespaces: NetworkNamespaces, layout: ClusterLayout) {
    this.#namespaces = namespaces;
    this.#processes = namespaces.processes;
    const { port } = splitHostPort(layout.nodes[0]?.peerAddress ?? '');
    this.nodeSettings = { bindAddress: '0.0.0.0', peerListen: `0.0.0.0:${port}` };
    for (const { id, adminAddress } of layout.nodes)
      this.#adminPorts.set(id, adminAddress.slice(adminAddress.lastIndexOf(':') + 1));
  }

  /** Nodes reach each other by name. All other connections go to the fixed addresses. */
  addressFor(observer: string, address: string): string {
    const { host, port } = splitHostPort(address);
    const owner = [...this.#adminPorts.keys()].find((node) => this.#namespaces.hostOf(node) === host);
    return observer === CLIENTS || owner === undefined ? address : `${owner}:${port}`;
  }

  move(node: string): Promise<string> {
    return this.#namespaces.move(node);
  }

  launcherOf(name: string): readonly string[] {
    return this.#namespaces.launcherOf(name);
  }

  open(): Promise<void> {
    return this.#namespaces.open();
  }

  close(): Promise<void> {
    return this.#namespaces.close();
  }

  /** @throws RangeError for delays, which nftables cannot cause. */
  async apply(effect: LinkEffect, filter: LinkFilter): Promise<NetworkFault> {
    return this.#addRules(verdictOf(effect), filter, false);
  }

  /** Only connections between processes; those of clients remain. */
  async halfClose(filter: LinkFilter): Promise<NetworkFault> {
    const isOpened = 'tcp flags & (fin | syn | rst) == 0x0';
    const reset = `${isOpened} counter reject with tcp reset`;
    const fault = await this.#addRules(reset, (from, to) => from !== CLIENTS && filter(from, to), true);
    await delay(RESET_MS);
    const packets = await fault.end();
    return { end: async () => packets };
  }

  /**
   * Adds a rule for each selected link where its packets arrive, or where they are sent. Packets to clients are always filtered where
   * they are sent, because the namespace of this process must remain as it is.
   */
  async #addRules(verdict: string, filter: LinkFilter, atSender: boolean): Promise<NetworkFault> {
    const table = `fault_${++this.#faults}`;
    const changed: string[] = [];
    for (const own of this.#processes) {
      const input: string[] = [];
      const output: string[] = [];
      for (const other of [CLIENTS, ...this.#processes]) {
        if (other === own) continue;
        const address = `{ ${this.#namespaces.addressesOf(other).join(', ')} }`;
        const filtersOutput = atSender || other === CLIENTS;
        if (filtersOutput && filter(own, other))
          output.push(`ip daddr ${address} ${this.#exempt(own, other, 'sport')} ${verdict}`);
        if (!atSender && filter(other, own))
          input.push(`ip saddr ${address} ${this.#exempt(own, other, 'dport')} ${verdict}`);
      }
      if (input.length + output.length === 0) continue;
      await this.#namespaces.filter(own, rulesOf(table, { input, output }));
      changed.push(own);
    }
    return {
      end: async () => {
        const counts = await Promise.all(
          changed.map(async (name) => {
            const rules = await this.#namespaces.filter(name, `list table ip ${table}`);
            await this.#namespaces.filter(name, `delete table ip ${table}`);
            return packetsIn(rules);
          }),
        );
        return counts.reduce((sum, count) => sum + count, 0);
      },
    };
  }

  #exempt(own: string, other: string, port: 'sport' | 'dport'): string {
    const adminPort = this.#adminPorts.get(own);
    return other === CLIENTS && adminPort !== undefined ? `tcp ${port} != ${adminPort}` : '';
  }
}

/** Checks the prerequisites on this machine. Returns what is missing, or null. */
export async function missingForNamespaces(): Promise<string | null> {
  if (process.platform !== 'linux') return 'Linux';
  if (process.getuid?.() !== 0) return 'the user root';
  for (const command of [
    ['ip', '-V'],
    ['nft', '-v'],
  ] as const) {
    try {
      await execute(command);
    } catch {
      return `the program ${command[0]}`;
    }
  }
  return null;
}

function rulesOf(
  table: string,
  chains: { readonly input: readonly string[]; readonly output: readonly string[] },
): string {
  const lines = Object.entries(chains).map(
    ([hook, rules]) => `chain ${hook} { type filter hook ${hook} priority 0; ${rules.join('; ')}; }`,
  );
  return `table ip ${table} {\n${lines.join('\n')}\n}`;
}

function verdictOf({ cut, lossRate, bytesPerSecond }: LinkEffect): string {
  if (cut === true) return 'counter drop';
  if (lossRate !== undefined) return `numgen random mod 1000 < ${Math.round(lossRate * 1000)} counter drop`;
  if (bytesPerSecond !== undefined)
    return `limit rate over ${Math.round(LIMIT_SHARE * bytesPerSecond)} bytes/second burst ${BURST_BYTES} bytes counter drop`;
  throw new RangeError('nftables cannot delay packets');
}

function packetsIn(rules: string): number {
  let packets = 0;
  for (const [, count] of rules.matchAll(/counter packets (\d+)/g)) packets += Number(count);
  return packets;
}
