import type { TimerIndex } from '@ledgermq/store';
import type { TimerPlace } from '../../machine/command.ts';
import type { Receipts } from '../../machine/receipts.ts';
import type { StoreCounters } from '../../metrics/store-counters.ts';
import type { TimersPort } from '../group-port.ts';
import type { GroupRetention } from '../storage/group-retention.ts';
import type { TimeKeeper } from '../time-keeper.ts';

export interface ReplicaTimersPorts {
  /** The current index. Installing a snapshot replaces the object. */
  readonly index: () => TimerIndex;
  readonly recalls: Pick<Receipts, 'get'>;
  readonly time: Pick<TimeKeeper, 'now' | 'stamp' | 'fromWall'>;
  readonly retention: Pick<GroupRetention, 'heldLogTo' | 'lostBefore' | 'missing'>;
  readonly counters: Pick<StoreCounters, 'deliveryLateMs'>;
}

/** The messages that wait in the log of one replica. */
export class ReplicaTimers implements TimersPort {
  readonly #ports: ReplicaTimersPorts;

  constructor(ports: ReplicaTimersPorts) {
    this.#ports = ports;
  }

  now(): number {
    return this.#ports.time.now();
  }

  stamp(): number {
    return this.#ports.time.stamp();
  }

  fromWall(wall: number): number {
    return this.#ports.time.fromWall(wall);
  }

  get size(): number {
    return this.#ports.index().size;
  }

  get nextDue(): number {
    return this.#ports.index().nextDue;
  }

  visit(
    from: number,
    to: number,
    visitor: (due: number, address: number, key: number) => boolean,
    fromAddress?: number,
  ): void {
    this.#ports.index().visit(from, to, visitor, fromAddress);
  }

  wasRecalled(key: string): boolean {
    return this.#ports.recalls.get(key) !== undefined;
  }

  has({ due, address }: TimerPlace): boolean {
    return this.#ports.index().has(due, address);
  }

  get heldLogTo(): number {
    return this.#ports.retention.heldLogTo;
  }

  get lostBefore(): number {
    return this.#ports.retention.lostBefore;
  }

  get incomplete(): boolean {
    return this.#ports.retention.missing;
  }

  delivered(lateMs: number): void {
    this.#ports.counters.deliveryLateMs.observe(lateMs);
  }
}
