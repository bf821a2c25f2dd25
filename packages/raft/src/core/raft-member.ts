import type { Logger, Random } from '@ledgermq/platform';
import type { Configuration } from '../membership/configuration.ts';
import type { RaftConfig } from '../ports/config.ts';
import type { MemberState } from '../ports/storage.ts';
import type { ConfigurationState } from '../wire/configuration-state.ts';
import type { LogIndex } from '../wire/entry.ts';
import type { Message, PreVoteResponse } from '../wire/message.ts';
import type { Election } from './election.ts';
import type { RaftLog } from './raft-log.ts';
import type { ReadIndex } from './read-index.ts';
import type { RoleBehaviour } from './role-behaviour.ts';

/** State that a voter reports with every pre-vote response. */
export type VoterMemory = Pick<PreVoteResponse, 'blank' | 'empty' | 'life' | 'commit' | 'commitTerm'>;

/** A member as its roles see it: the state that all roles share, and the changes that they can make. `Raft` implements it. */
export interface RaftMember {
  readonly id: string;
  readonly config: RaftConfig;
  readonly log: RaftLog;
  readonly random: Random;
  readonly logger: Logger;
  readonly reads: ReadIndex;
  readonly voter: { readonly memory: VoterMemory; readonly mayCampaign: boolean };
  readonly acceptsLeadership: boolean;
  readonly campaignsLast: boolean;
  readonly disconnectedVoters: readonly string[];
  readonly electionBackoff: { readonly factor: number };
  readonly term: number;
  readonly votedFor: string | null;
  readonly leader: string | null;
  /** As of the last entry passed to the state machine. */
  readonly configuration: Configuration;
  /** The configuration that this member appends when it leads; null if the log contains it. */
  readonly unloggedConfiguration: ConfigurationState | null;
  readonly memberState: MemberState;
  readonly surplusFrom: LogIndex | null;
  readonly behaviour: RoleBehaviour;
  /** Whether the learners have had time to answer the only voter since it started. */
  readonly waitedForLearners: boolean;
  readonly outboxFull: boolean;

  step(message: Message): void;
  send(message: Message): void;
  /** Sends the message when everything before it is durable. */
  sendAfterSync(message: Message): void;

  /** Starts a pre-vote. Does nothing if this member must not lead now. */
  startElection(): void;
  becomeFollower(term: number, leader: string | null): void;
  becomeCandidate(election: Election): void;
  becomeLeader(): void;

  setLeader(leader: string | null): void;
  /** Received a message from the leader of the current term. */
  leaderHeard(): void;
  /** Votes for `candidate` in this term. */
  castVote(candidate: string): void;
  /** Would vote for this candidate in the next term. */
  support(candidate: string): void;
  /** See HeartbeatRequest.repairTo. */
  repairAsked(index: number): void;
  /** See RaftNode.surplusFrom. */
  surplusFound(from: LogIndex): void;
  /** Another member has committed entries that this one lacks, although no commit is possible without this member's vote. */
  superseded(by: string, promoted: boolean): void;
}
