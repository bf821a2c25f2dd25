import { Buffer } from 'node:buffer';
import type { RemotingCommand, SendHeader } from '@ledgermq/protocol';
import type { ServedCluster } from './served-cluster.ts';

export type ReadFailure = 'throws' | 'missing' | 'garbled' | 'stays cold';

let keys = 0;

/** The header of a message with a delay and an id of its own. */
export function delayed(seconds: number): Partial<SendHeader> {
  keys += 1;
  return { properties: `TIMER_DELAY_SEC\u0001${seconds}\u0002UNIQ_KEY\u0001delayed${keys}\u0002` };
}

/** The log address in the response to a send. */
export function addressOf({ code, remark, extFields }: RemotingCommand): number {
  if (code !== 0) throw new Error(`a send was answered with ${code}: ${remark}`);
  return Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16);
}

/** Sends messages to n1 at one instant, so that they have the same due time. Returns their log addresses. */
export async function sendDelayed(
  served: ServedCluster,
  bodies: readonly string[],
  seconds: number,
): Promise<number[]> {
  const client = served.connect('n1');
  const addresses: number[] = [];
  for (const opaque of bodies.map((body) => served.post(client, delayed(seconds), body)))
    addresses.push(addressOf(await served.answer(client, opaque)));
  return addresses;
}

/** Makes n1 fail to read some records, until the returned function is called. */
export function failReads(
  { cluster }: ServedCluster,
  affects: (address: number) => boolean,
  failure: ReadFailure,
): () => void {
  const { records } = cluster.member('n1').live;
  const read = records.readRecord.bind(records);
  records.readRecord = (address) => {
    if (!affects(address)) return read(address);
    if (failure === 'throws') throw new Error('EIO');
    if (failure === 'stays cold') return 'cold';
    return failure === 'missing' ? null : Buffer.alloc(100);
  };
  return () => {
    records.readRecord = read;
  };
}
