import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readContent, readOwner, type Disk } from '@ledgermq/store';
import { system } from '@ledgermq/platform';
import { ClusterFiles } from '../../cluster/cluster-files.ts';
import { BrokerError } from '../../errors.ts';
import { fileOwner } from '../../replica/storage/file-owner.ts';
import { replicaFolder } from '../../replica/storage/replica-folder.ts';

const IDENTITY_FILE = 'node-id';

export interface Claim {
  readonly dataDir: string;
  readonly nodeId: string;
  /** Those of which the configuration gives this node a replica. */
  readonly groups: readonly { readonly brokerName: string }[];
}

/**
 * Records which node uses a data directory, and rejects any other node. Recovery would mistake the files for those of another
 * member and quarantine all of them. The caller must hold the lock of the directory.
 *
 * @throws BrokerError STORE_FAILED
 */
export async function claimDataDirectory(disk: Disk, claim: Claim): Promise<void> {
  const { dataDir, nodeId } = claim;
  const file = join(dataDir, IDENTITY_FILE);
  const text = await readFile(file, 'utf8').catch(() => '');
  // Without the final newline, the file was not written completely.
  const named = text.endsWith('\n') ? text.slice(0, -1) : null;
  const other = named === null || named === nodeId ? otherWriter(disk, claim) : `node ${named}`;
  if (other !== null)
    throw new BrokerError(
      'STORE_FAILED',
      `"${dataDir}" has the data of ${other}, but this is node ${nodeId}; nothing was changed. ` +
        'If it is a copy, move it away and start with an empty directory: the node fetches its data from the masters. ' +
        `Otherwise restore nodeId, or brokerName, brokerId and brokerRole of a properties file, and undo any edit of ${IDENTITY_FILE}. ` +
        'With a fixed master, `ledgermq promote` makes a slave the master',
    );
  // A full disk must not prevent a node from starting.
  if (named === null) await writeFile(file, `${nodeId}\n`).catch(() => undefined);
}

/** Who wrote the directory according to its data, if that was not this node. Single foreign files are damage, which recovery repairs. */
function otherWriter(disk: Disk, { dataDir, nodeId, groups }: Claim): string | null {
  const writers = nodesWithIdentity(new ClusterFiles(disk, dataDir));
  if (writers.length > 0 && !writers.includes(nodeId)) return `node ${writers.join(' or ')}`;
  if (writers.length === 1) return null;
  const areOwn = groups.flatMap(({ brokerName }) => {
    const owner = ownerOf(disk, join(dataDir, brokerName, replicaFolder.hardState));
    return owner === 0 ? [] : owner === fileOwner(brokerName, nodeId);
  });
  return areOwn.length === 0 || areOwn.includes(true) ? null : 'another node';
}

/** The nodes that have run with the identity of this directory. None after a restore, and in the first release. */
function nodesWithIdentity(files: ClusterFiles): string[] {
  const state = files.load();
  if (state === null || state === 'damaged') return [];
  return state.facts.flatMap((fact) =>
    fact.kind === 'node' && fact.identity === state.identity ? fact.name : [],
  );
}

/** 0 if it is unknown. Recovery deals with a file that is missing or unreadable. */
function ownerOf(disk: Disk, hardStatePath: string): number {
  try {
    return readOwner(readContent(disk, hardStatePath));
  } catch {
    return 0;
  }
}

/**
 * Rejects a name with white space around it, which no output shows and no properties file can repeat, and one that this system
 * cannot give to the directory of the group. A group that has data keeps its name.
 *
 * @throws BrokerError CONFIG_INVALID
 */
export function requirePlainNames(dataDir: string, groups: readonly { readonly brokerName: string }[]): void {
  const names = groups.map(({ brokerName }) => brokerName);
  const faults = names
    .filter((name) => !existsSync(join(dataDir, name)))
    .flatMap((name) =>
      name === name.trim()
        ? (system.folderNameFault(name, names) ?? [])
        : `brokerName ${JSON.stringify(name)} must not begin or end with a space`,
    );
  if (faults.length === 0) return;
  throw new BrokerError('CONFIG_INVALID', `configuration is invalid: ${faults.join('; ')}`, { faults });
}
