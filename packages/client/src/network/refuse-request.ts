import {
  createResponse,
  encodeCommand,
  isOneway,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';

/** Tells a server that this client does not support its request, if it waits for a response. */
export function refuseRequest(command: RemotingCommand, connection: Connection): void {
  if (isOneway(command)) return;
  const remark = `unsupported request code ${command.code}`;
  connection.write(
    encodeCommand(createResponse(command, ResponseCode.REQUEST_CODE_NOT_SUPPORTED, { remark })),
  );
}
