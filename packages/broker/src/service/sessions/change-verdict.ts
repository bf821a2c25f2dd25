import type { MemberChange } from '../clients/client-registry.ts';
import type { MemberReport } from './member-inquiries.ts';

/**
 * What a follower does about a change that it has seen.
 *
 * - `quiet`: the master has sent the notices, or only a connection has changed.
 * - `notify`: the group has changed, and no master vouches for the notices.
 * - `queued`: the master has yet to send the notices, so ask again.
 * - `disputed`: another replica has not seen the change. It may be about to, so ask again for a while.
 */
export type ChangeVerdict = 'quiet' | 'notify' | 'queued' | 'disputed';

/** A member is not new if another replica has known it so much longer. The first heartbeats of a client reach all replicas sooner. */
export const ESTABLISHED_MS = 3_000;

/**
 * Judges a change by what the other replicas report of its member.
 *
 * @param ageMs the time since the change
 * @param reliesOnMaster false if members take their lists from this follower, so that the master's notices may not reach them
 */
export function verdictOn(
  { type, member: { clientId } }: MemberChange,
  reports: readonly MemberReport[],
  ageMs: number,
  reliesOnMaster: boolean,
): ChangeVerdict {
  const isMember = type !== 'left' && type !== 'disconnected';
  for (const { backlogMs, ages } of reliesOnMaster ? reports : []) {
    if (backlogMs === null) continue;
    if (ages.has(clientId) !== isMember) return 'disputed';
    return backlogMs < ageMs / 2 ? 'quiet' : 'queued';
  }
  if (type === 'joined') return isEstablished(clientId, reports, ageMs) ? 'quiet' : 'notify';
  return !isMember && reports.some(({ ages }) => ages.has(clientId)) ? 'disputed' : 'notify';
}

/** Whether a client that joined here `ageMs` ago was a member of its group before. */
export function isEstablished(clientId: string, reports: readonly MemberReport[], ageMs: number): boolean {
  return reports.some(({ ages }) => (ages.get(clientId) ?? 0) - ageMs >= ESTABLISHED_MS);
}
