import { sleep } from '@ledgermq/platform';
import type { Program } from '../machines/program-host.ts';
import { AnyNodeRequests } from './any-node-requests.ts';
import type { ClientPorts } from './client-ports.ts';
import { FeatureOperations } from './feature-operations.ts';
import { LeaseConsumers } from './lease-consumers.ts';
import type { LeaseLedger } from './lease-ledger.ts';
import type { Promises } from './promises.ts';

/** Weights of the operations. */
const MIX = { send: 20, delay: 25, recall: 15, transaction: 20, sendBack: 15, grow: 1, recreate: 1 } as const;
/** Mean time between the starts of two operations, ms. */
const GAP_MS = 250;
const ORDERS_MS = 100;

/** What a run asks of its client in addition to the usual operations. */
export type Order =
  /** Messages of 2 KiB for the node at this place of the group. */
  | { readonly type: 'bulk'; readonly node: number; readonly count: number; readonly delayed: boolean }
  | { readonly type: 'repeat-decisions' };

/**
 * Starts operations at a steady rate, without waiting for earlier ones, so that some of them are always on their way to a
 * node that is paused or cut off.
 */
export class FeatureClient implements Program {
  readonly #ports: ClientPorts;
  readonly #promises: Promises;
  readonly #orders: Order[];
  readonly #requests: AnyNodeRequests;
  readonly #operations: FeatureOperations;
  readonly #consumers: LeaseConsumers | null;

  /**
   * @param orders the client removes each one when it begins with it
   * @param leases null if nobody consumes by leases
   */
  constructor(ports: ClientPorts, promises: Promises, orders: Order[], leases: LeaseLedger | null = null) {
    this.#ports = ports;
    this.#promises = promises;
    this.#orders = orders;
    this.#requests = new AnyNodeRequests(ports);
    this.#operations = new FeatureOperations(ports, this.#requests, promises, leases !== null);
    this.#consumers = leases === null ? null : new LeaseConsumers(ports, this.#requests, leases);
  }

  start(): Promise<void> {
    void this.#work();
    void this.#obey();
    this.#consumers?.start();
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.#requests.stop();
    return Promise.resolve();
  }

  async #work(): Promise<void> {
    const { clock, random, draining } = this.#ports;
    while (!draining()) {
      void this.#counted(this.#operations[random.weighted(MIX)]());
      await sleep(clock, random.exponential(GAP_MS));
    }
  }

  async #obey(): Promise<void> {
    for (;;) {
      const order = this.#orders.shift();
      if (order === undefined) await sleep(this.#ports.clock, ORDERS_MS);
      else await this.#counted(this.#carryOut(order));
    }
  }

  async #carryOut(order: Order): Promise<void> {
    if (order.type === 'repeat-decisions') return this.#operations.repeatDecisions();
    for (let sent = 0; sent < order.count; sent += 1) {
      void this.#counted(this.#operations.bulk(order.node, order.delayed));
      await sleep(this.#ports.clock, 10);
    }
  }

  async #counted(operation: Promise<void>): Promise<void> {
    this.#promises.open += 1;
    await operation;
    this.#promises.open -= 1;
  }
}
