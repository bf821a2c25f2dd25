import type { MasterNeed, RemotingCommand } from '@ledgermq/protocol';
import type { RequestContext } from './request/request-context.ts';

/** A request that only the master can execute, with the functions to execute or forward it. */
export interface MasterRequest {
  readonly context: RequestContext;
  readonly need: MasterNeed;
  /** Memory that the request uses while it waits for a master, bytes. */
  readonly bytes: number;
  /** Whether the request can be executed twice with the same effect and response. */
  readonly repeatable: boolean;
  /** Whether the master may hold the request until a message arrives. */
  readonly mayWait: boolean;
  /** Timeout for the response of another replica, ms. */
  readonly answerMs: number;
  /** Time for which the request waits for a master, ms. Default: `sendParkMs`. */
  readonly parkMs?: number | undefined;
  /** Whether its client may have gone on without it, so that another master must not execute it. Default: false. */
  isStale?(): boolean;
  /** Whether it must not be forwarded yet, because its connection may turn out to be closed. */
  awaitsClose?(): boolean;
  /** Executes the request here. Called only while this replica is the master. */
  run(): void;
  /** Encodes the request for forwarding. */
  command(): RemotingCommand;
}
