import type { Clock, Logger } from '@ledgermq/platform';
import type { LeaderView } from '../core/status.ts';
import type { RaftConfig } from '../ports/config.ts';
import type { Placement } from './placement.ts';

/** What a rule needs to move leadership to another member. */
export interface TransferPorts {
  readonly config: RaftConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  placement(): Placement;
  isConnected(peer: string): boolean;
  /** See RaftNode.reaches. */
  reaches(follower: string, voter: string): boolean;
  /** Returns whether the transfer started. */
  transfer(to: string): boolean;
}

/** The voters that are not drained, would accept leadership, and could take over now. */
export function successors(view: LeaderView, ports: TransferPorts): string[] {
  const { drained } = ports.placement();
  return upToDateVoters(view, ports).filter(
    (voter) =>
      !drained.includes(voter) &&
      view.progressOf(voter)?.acceptsLeadership === true &&
      reachesMajority(view, voter, ports),
  );
}

/** Whether `member` has connections to enough voters to win an election. */
function reachesMajority({ id, configuration }: LeaderView, member: string, ports: TransferPorts): boolean {
  const { voters } = configuration;
  const reached = voters.filter((voter) => voter === id || voter === member || ports.reaches(member, voter));
  return reached.length * 2 > voters.length;
}

/** The other voters that are connected and have all of this leader's log, except for entries that may be in flight. */
export function upToDateVoters(view: LeaderView, ports: TransferPorts): string[] {
  return view.configuration.voters.filter((voter) => {
    const progress = view.progressOf(voter);
    return (
      voter !== view.id &&
      ports.isConnected(voter) &&
      progress !== null &&
      !progress.learner &&
      progress.state === 'replicate' &&
      progress.match + ports.config.caughtUpLagMax >= view.lastIndex
    );
  });
}
