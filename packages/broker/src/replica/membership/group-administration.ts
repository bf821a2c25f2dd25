import type { GroupMode } from '@ledgermq/protocol';

/** The requested members of a group: voters, and learners that only receive the log. */
export interface MembershipWish {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/**
 * Response to a request of an operator. `accepted` means that the operation was started. Its result is shown in the
 * group's status: a transfer may time out, and a membership change completes when a majority of both sets has stored
 * it.
 */
export type AdministrationAnswer =
  | { readonly type: 'accepted' }
  | { readonly type: 'unknown-group' }
  | { readonly type: 'refused'; readonly reason: string; readonly leader: string | null };

/** Operations that an operator can request for the groups of a node. */
export interface GroupAdministration {
  /** Transfers the master role of a group to another member. */
  transferLeadership(brokerName: string, to: string): AdministrationAnswer;
  /** Makes the replica on this node the master of a group whose fixed master is lost. */
  promote(brokerName: string): AdministrationAnswer;
  /** Makes the replica on this node the only member of a group whose majority is lost. */
  recover(brokerName: string): AdministrationAnswer;
  /** Switches a group to an elected master, or makes the current master a fixed master. */
  changeMode(brokerName: string, mode: GroupMode): AdministrationAnswer;
  /** Changes the members of a group, by joint consensus if more than one voter changes. */
  changeMembers(brokerName: string, wish: MembershipWish): AdministrationAnswer;
  /** Raises the cluster version of a group whose members all support a later one. */
  finalizeUpgrade(brokerName: string): AdministrationAnswer;
}

/** A call of `GroupAdministration` as data: the name of the method, and its arguments. */
export type GroupOrder = {
  [Name in keyof GroupAdministration]: readonly [Name, ...Parameters<GroupAdministration[Name]>];
}[keyof GroupAdministration];

export function giveOrder(
  administration: GroupAdministration,
  [name, ...rest]: GroupOrder,
): AdministrationAnswer {
  return (administration[name] as (...all: typeof rest) => AdministrationAnswer)(...rest);
}
