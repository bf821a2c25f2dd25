import { sleep } from '@ledgermq/platform';
import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { ClientPorts } from './client-ports.ts';
import { RawConnections } from './raw-connections.ts';

/** Long enough for a paused node to answer when it continues. */
const TIMEOUT_MS = 8_000;
const PAUSE_MS = 500;
/** Probability that a request goes to another node than the last one that succeeded. */
const STRAY_CHANCE = 0.35;

/** Sends requests to the first broker group, also to nodes that have lost touch with it. */
export class AnyNodeRequests {
  readonly #ports: ClientPorts;
  readonly #connections: RawConnections;
  readonly #addresses: readonly string[];
  #last: string | null = null;

  constructor(ports: ClientPorts) {
    this.#ports = ports;
    this.#connections = new RawConnections(ports.net);
    this.#addresses = ports.topology.groups[0]?.addresses ?? [];
  }

  stop(): void {
    this.#connections.stop();
  }

  /** Null without a response. @param node the place of a node in the group; default: any */
  async ask(command: RemotingCommand, node?: number): Promise<RemotingCommand | null> {
    const { random } = this.#ports;
    const usual = random.chance(STRAY_CHANCE) ? null : this.#last;
    const address = this.#addresses[node ?? -1] ?? usual ?? random.pick(this.#addresses);
    let response: RemotingCommand | null = null;
    try {
      response = await this.#connections.request(address, command, TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
    }
    if (response?.code === ResponseCode.SUCCESS) this.#last = address;
    else if (this.#last === address) this.#last = null;
    return response;
  }

  /** Repeats a request until it succeeds; null if no attempt did. */
  async insist(command: RemotingCommand, attempts: number): Promise<RemotingCommand | null> {
    const { clock, random } = this.#ports;
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      const response = await this.ask(command);
      if (response?.code === ResponseCode.SUCCESS) return response;
      if (attempt < attempts) await sleep(clock, random.exponential(PAUSE_MS));
    }
    return null;
  }
}
