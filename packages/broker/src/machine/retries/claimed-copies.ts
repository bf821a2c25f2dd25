import { ledgermq } from '#generated/command.js';
import { machineLimits } from '../machine-limits.ts';
import { RecentRows } from '../recent-rows.ts';
import type { Commands } from '../table.ts';

/** See `ClaimRow` in command.proto. */
export interface Claim {
  readonly ports: readonly number[];
  readonly stamp: number;
  readonly bornTimestamp: number;
  readonly loggedAt: number;
}

/**
 * The stored messages with which a master has answered a client's retry. Their records name only the first attempt, so the next master
 * would otherwise give the same copy to an equal send on the connection of the retry.
 */
export class ClaimedCopies extends RecentRows<ledgermq.machine.ClaimRow, Claim> {
  readonly commands: Commands<'claimCopies'> = {
    claimCopies: {
      apply: ({ claims }, _tables, { incarnation: loggedAt }) => {
        for (const { address, port, stamp, bornTimestamp } of claims) {
          const ports = [...(this.of(address)?.ports ?? []), port].slice(-machineLimits.copyClaimsMax);
          this.add(String(address), { ports, stamp, bornTimestamp, loggedAt });
        }
        return 'changed';
      },
    },
  };

  constructor() {
    super('claim/', ledgermq.machine.ClaimRow, machineLimits.claimedCopiesMax);
  }

  of(address: number): Claim | undefined {
    return this.get(String(address));
  }

  /** False if a claim to this copy may have been forgotten. Each claim follows its copy in the log. */
  knowsAll(address: number): boolean {
    const claim = this.of(address);
    if (claim !== undefined) return claim.ports.length < machineLimits.copyClaimsMax;
    const [oldest] = this.isFull ? this.values() : [];
    return address >= (oldest?.loggedAt ?? 0);
  }
}
