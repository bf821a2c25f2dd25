import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { ExecutionContext } from 'ava';
import { scratchFolder } from '@ledgermq/harness';
import { SystemClock } from '@ledgermq/platform';
import { verifyFolder } from '../../src/node/verification/verify-folder.ts';

/** The directory of one replica, as a build of an earlier commit left it; see record-release.ts. */
export interface RecordedRelease {
  /** Wall clock at the end of the recording, ms. */
  readonly recordedAt: number;
  /** The acknowledged bodies of each queue of the topic T. */
  readonly queues: readonly (readonly string[])[];
  /** Content in base64, by path. */
  readonly files: Readonly<Record<string, string>>;
  /** The files of the members n2 and n3, in a recording of three. */
  readonly others?: readonly Readonly<Record<string, string>>[];
  /** The same for a backup of that state. Like `held`, only of releases that have leases. */
  readonly backup?: Readonly<Record<string, string>>;
  /** What the client c1 of the group g holds in the topic L. */
  readonly held?: readonly RecordedLease[];
}

export interface RecordedLease {
  readonly queueId: number;
  readonly offset: number;
  readonly lease: number;
}

const RELEASES = fileURLToPath(new URL('../../../testdata/releases', import.meta.url));

export function writeRelease(commit: string, release: RecordedRelease): void {
  mkdirSync(RELEASES, { recursive: true });
  writeFileSync(join(RELEASES, `${commit}.json.gz`), gzipSync(JSON.stringify(release), { level: 9 }));
}

export function readRelease(commit: string): RecordedRelease {
  return JSON.parse(
    gunzipSync(readFileSync(join(RELEASES, `${commit}.json.gz`))).toString(),
  ) as RecordedRelease;
}

/** Unpacks a recording as the members n1, n2 and so on of a temporary root, and its backup into the folder `backup`. */
export function unpackRelease(
  t: ExecutionContext,
  commit: string,
  wanted: (path: string) => boolean = () => true,
): RecordedRelease & { readonly root: string; readonly directory: string } {
  const release = readRelease(commit);
  const root = scratchFolder(t);
  const directory = join(root, 'n1');
  const unpack = (target: string, files: readonly (readonly [string, string])[]): void => {
    for (const [path, content] of files) {
      mkdirSync(dirname(join(target, path)), { recursive: true });
      writeFileSync(join(target, path), content, 'base64');
    }
  };
  for (const [at, files] of [release.files, ...(release.others ?? [])].entries())
    unpack(
      join(root, `n${at + 1}`),
      Object.entries(files).filter(([path]) => wanted(path)),
    );
  unpack(join(root, 'backup'), Object.entries(release.backup ?? {}));
  return { ...release, root, directory };
}

export function digestsIn(directory: string): Record<string, string> {
  const digest = (content: string): string => createHash('sha256').update(content).digest('hex');
  return Object.fromEntries(
    Object.entries(filesIn(directory)).map(([path, content]) => [path, digest(content)]),
  );
}

export function filesIn(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [relative(directory, path), readFileSync(path, 'base64')]));
}

/** What `ledgermq store verify` finds in the directory of a replica. */
export async function findingsIn(directory: string): Promise<string[]> {
  const scratch = mkdtempSync(join(tmpdir(), 'ledgermq-'));
  const found: string[] = [];
  try {
    await verifyFolder({
      directory,
      scratch,
      repair: false,
      clock: new SystemClock(),
      onReplica: () => undefined,
      onProgress: () => undefined,
      onReport: (_, { findings }) => found.push(...findings.map(({ kind, text }) => `${kind}: ${text}`)),
    });
  } finally {
    rmSync(scratch, { recursive: true });
  }
  return found;
}
