import { once } from 'node:events';
import { connect } from 'node:net';
import type { BackupMachine } from '@ledgermq/admin/backup';
import { lockDataDirectory, NodeDisk, nodeLevel } from '@ledgermq/broker';
import { nodeNet } from '@ledgermq/protocol/net';
import { parseHostPort } from '@ledgermq/settings';

const CONNECT_MS_MAX = 2_000;

export function localMachine(): BackupMachine {
  return {
    disk: new NodeDisk(),
    level: nodeLevel,
    clock: nodeNet.clock,
    lock: lockDataDirectory,
    accepts,
  };
}

async function accepts(address: string): Promise<boolean> {
  const target = parseHostPort(address);
  if (target === null || target.port === 0) return false;
  const socket = connect(target.port, target.host);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
