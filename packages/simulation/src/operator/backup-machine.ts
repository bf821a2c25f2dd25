import type { BackupMachine } from '@ledgermq/admin/backup';
import { splitHostPort } from '@ledgermq/protocol';
import type { Life } from '../machines/program-host.ts';

const CONNECT_MS = 1_000;

/** A simulated machine runs one command at a time, so its directories need no locks. */
export function backupMachineOf(life: Life): BackupMachine {
  const { disk, clock, net } = life;
  return {
    disk,
    clock,
    // A simulated database does not follow the renaming of its directory, so it gets its final name at once.
    level: (directory) => life.level(directory.replace('/restore-in-progress/', '/')),
    lock(directory) {
      disk.mkdir(directory);
      return Promise.resolve({ release: () => Promise.resolve() });
    },
    accepts(address) {
      const { host, port } = splitHostPort(address);
      const socket = net.network.connect(host, port);
      return new Promise<boolean>((resolve) => {
        socket.on('connect', () => resolve(true));
        socket.on('error', () => resolve(false));
        clock.setTimer(CONNECT_MS, () => resolve(false));
      }).finally(() => socket.destroy());
    },
  };
}
