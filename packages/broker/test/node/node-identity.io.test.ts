import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HardStateFile, NodeDisk } from '@ledgermq/store';
import test from 'ava';
import { ClusterFiles } from '../../src/cluster/cluster-files.ts';
import { claimDataDirectory } from '../../src/node/membership/node-identity.ts';
import { fileOwner } from '../../src/replica/storage/file-owner.ts';

/** The nodes that ran with the identity of the directory, the owner of its replica, and whether n3 may start on it. */
const CASES: Readonly<Record<string, readonly [readonly string[], string | null, boolean]>> = {
  'its own directory': [['n3'], 'n3', true],
  'its own directory with a foreign replica, which is repaired': [['n3'], 'n2', true],
  'a directory that was restored for it': [[], 'n3', true],
  'a copy that an earlier release has already used': [['n2', 'n3'], 'n3', true],
  'a copy': [['n2'], 'n2', false],
  'a copy without replicas': [['n2'], null, false],
  'a directory that was restored for another node': [[], 'n2', false],
};

for (const [title, [writers, owner, opens]] of Object.entries(CASES)) {
  test(`a node ${opens ? 'starts on' : 'refuses'} ${title}, with or without node-id`, async (t) => {
    const disk = new NodeDisk();
    const dataDir = mkdtempSync(join(tmpdir(), 'ledgermq-identity-'));
    t.teardown(() => rmSync(dataDir, { recursive: true }));
    const node = {
      identity: 'x',
      peerAddress: '127.0.0.1:1',
      adminAddress: null,
      former: [],
      replicasMax: 1,
    };
    const facts = writers.map((name) => ({ kind: 'node' as const, name, stamp: 1, ...node }));
    await new ClusterFiles(disk, dataDir).save({
      identity: 'x',
      admitted: true,
      service: {},
      file: {},
      facts,
    });
    mkdirSync(join(dataDir, 'a'));
    if (owner !== null)
      HardStateFile.open(disk, join(dataDir, 'a', 'hard-state'), null, fileOwner('a', owner)).close();
    const start = (): Promise<unknown> => {
      const claimed = claimDataDirectory(disk, { dataDir, nodeId: 'n3', groups: [{ brokerName: 'a' }] });
      return opens
        ? t.notThrowsAsync(claimed)
        : t.throwsAsync(claimed, { message: /has the data of .* start with an empty directory/ });
    };
    await start();
    t.is(existsSync(join(dataDir, 'node-id')), opens);
    writeFileSync(join(dataDir, 'node-id'), 'n3\n');
    await start();
  });
}
