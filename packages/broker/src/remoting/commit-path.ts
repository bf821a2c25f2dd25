import {
  decodeSettingChanges,
  isUnknownOutcome,
  ResponseCode,
  type BrokerRequest,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { SLAVES_MISSING } from '../service/common/refusal.ts';
import type { GroupPort } from '../replica/group-port.ts';
import { answer, guarded } from './request/reply.ts';
import type { RequestContext } from './request/request-context.ts';

export type CommitPathGroup = Pick<
  GroupPort,
  'replication' | 'logRange' | 'appliedEnd' | 'proposer' | 'leadership'
>;

const NOT_COPIED = { type: 'unknown', reason: 'the master has the change, but too few slaves do' } as const;

/**
 * Gives every request that changes state the guarantees of a send, whatever its processor does. It is refused while too few
 * slaves are in sync. Its response is sent when this replica is known to have been the master after the request arrived, and
 * the slaves have everything on which the response may rest. See docs/decisions/0019-one-commit-path.md.
 */
export class CommitPath {
  readonly #group: CommitPathGroup;

  constructor(group: CommitPathGroup) {
    this.#group = group;
  }

  /** Whether the request may be executed. If not, it has been answered. */
  admits(request: BrokerRequest, command: RemotingCommand, context: RequestContext): boolean {
    if (request.place === 'leases') return this.#admitsReceive(context);
    const changes = request.place === 'proposals' || request.place === 'exclusive';
    // A one-way request is promised nothing, so it is better executed than dropped.
    if (!changes || !context.clientWaits) return true;
    const copies = copiesOf(request, command);
    if (copies !== 'none' && !this.#group.replication.enoughInSync) {
      answer(context, SLAVES_MISSING);
      return false;
    }
    const retry = (): void => context.retry();
    const logEnd = this.#group.logRange().end;
    context.holdResponse((code, remark, send) => {
      const confirmed = (): void => {
        if (code !== ResponseCode.SUCCESS || copies === 'none') send();
        else this.#whenCopied(context, send, copies === 'minimum');
      };
      // An entry that was appended after the request arrived, and is committed, confirms the master as a quorum does.
      if (isUnknownOutcome(remark) || this.#group.appliedEnd > logEnd) confirmed();
      else if (copies === 'all' && code === ResponseCode.SUCCESS && this.#group.replication.required) {
        this.#appendNothing(confirmed, retry);
      } else if (request.place === 'exclusive') confirmed();
      else this.#group.leadership.confirm((isMaster) => (isMaster ? confirmed() : retry()));
    });
    return true;
  }

  /**
   * A receive that returns messages has committed an entry, and one without promises nothing. So only slaves have to be waited for.
   * While they are missing nothing is handed out, because it could not be acknowledged and would use up its attempts.
   */
  #admitsReceive(context: RequestContext): boolean {
    const { replication } = this.#group;
    if (!replication.enoughInSync) {
      answer(context, SLAVES_MISSING);
      return false;
    }
    if (!replication.required) return true;
    context.holdResponse((code, _remark, send) => {
      if (code !== ResponseCode.SUCCESS) send();
      else this.#whenCopied(context, send, true);
    });
    return true;
  }

  #whenCopied(context: RequestContext, send: () => void, minimum: boolean): void {
    this.#group.replication.whenReplicated((status) => {
      if (status === 'ok') guarded(context, send);
      else answer(context, NOT_COPIED);
    }, minimum);
  }

  /** A fixed master is its own quorum. Only an entry that reaches its slaves shows that none of them was promoted. */
  #appendNothing(applied: () => void, retry: () => void): void {
    this.#group.proposer.propose({ type: 'commitOffsets', commits: [], force: false }, ({ type }) =>
      type === 'applied' ? applied() : retry(),
    );
  }
}

/**
 * The copies that a fixed master needs to report success:
 *
 * - `all`: `inSyncReplicas`.
 * - `minimum`: the same, but `minInSyncReplicas` if slaves are missing or too slow. A send then has a status of its own. Other
 *   requests have none, and clients answer an error with a second copy or stop consuming.
 * - `none`: only its own, for a change of these numbers. An operator must be able to let the master go on without its slaves.
 */
function copiesOf({ name, allCopies }: BrokerRequest, { body }: RemotingCommand): 'all' | 'minimum' | 'none' {
  if (name !== 'UPDATE_BROKER_CONFIG') return allCopies === true ? 'all' : 'minimum';
  const changes = decodeSettingChanges(body);
  return changes.has('minInSyncReplicas') || changes.has('inSyncReplicas') ? 'none' : 'minimum';
}
