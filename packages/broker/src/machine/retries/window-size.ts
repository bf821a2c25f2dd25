import type { DedupWindow } from '@ledgermq/store';
import { Since } from '../cluster-version.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Commands, MachineRow, MachineRowFields } from '../table.ts';

/**
 * The size of the deduplication window. It decides whether a send is stored, so it is replicated: all replicas forget the
 * same messages at the same entry, whatever their own memory and disks are.
 */
export class WindowSize {
  #messages: number = machineLimits.uniqKeyCountMax;
  readonly #stores: { readonly dedupWindow: DedupWindow };

  readonly commands: Commands<'resizeDedupWindow'> = {
    resizeDedupWindow: {
      since: Since.windowSizing,
      apply: ({ messages }) => {
        if (messages < 1 || messages > machineLimits.uniqKeyCountMax) return 'invalid';
        if (messages === this.#messages) return 'unchanged';
        this.#resize(messages);
        return 'changed';
      },
    },
  };

  /** @param stores holds a new window after a snapshot has been installed */
  constructor(stores: { readonly dedupWindow: DedupWindow }) {
    this.#stores = stores;
  }

  get messages(): number {
    return this.#messages;
  }

  /** The log address of a message that is still within the window; otherwise null. */
  addressOf(topicNumber: number, uniqKey: Buffer, variant: number): number | null {
    const { dedupWindow } = this.#stores;
    const known = dedupWindow.find(topicNumber, uniqKey, 0, uniqKey.length, variant);
    return known < 0 ? null : dedupWindow.address(known);
  }

  machineRow(): MachineRowFields {
    return this.#messages === machineLimits.uniqKeyCountMax ? {} : { dedupWindowMessages: this.#messages };
  }

  restored({ dedupWindowMessages }: MachineRow): void {
    this.#resize(dedupWindowMessages || machineLimits.uniqKeyCountMax);
  }

  #resize(messages: number): void {
    this.#messages = messages;
    this.#stores.dedupWindow.resize(messages);
  }
}
