import {
  BROKER_REQUESTS,
  canGoStale,
  CLIENT_EPOCH,
  encodeClientEpoch,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { ClientProcess } from '../options/client-ports.ts';

const ID_BYTES = 12;

/** Lets the master of each broker group refuse the attempts that this client has abandoned; see `CLIENT_EPOCH`. */
export class ClientEpochs {
  readonly #process: Pick<ClientProcess, 'fillUnique'>;
  readonly #epochs: Map<string, number> = new Map();
  #id: string | null = null;

  constructor(process: Pick<ClientProcess, 'fillUnique'>) {
    this.#process = process;
  }

  /** This client no longer waits for an attempt that a broker may still execute. */
  abandon(brokerName: string, { code }: RemotingCommand): void {
    if (isFenced(code)) this.#epochs.set(brokerName, this.of(brokerName) + 1);
  }

  of(brokerName: string): number {
    return this.#epochs.get(brokerName) ?? 0;
  }

  /** Adds the epoch to a change, and to a read whose result an abandoned change would outdate. */
  stamp(brokerName: string, command: RemotingCommand): RemotingCommand {
    const epoch = this.of(brokerName);
    const tellsEpoch = epoch > 0 && BROKER_REQUESTS.get(command.code)?.place === 'current';
    if (!tellsEpoch && !isFenced(command.code)) return command;
    const field = encodeClientEpoch({ id: (this.#id ??= this.#newId()), epoch });
    return { ...command, extFields: { ...command.extFields, [CLIENT_EPOCH]: field } };
  }

  #newId(): string {
    const bytes = Buffer.alloc(ID_BYTES);
    this.#process.fillUnique(bytes);
    return bytes.toString('hex');
  }
}

/** Brokers recognise a late send by its id instead. */
function isFenced(code: number): boolean {
  const request = BROKER_REQUESTS.get(code);
  return request !== undefined && canGoStale(request) && request.repeat !== 'if-recognised';
}
