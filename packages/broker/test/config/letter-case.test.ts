import { dataLockFolder } from '@ledgermq/store';
import { MemoryDisk } from '@ledgermq/store/testing';
import test from 'ava';
import { BackupDirectory } from '../../src/backup/backup-directory.ts';
import { ClusterFiles } from '../../src/cluster/cluster-files.ts';

class CaselessDisk extends MemoryDisk {
  protected override nameOf(path: string): string {
    return super.nameOf(path).toLowerCase();
  }
}

test('the lock is no broker group on a disk that ignores letter case', (t) => {
  const disk = new CaselessDisk();
  disk.mkdir(`/data/${dataLockFolder}`);
  disk.open(`/data/${dataLockFolder}/LOG`, 'create').close();
  disk.mkdir('/data/broker-a/log');
  t.deepEqual(new ClusterFiles(disk, '/data').replicaDirectories(), ['broker-a']);
});

test('a broker group does not take the folder of one whose name differs only in letter case', async (t) => {
  const [caseless, exact] = [new CaselessDisk(), new MemoryDisk()];
  for (const disk of [caseless, exact]) disk.mkdir('/data/broker-a/log');
  for (const incarnation of [0, 7, 7]) {
    await t.throwsAsync(new ClusterFiles(caseless, '/data').claim('Broker-A', incarnation), {
      message: /differ only in letter case/,
    });
    t.is(await new ClusterFiles(exact, '/data').claim('Broker-A', incarnation), null);
  }
  t.deepEqual(caseless.list('/data'), ['broker-a']);
});

test('a backup does not write two broker groups into one folder', (t) => {
  const writeBoth = (disk: MemoryDisk): void => {
    const backup = BackupDirectory.openOrNew(disk, '/backup');
    for (const name of ['broker-a', 'Broker-A', 'Broker-A'])
      backup.create(backup.logPath(name, { number: 1 }, 1)).close();
  };
  t.notThrows(() => writeBoth(new MemoryDisk()));
  t.throws(() => writeBoth(new CaselessDisk()), { message: /differ only in letter case/ });
});
