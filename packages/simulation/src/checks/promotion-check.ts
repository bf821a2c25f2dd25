import type { HistoryRecord } from '@ledgermq/checker';
import { quarantineFolder } from '@ledgermq/store';
import type { Member } from '../world/member.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { queueContents } from './final-logs.ts';

/** A period in which a lost ASYNC_MASTER may have confirmed messages that no slave has, ms. */
export interface LossWindow {
  /** IP address of the lost master. Its successor confirms messages in the same period, and must keep them all. */
  readonly address: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface PromotionCheckOptions {
  readonly world: SimWorld;
  /** After all nodes have returned. */
  readonly master: Member;
  /** Empty for a SYNC_MASTER: it confirms only what a slave has. */
  readonly windows: readonly LossWindow[];
  /** Whether messages that only one node had may be gone: with its disk or its quarantine, or because they were old. */
  readonly deleted: boolean;
}

const NS_PER_MS = 1_000_000;

/**
 * The guarantees of groups with fixed masters, after all nodes have returned:
 *
 * - confirmed-lost: a message answered with SEND_OK is there, unless the master was an ASYNC_MASTER and confirmed it after
 *   its slaves had heard from it for the last time.
 * - surplus-kept: what is missing is in quarantine, if nothing was deleted.
 * - surplus-merged: all members have the same log.
 *
 * Returns for each window the times at which its missing messages were confirmed, in order, ms.
 */
export function checkPromotions(options: PromotionCheckOptions): number[][] {
  const { world, master, windows, deleted } = options;
  const { group } = master;
  const members = world.members().filter((member) => member.group === group);
  const logs = queueContents(master);
  const stored = new Set(logs.flatMap(({ entries }) => entries.map(([, id]) => id)));
  const starts = new Map(logs.map(({ queue, logStart }) => [queue, logStart]));
  const ends = members.map(({ replica }) => replica?.inspect().log.lastPosition());
  if (new Set(ends.map((end) => `${end?.index} ${end?.hash}`)).size > 1)
    world.report('surplus-merged', `${group}: the logs end with ${JSON.stringify(ends)}`);
  const kept = deleted ? '' : members.map(quarantined).join('');
  const missing = windows.map((): number[] => []);
  for (const event of world.history) {
    const { f, type, value, time } = event;
    if (f !== 'send' || type !== 'ok') continue;
    const [queue, id, offset] = value as readonly [string, string, number];
    if (stored.has(id) || offset < (starts.get(queue) ?? 0)) continue;
    const atMs = time / NS_PER_MS;
    world.count('a confirmed message is missing');
    const window = windowOf(world, windows, event);
    missing[window]?.push(atMs);
    if (window < 0) {
      world.report('confirmed-lost', `${id} in ${queue}, confirmed at ${atMs.toFixed(0)} ms, is missing`);
    } else if (!deleted && !kept.includes(`${id} `)) {
      world.report('surplus-kept', `${id} in ${queue} is missing, and not in quarantine`);
    }
  }
  return missing;
}

/** The index of the window in which a response was given; -1 if there is none. */
export function windowOf(
  world: SimWorld,
  windows: readonly LossWindow[],
  { node, time }: HistoryRecord,
): number {
  const atMs = time / NS_PER_MS;
  // What a producer reads in the instant in which it continues has arrived at some time during its pause.
  const pause = world.layout.producers
    .flatMap((id) => world.client(id).pauses)
    .find(({ toMs }) => Math.abs(toMs * NS_PER_MS - time) <= 1);
  const earliestMs = pause?.fromMs ?? atMs;
  return windows.findIndex(
    ({ address, fromMs, toMs }) => node === address && atMs > fromMs && earliestMs <= toMs,
  );
}

/** Everything that only a replaced master had. */
function quarantined({ disk, directory }: Member): string {
  const folder = `${directory}/log/${quarantineFolder}`;
  if (!disk.exists(folder)) return '';
  return disk
    .list(folder)
    .filter((name) => name.includes('.surplus.'))
    .map((name) => {
      const file = disk.open(`${folder}/${name}`, 'read');
      const content = Buffer.alloc(file.size());
      file.read(content, 0);
      file.close();
      return content.toString('latin1');
    })
    .join('');
}
