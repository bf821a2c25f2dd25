/** What a policy can grant, except `All`. */
export type NeededAction = 'Pub' | 'Sub' | 'Create' | 'Update' | 'Delete' | 'Get' | 'List';

/** One action, or several of which any is enough. */
type Actions = NeededAction | `${NeededAction}/${NeededAction}` | 'Pub/Sub/Get';

/** A permission that a request needs. */
export interface Need {
  /** One of them is enough. */
  readonly actions: readonly NeededAction[];
  /**
   * - `reader-group`: a group, unless it is `TOOLS_GROUP`, which stands for reading without one.
   * - `message`: the topic of the stored message whose log address or id is in the field.
   * - `transaction`: the topic of the half message that is open in place of the one that the field names.
   * - `reply-topic`: the cluster's topic for replies.
   */
  readonly on: 'topic' | 'group' | 'reader-group' | 'cluster' | 'message' | 'transaction' | 'reply-topic';
  /** An ext field, or members of a JSON body as `body.path`. Null if the resource is always the same. */
  readonly field: string | null;
  /**
   * What the request does if the field is missing or empty. Without this, the empty name is checked like any other.
   *
   * - `unused`: nothing that concerns such a resource.
   * - `{ topicsOf }`: it concerns all topics in which the group in that field has offsets.
   */
  readonly absent: 'unused' | { readonly topicsOf: string } | undefined;
}

/**
 * Who may send a request while access control is on:
 *
 * - `anyone`: no identity is needed.
 * - `node`: a connection that has proved the cluster secret.
 * - `super`: a Super user.
 * - `user`: any authenticated user.
 * - a list: a user who has all these permissions.
 */
export type Needs = Senders | readonly Need[];
type Senders = 'anyone' | 'node' | 'super' | 'user';

/** `Needs` as the tables of requests have them. A list cannot be empty. */
export type WrittenNeeds = Senders | readonly [WrittenNeed, ...WrittenNeed[]];
type WrittenNeed =
  | readonly [Actions, on: Unnamed]
  | readonly [Actions, on: Exclude<Need['on'], Unnamed>, field: string, absent?: Need['absent']];
type Unnamed = 'cluster' | 'reply-topic';

export function readNeeds(written: WrittenNeeds): Needs {
  if (typeof written === 'string') return written;
  return written.map(([actions, on, field = null, absent]) => {
    return { actions: actions.split('/') as NeededAction[], on, field, absent };
  });
}
