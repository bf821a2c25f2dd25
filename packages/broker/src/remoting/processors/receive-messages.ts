import { Buffer } from 'node:buffer';
import type { ExtFields } from '@ledgermq/protocol';
import type { GroupService } from '../../service/group-service.ts';
import type {
  LeasedMessage,
  Received,
  ReceiveRequest,
  WatchRequest,
} from '../../service/leases/lease-requests.ts';
import { answer } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';

/** Memory of a waiting request, apart from the text of its fields. */
const WAITING_BYTES = 1_024;

/**
 * The time for which a request waits, and the memory that it uses meanwhile. A request that a gateway sends
 * late or again does not wait: its client may stop listening at any time, and messages leased after that
 * would be hidden in vain.
 */
export function waitOf(
  holdMs: number,
  fields: ExtFields,
  { repeated }: RequestContext,
): Pick<WatchRequest, 'holdMs' | 'bytes'> {
  let bytes = WAITING_BYTES;
  for (const name in fields) bytes += name.length + (fields[name]?.length ?? 0);
  return { holdMs: repeated ? 0 : Math.max(0, holdMs), bytes };
}

/** Leases messages for a POP request or for one of LedgerMQ's own, and counts them. */
export function receive(
  { leases, traffic, counters }: GroupService,
  request: Omit<ReceiveRequest, 'bytes'>,
  fields: ExtFields,
  context: RequestContext,
  respond: (received: Received) => void,
): void {
  const { topic, group, holdMs } = request;
  // Nobody would get the messages of a one-way request.
  if (!context.clientWaits) return answer(context, {});
  return leases.receive({ ...request, ...waitOf(holdMs, fields, context) }, context, (result) => {
    if (result.type !== 'received') return answer(context, result);
    const { messages } = result;
    let bytes = 0;
    for (const { size } of messages) bytes += size;
    if (messages.length === 0) traffic.addMissed();
    else {
      traffic.addPulled(topic, group, messages.length, bytes);
      counters.pulled.add(topic, group, messages.length, bytes);
    }
    return respond(result);
  });
}

/**
 * The records of these messages, with neighbours in one piece. A small part of what was read is copied, or a client that reads slowly
 * would keep all of it in memory.
 */
export function piecesOf(messages: readonly LeasedMessage[]): Buffer[] {
  const pieces: Buffer[] = [];
  for (let i = 0; i < messages.length;) {
    const { records, at } = messages[i] as LeasedMessage;
    let end = at;
    for (let next = messages[i]; next?.records === records && next.at === end; next = messages[(i += 1)])
      end += next.size;
    const piece = records.subarray(at, end);
    pieces.push(2 * piece.length >= records.length ? piece : Buffer.from(piece));
  }
  return pieces;
}
