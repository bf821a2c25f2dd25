/**
 * `ledgermq promote` and `ledgermq recover` skip more than this many terms, which no series of elections does. Consensus has
 * the same number (`promotedBetween`); name servers and gateways do not contain it.
 */
const TERMS_OF_PROMOTION = 2 ** 27;

/** `ledgermq restore` skips this many terms: more than any promotion, so no member of the original group reaches them. */
export const TERMS_OF_RESTORE: number = 2 ** 36;

/** Extension field of a registration: the id of the restore from which the sender's data comes. Absent if there was none. */
export const RESTORE_ID = 'restoreId';

/** Extension field of a node's first exchange of users: it has started with an empty or a newly restored data directory. */
export const FIRST_START = 'firstStart';

const OTHER_CLUSTER = 'is registered by another cluster';

/** Whether a group in the term `later` is a restored copy of the one in `term`, rather than its continuation. */
export function isRestoredTerm(term: number, later: number): boolean {
  return later - term >= TERMS_OF_RESTORE / 2;
}

/** Whether an operator has replaced the members that are still in `term`, in a group that has reached `latest`. */
export function isReplacedTerm(term: number, latest: number): boolean {
  return latest - term >= TERMS_OF_PROMOTION;
}

/** Why a name server refuses a master of the term `own`. */
export function laterMasterRefusal(registered: number, own: number | null): string {
  const which = own === null ? 'without a term' : `of term ${own}`;
  return `a master of term ${registered} is registered; this registration is ${which}`;
}

/** The term of the registered master, if the remark contains a `laterMasterRefusal`. */
export function laterMasterTerm(remark: string | null): number | null {
  const term = /a master of term (\d{1,15}) is registered/.exec(remark ?? '')?.[1];
  return term === undefined ? null : Number(term);
}

/** Why a name server refuses a replica of a restored cluster while it has the original, or the other way round. */
export function otherClusterRefusal(
  brokerName: string,
  address: string,
  restoreId: string | undefined,
): string {
  const which = restoreId === undefined ? 'the original' : `restore ${restoreId}`;
  return `${brokerName} ${OTHER_CLUSTER} (${which}), at ${address}: a restored cluster needs name servers of its own`;
}

export function isOtherClusterRefusal(remark: string | null): boolean {
  return remark?.includes(OTHER_CLUSTER) === true;
}
