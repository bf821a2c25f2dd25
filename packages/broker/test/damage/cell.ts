import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { MemberState } from '@ledgermq/raft';
import { NodeDisk, nodeLevel } from '@ledgermq/store';
import { verifyReplica } from '../../src/node/verification/verify-replica.ts';
import { copyFiles } from '../../src/node/verification/verify-folder.ts';
import { damages, type DamageName } from './damages.ts';
import { fileKinds, findFiles, pathsBelow, unknownPaths, type FileKindName } from './file-kinds.ts';
import type { GroupImage } from './group-images.ts';
import { PromiseWatch } from './promise-watch.ts';
import { realGroup, type LogLine, type RealGroup, type RealMember } from './real-group.ts';
import { referencedTails } from './referenced-tails.ts';

export interface Cell {
  readonly kind: FileKindName;
  readonly damage: DamageName;
  /** The member whose file is damaged. */
  readonly victim: string;
  /** A member that starts only after the others have had time for an election. */
  readonly late: string | null;
}

/**
 * - unaffected: starts normally, because no valuable data was lost.
 * - rebuilt: restores the data from its own log and snapshots, or continues without it, and logs this.
 * - repaired: restores the data from other members, and does not rely on promises it may have forgotten.
 * - refused: does not start, and reports what is lost, where, and possible remedies.
 * - undetected: starts normally; `ledgermq store verify` finds the damage, and `--repair` fixes it.
 */
export type Outcome = 'unaffected' | 'rebuilt' | 'repaired' | 'refused' | 'undetected';

/** Observations of a damaged member. */
export interface Observation {
  readonly outcome: Outcome;
  /** Paths of the quarantined data in the directory of the member. */
  readonly quarantined: readonly string[];
  readonly error: Error | null;
  /** Whether the damaged bytes are unchanged or in quarantine. */
  readonly kept: boolean;
  readonly told: readonly string[];
}

/** Longer than several elections, in virtual ms. */
const ELECTIONS_MS = 12_000;
const RESTARTS_MAX = 3;
let runs = 0;

/** Damages one file in a copy of the image, starts the group and checks all guarantees. */
export async function runCell(
  t: ExecutionContext,
  image: GroupImage,
  foreign: string,
  scratch: string,
  cell: Cell,
): Promise<Observation | null> {
  runs += 1;
  const root = join(scratch, `cell-${runs}`);
  const kind = fileKinds[cell.kind];
  const filesOf = async (member: string): Promise<readonly string[]> =>
    cell.kind === 'queue-tails' ? [await referencedTails(member, scratch)] : findFiles(member, kind);
  cpSync(image.root, root, { recursive: true, preserveTimestamps: true });
  try {
    const folder = join(root, cell.victim);
    const names = await filesOf(folder);
    const [name] = names;
    if (name === undefined) return null;
    const foreignNames = await filesOf(foreign);
    names.forEach((struck, at) => {
      const foreignName = foreignNames[at];
      damages[cell.damage].strike({
        path: join(folder, struck),
        kind,
        foreign: foreignName === undefined ? null : join(foreign, foreignName),
        seed: `${cell.kind} ${cell.damage}`,
      });
    });
    return await new CellRun(t, image, root, cell, name).run();
  } finally {
    rmSync(root, { recursive: true });
  }
}

class CellRun {
  readonly #t: ExecutionContext;
  readonly #image: GroupImage;
  readonly #root: string;
  readonly #cell: Cell;
  readonly #group: RealGroup;
  readonly #victim: RealMember;
  readonly #asideBefore: readonly string[];
  readonly #name: string;
  readonly #damaged: Buffer | null;
  readonly #promises: PromiseWatch;
  #error: Error | null = null;
  #memberState: MemberState | null = null;
  #logDamaged = false;

  constructor(t: ExecutionContext, image: GroupImage, root: string, cell: Cell, name: string) {
    this.#t = t;
    this.#image = image;
    this.#root = root;
    this.#cell = cell;
    this.#group = realGroup(root, image.shape);
    this.#victim = this.#group.member(cell.victim);
    this.#asideBefore = asideIn(this.#victim.directory);
    this.#name = name;
    this.#damaged = contentOf(join(this.#victim.directory, name));
    const promises = image.promises.get(cell.victim);
    if (promises === undefined) throw new Error(`there is no ${cell.victim}`);
    const memberState = (): MemberState | null => this.#victim.replica?.status().memberState ?? null;
    this.#promises = new PromiseWatch(cell.victim, promises, memberState);
    this.#group.watch = (message) => this.#promises.see(message);
  }

