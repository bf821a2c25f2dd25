import type { DedupWindow } from '@ledgermq/store';
import { machineLimits } from '../machine-limits.ts';
import type { Commands, MachineRow, MachineRowFields } from '../table.ts';

/** Where a message of the window is stored. */
export interface WindowCopy {
  readonly address: number;
  readonly queueNumber: number;
  readonly queueOffset: number;
}

/**
 * The size of the deduplication window. It decides whether a send is stored, so it is replicated: all replicas forget the
 * same messages at the same entry, whatever their own memory and disks are.
 */
export class WindowSize {
  #messages: number = machineLimits.uniqKeyCountMax;
  readonly #stores: { readonly dedupWindow: DedupWindow };

  readonly commands: Commands<'resizeDedupWindow'> = {
    resizeDedupWindow: {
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

  /** The latest messages with this key that are still within the window, newest first. */
  copiesOf(topicNumber: number, key: Buffer, variant: number, countMax: number): WindowCopy[] {
    const { dedupWindow } = this.#stores;
    const copies: WindowCopy[] = [];
    let known = dedupWindow.find(topicNumber, key, 0, key.length, variant);
    for (; known >= 0 && copies.length < countMax; known = dedupWindow.previous(known)) {
      copies.push({
        address: dedupWindow.address(known),
        queueNumber: dedupWindow.queueNumber(known),
        queueOffset: dedupWindow.queueOffset(known),
      });
    }
    return copies;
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
