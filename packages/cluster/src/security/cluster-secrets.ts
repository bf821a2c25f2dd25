import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { credentialsText, newSecretKey, type Keys } from '@ledgermq/settings';
import { nodeName } from '../layout/cluster-layout.ts';

const SECRET_BYTES = 32;
const FIRST_USER = 'admin';

export function clusterSecretFileIn(dataDir: string): string {
  return join(dataDir, 'config', 'cluster-secret');
}

export function credentialsFileIn(dataDir: string): string {
  return join(dataDir, 'config', 'admin-credentials.json');
}

/** Whether the cluster in this directory last ran with access control. */
export function hadAccessControl(dataDir: string): boolean {
  const file = join(dataDir, 'config', `${nodeName(0)}.json`);
  return existsSync(file) && /"authenticationEnabled":\s*true/.test(readFileSync(file, 'utf8'));
}

/** Does nothing if the cluster has one. */
export function createClusterSecret(dataDir: string): void {
  createFile(clusterSecretFileIn(dataDir), newClusterSecret());
}

/** The content of its file. */
export function newClusterSecret(): string {
  return `${randomBytes(SECRET_BYTES).toString('hex')}\n`;
}

export function newFirstUser(): Keys {
  return { accessKey: FIRST_USER, secretKey: newSecretKey() };
}

/** Does nothing if the cluster has a first user: its owner may have moved the file, and other keys would not be valid. */
export function createFirstUser(dataDir: string, keys: Keys = newFirstUser()): void {
  if (!hadAccessControl(dataDir)) createFile(credentialsFileIn(dataDir), credentialsText(keys));
}

/** By default, readable by its owner only. Returns false if the file exists, which then stays as it is. */
export function createFile(file: string, content: string, mode: number = 0o600): boolean {
  mkdirSync(dirname(file), { recursive: true });
  try {
    writeFileSync(file, content, { flag: 'wx', mode, flush: true });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    // Every later start would use the incomplete file.
    rmSync(file, { force: true });
    throw error;
  }
}
