import { ownCopy } from '@ledgermq/platform';
import { decodeCommand, type Frame, type RemotingCommand } from '@ledgermq/protocol';

/** A request as it was received, decoded only if that was necessary. */
export type RequestSource = Frame | RemotingCommand;

export function commandOf(source: RequestSource): RemotingCommand {
  return 'extFields' in source ? source : decodeCommand(source);
}

/** The same request in memory of its own, for a long wait. */
export function copyOf(source: RequestSource): RequestSource {
  const body = ownCopy(source.body);
  return 'extFields' in source ? { ...source, body } : { ...source, header: ownCopy(source.header), body };
}
