import { ResponseCode } from './response-code.ts';

/** Ext field of a response 14: the replica did not execute the request, because it is not the master. */
export const NOT_LEADER = 'notLeader';

const UNKNOWN_OUTCOME = '[UNKNOWN_OUTCOME]';

/** Remark of a response that leaves open whether the request was executed. */
export function unknownOutcomeRemark(reason: string): string {
  return `${UNKNOWN_OUTCOME} ${reason}`;
}

export function isUnknownOutcome(remark: string | null | undefined): boolean {
  return remark?.startsWith(UNKNOWN_OUTCOME) === true;
}

/** Whether a response says that a change took effect, although perhaps with too few copies. */
export function isExecuted(code: number): boolean {
  return (
    code === ResponseCode.SUCCESS ||
    code === ResponseCode.SLAVE_NOT_AVAILABLE ||
    code === ResponseCode.FLUSH_SLAVE_TIMEOUT
  );
}

/** Why a master has not executed a request with `CommandFlag.repeated`. Clients recognise this text. */
export const NOT_REPEATABLE =
  'the response to an earlier attempt was lost, and this request cannot be repeated safely';
