import { machineLimits } from '../machine-limits.ts';
import { Ending, Receipts } from './receipts.ts';
import { changedIf, type Commands, type MachineRow, type MachineRowFields } from '../table.ts';

/** Whether this broker group is closed for its removal, and what it has accepted from others. See decisions 38 and 74. */
export class RetirementTable {
  /** By the keys of `acceptMoved`. */
  readonly accepted: Receipts = new Receipts('moved/', machineLimits.receiptsMax);
  /** Whether sends are refused. */
  closed = false;
  /** Whether delayed messages may have left for another broker group. */
  wasClosed = false;
  /** Whether it has copied the consumer groups of older broker groups. */
  hasInherited = false;

  readonly commands: Commands<'setClosed' | 'acceptMoved' | 'endInheritance'> = {
    endInheritance: {
      apply: () => {
        const changed = !this.hasInherited;
        this.hasInherited = true;
        return changedIf(changed);
      },
    },
    setClosed: {
      apply: ({ closed }) => {
        const changed = closed !== this.closed;
        this.closed = closed;
        this.wasClosed ||= closed;
        return changedIf(changed);
      },
    },
    acceptMoved: {
      apply: ({ keys }) => {
        for (const key of keys)
          this.accepted.add(key, { ending: Ending.CONTINUED, queueOffset: 0, successor: 0 });
        return 'changed';
      },
    },
  };

  hasAccepted(key: string): boolean {
    return this.accepted.get(key) !== undefined;
  }

  machineRow(): MachineRowFields {
    return {
      ...(this.wasClosed && { closed: this.closed }),
      ...(this.hasInherited && { hasInherited: true }),
    };
  }

  restored({ closed, hasInherited = false }: MachineRow): void {
    this.hasInherited = hasInherited;
    this.closed = closed === true;
    this.wasClosed = closed !== undefined;
  }
}