  async run(): Promise<Observation> {
    const group = this.#group;
    const history = this.#image.history.copy();
    await this.#start();
    for (let restarts = 0; this.#error === null; restarts += 1) {
      try {
        await history.check(this.#t, group);
        break;
      } catch (error) {
        // Restarts a process that ended itself, like a supervisor.
        if (this.#victim.fatal.length <= restarts || restarts === RESTARTS_MAX) throw error;
        await group.stop(this.#victim.id);
        await this.#open(this.#victim.id);
      }
    }
    for (const { id, replica } of group.members.toReversed()) if (replica !== null) await group.stop(id);
    this.#t.deepEqual(this.#promises.broken, [], 'it keeps what it promised');
    const observation = this.#observe();
    const garbage = dirname(this.#name) === '.' ? 'garbage.bin' : `${dirname(this.#name)}/garbage.bin`;
    const unknown = unknownPaths(this.#victim.directory).filter((path) => path !== garbage);
    this.#t.deepEqual(unknown, [], 'all files are of a known kind');
    if (this.#error !== null || (await this.#isSound(false))) return observation;
    this.#t.true(await this.#isSound(true), 'it can be mended');
    this.#t.true(await this.#isSound(false), 'what is on disk afterwards is sound');
    return {
      ...observation,
      outcome: observation.outcome === 'unaffected' ? 'undetected' : observation.outcome,
    };
  }

  async #start(): Promise<void> {
    const group = this.#group;
    const { late } = this.#cell;
    const early = group.members.filter(({ id }) => id !== late);
    const opening = Promise.all(early.map(({ id }) => this.#open(id)));
    if (late !== null) {
      const until = group.clock.monotonic() + ELECTIONS_MS;
      await group.until('elections are over', () => group.clock.monotonic() >= until);
      await this.#open(late);
    }
    await group.finish(opening);
  }

  async #open(id: string): Promise<void> {
    try {
      const opening = this.#group.open(id);
      await this.#group.finish(opening);
      if (id !== this.#cell.victim) return;
      this.#memberState ??= this.#victim.live.status().memberState;
      const { damage, tornBytes } = this.#victim.live.inspect().log.recovery;
      this.#logDamaged ||= damage !== null || tornBytes > 0;
    } catch (error) {
      if (id !== this.#cell.victim || !(error instanceof Error)) throw error;
      this.#error = error;
    }
  }

  #observe(): Observation {
    // Replay is fast, so a snapshot may be due while the previous one is being written. That is not damage.
    const isDue = ({ level, text }: LogLine): boolean =>
      level !== 'info' && !text.startsWith('snapshot skipped');
    const told = this.#victim.lines.filter(isDue).map(({ text }) => text);
    const texts = this.#victim.lines.map(({ text }) => text);
    const asked = texts.some((text) => /missing log entries restored|quarantined too/.test(text));
    let outcome: Outcome = told.length > 0 ? 'rebuilt' : 'unaffected';
    if (asked || this.#logDamaged || this.#memberState !== 'full') outcome = 'repaired';
    if (this.#error !== null) outcome = 'refused';
    const quarantined = asideIn(this.#victim.directory).filter((path) => !this.#asideBefore.includes(path));
    return { outcome, quarantined, error: this.#error, kept: this.#isKept(quarantined), told };
  }

  /** Quarantined data may be a fragment of the file, so it is enough that the damaged file contained it. */
  #isKept(quarantined: readonly string[]): boolean {
    const { directory } = this.#victim;
    const damaged = this.#damaged;
    if (damaged === null || damaged.length === 0) return true;
    if (contentOf(join(directory, this.#name))?.equals(damaged) === true) return true;
    return pathsBelow(directory)
      .filter((path) => quarantined.some((piece) => path.startsWith(piece)))
      .some((path) => {
        const piece = contentOf(join(directory, path));
        return piece !== null && piece.length > 0 && damaged.includes(piece);
      });
  }

  /** Whether all data on its disk is valid and matches the log; with `repair`, after repairing it. */
  async #isSound(repair: boolean): Promise<boolean> {
    const scratch = join(this.#root, `scratch-${(runs += 1)}`);
    mkdirSync(scratch);
    const disk = new NodeDisk();
    const { findings, repaired } = await verifyReplica({
      directory: this.#victim.directory,
      scratch,
      disk,
      level: nodeLevel,
      copyLevel: (from, to) => copyFiles(disk, from, to),
      clock: { immediate: setImmediate },
      repair,
      onProgress: () => undefined,
    });
    return findings.every(({ kind, part }) => kind !== 'damage' || repaired.includes(part));
  }
}

/** Null for a directory or a missing file. */
function contentOf(path: string): Buffer | null {
  return existsSync(path) && !statSync(path).isDirectory() ? readFileSync(path) : null;
}

function asideIn(directory: string): string[] {
  return pathsBelow(directory).filter((path) => /(^|\/)quarantine\/[^/]+$/.test(path));
}
