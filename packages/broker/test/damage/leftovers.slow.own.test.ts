import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { scratchFolder } from '@ledgermq/store/testing';
import test from 'ava';
import { fileKinds, findFiles, pathsBelow, type FileKindName } from './file-kinds.ts';
import { makeGroupImages, makeSingleMemberImage, type Ending, type GroupImage } from './group-images.ts';
import { realGroup } from './real-group.ts';

/**
 * - removed: deleted, because it can only be an incomplete copy written by this program.
 * - aside: moved to `quarantine`, because it does not belong to this log.
 * - own: overwritten, because the program uses the name itself.
 * - left: ignored and not changed.
 */
type Fate = 'removed' | 'aside' | 'own' | 'left';

interface Leftover {
  readonly path: string;
  /** The kind of valid file that a foreign file in this place would be. */
  readonly like: FileKindName;
  readonly fate: Fate;
}

/** File names that crashes leave behind, and similar ones. */
const leftovers: readonly Leftover[] = [
  { path: 'hard-state.new', like: 'hard-state', fate: 'left' },
  { path: 'log/durable-mark.new', like: 'durable-mark', fate: 'left' },
  { path: 'log/suspects.new', like: 'key-mark', fate: 'own' },
  { path: 'log/suspects', like: 'key-mark', fate: 'own' },
  { path: 'log/LOCK', like: 'key-mark', fate: 'left' },
  { path: 'log/LOCK.4711.1', like: 'key-mark', fate: 'left' },
  { path: 'log/00000000000000000000.log.new', like: 'first-segment', fate: 'aside' },
  { path: 'log/taking-1', like: 'new-snapshot', fate: 'aside' },
  { path: 'snapshots/taking-7', like: 'new-snapshot', fate: 'removed' },
  { path: 'snapshots/taking-notes', like: 'new-snapshot', fate: 'left' },
  { path: 'snapshots/incoming-notes', like: 'new-snapshot', fate: 'left' },
  { path: 'snapshots/taking-7.bak', like: 'new-snapshot', fate: 'left' },
  { path: 'derived/current.new', like: 'derived-number', fate: 'left' },
  { path: 'derived/99', like: 'queue-index', fate: 'left' },
  { path: 'derived/1.bak', like: 'queue-index', fate: 'left' },
  { path: 'derived/7.before', like: 'queue-index', fate: 'left' },
  { path: 'derived/LOCK', like: 'key-mark', fate: 'left' },
  { path: 'derived/LOCK.4711.1', like: 'key-mark', fate: 'left' },
  { path: 'key-index/mark.new', like: 'key-mark', fate: 'left' },
  { path: 'key-index/000000000000099.keys.retired', like: 'full-keys', fate: 'own' },
  { path: 'key-index/000000000000099.keys', like: 'full-keys', fate: 'removed' },
  { path: 'key-index/notes.retired', like: 'full-keys', fate: 'left' },
];

const contents = ['nothing', 'garbage', 'a sound file of another log'] as const;
type Content = (typeof contents)[number];

const root = scratchFolder('ledgermq-leftovers-');
let images: Readonly<Record<Ending | 'single', GroupImage>> | null = null;
let foreign = '';

test.before(async (t) => {
  t.timeout(120_000);
  images = { ...(await makeGroupImages(root)), single: await makeSingleMemberImage(root, 'single') };
  const other = await makeSingleMemberImage(root, 'foreign');
  foreign = join(other.root, other.leader);
});
test.after.always(() => {
  rmSync(root, { recursive: true });
});

for (const [title, ending] of [
  ['a follower', 'killed'],
  ['the only member of its group', 'single'],
] as const) {
  for (const content of contents) {
    test.serial(`leftover files of a crash, with ${content}: ${title}`, async (t) => {
      if (images === null) throw new Error('there are no files');
      const image = images[ending];
      const victim = image.follower === '' ? image.leader : image.follower;
      const folder = join(root, `${ending} ${content}`);
      cpSync(image.root, folder, { recursive: true, preserveTimestamps: true });
      const planted = plant(join(folder, victim), content);
      const group = realGroup(folder, image.shape);
      await group.finish(Promise.all(image.shape.ids.map((id) => group.open(id))));
      await image.history.copy().check(t, group);
      for (const { id } of group.members.toReversed()) await group.stop(id);
      t.deepEqual(
        leftovers.map(({ path, fate }) => [
          path,
          fate === 'own' ? 'own' : fateOf(join(folder, victim), path, planted),
        ]),
        leftovers.map(({ path, fate }) => [path, fate]),
      );
      for (const { id, fatal } of group.members) t.deepEqual(fatal, [], id);
    });
  }
}

function plant(member: string, content: Content): ReadonlyMap<string, Buffer> {
  const planted = new Map<string, Buffer>();
  for (const { path, like } of leftovers) {
    const bytes = bytesOf(content, path, like);
    planted.set(path, bytes);
    mkdirSync(dirname(join(member, path)), { recursive: true });
    writeFileSync(join(member, path), bytes);
  }
  return planted;
}

function bytesOf(content: Content, path: string, like: FileKindName): Buffer {
  if (content === 'nothing') return Buffer.alloc(0);
  const [sound] = findFiles(foreign, fileKinds[like]);
  if (content === 'garbage' || sound === undefined) return Buffer.from(`${path} `.repeat(20));
  return readFileSync(join(foreign, sound));
}

function fateOf(member: string, path: string, planted: ReadonlyMap<string, Buffer>): Fate | 'changed' {
  if (existsSync(join(member, path)))
    return readFileSync(join(member, path)).equals(planted.get(path) ?? Buffer.alloc(0)) ? 'left' : 'changed';
  const folder = `${dirname(path)}/quarantine/`;
  const name = path.slice(dirname(path).length + 1);
  return pathsBelow(member).some((piece) => piece.startsWith(`${folder}${name}.at-0.`)) ? 'aside' : 'removed';
}
