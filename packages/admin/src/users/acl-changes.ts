import {
  actionNames,
  createUser,
  decide,
  entriesFromAcl,
  entryText,
  userFromInfo,
  type Decision,
  type PolicyEntry,
  type User,
} from '@ledgermq/access';
import type { Administration } from '@ledgermq/client/internal';
import { shellWord } from '@ledgermq/platform';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import { asParts } from '../task/parts.ts';
import type { Step, Task } from '../task/task.ts';
import { unmetUser } from './unmet-user.ts';

export interface AclTask extends Task {
  /** The changed entries as they will be. One without actions is removed. */
  readonly entries: readonly PolicyEntry[];
}

/** A user has one entry per resource, which RocketMQ's requests replace. Here a grant ends an earlier one only with `replace`. */
export function grantEntries(
  admin: Administration,
  name: string,
  entries: readonly PolicyEntry[],
  replace: boolean,
): Change<AclTask> {
  async function plan(): Promise<AclTask> {
    const user = await userWithPolicies(admin, name);
    const merged = entries.map((entry): PolicyEntry => {
      const known = user.policies.find((one) => isSameEntry(one, entry));
      if (known === undefined || replace) return entry;
      if (
        known.decision === entry.decision &&
        known.sourceIps.toSorted().join() === entry.sourceIps.toSorted().join()
      )
        return { ...entry, actions: known.actions | entry.actions };
      throw new CommandError(
        `${name} has "${entryText(known)}", and only one entry per resource; --replace replaces it`,
      );
    });
    const warnings = user.type === 'Super' ? [`${name} is a Super user, so no entry limits it`] : [];
    return { ...storing(admin, name, merged), warnings };
  }
  return {
    name: entries[0]?.decision === 'Deny' ? 'acl deny' : 'acl grant',
    clock: admin.cluster.ports.clock,
    locks: [],
    plan,
  };
}

export function revokeEntries(
  admin: Administration,
  name: string,
  wanted: readonly PolicyEntry[],
): Change<AclTask> {
  async function plan(): Promise<AclTask> {
    const user = await userWithPolicies(admin, name);
    const rests = wanted.flatMap((entry) => {
      const known = user.policies.filter(
        (one) =>
          one.resource === entry.resource &&
          one.decision === entry.decision &&
          (one.actions & entry.actions) !== 0,
      );
      if (known.length > 0) return known.map((one) => ({ ...one, actions: one.actions & ~entry.actions }));
      throw new CommandError(
        `${name} has no entry "${entryText(entry)}"; \`ledgermq acl list ${shellWord(name)}\` shows its entries`,
      );
    });
    const policies = user.policies
      .map((entry) => rests.find((rest) => isSameEntry(rest, entry)) ?? entry)
      .filter(({ actions }) => actions !== 0);
    return {
      ...storing(admin, name, rests),
      warnings: otherGrants(createUser({ ...user, policies }), wanted),
    };
  }
  return { name: 'acl revoke', clock: admin.cluster.ports.clock, locks: [], plan };
}

export function revokeAll(admin: Administration, name: string): Change {
  async function plan(): Promise<Task> {
    const { userType } = await admin.users.require(name);
    const title = `remove all policy entries of ${name}`;
    return {
      title,
      warnings: userType === 'Super' ? [`${name} is a Super user, and may still do everything`] : [],
      steps: [{ description: title, run: () => admin.users.removeEntries(name, null) }],
      unmet: () => unmetPolicies(admin, name, (policies) => policies.length === 0),
      result: () => ({ fields: { username: name }, sentence: `${name} has no policy entries now` }),
    };
  }
  return { name: 'acl revoke', clock: admin.cluster.ports.clock, locks: [], plan };
}

export async function userWithPolicies({ users }: Administration, name: string): Promise<User> {
  return userFromInfo(await users.require(name), await users.aclOf(name));
}

export function decisionText({ reason, entry }: Decision): string {
  if (entry !== null) return `the entry "${entryText(entry)}" decides`;
  return { super: 'it is a Super user', disabled: 'it is disabled', 'no-entry': 'no entry matches' }[reason];
}

function storing(admin: Administration, name: string, entries: readonly PolicyEntry[]): AclTask {
  const { users } = admin;
  const steps = entries.map((entry): Step => {
    const { policyType, decision, resource, sourceIps } = entry;
    if (entry.actions === 0)
      return { description: `remove the entry for ${resource}`, run: () => users.removeEntries(name, entry) };
    const policy = {
      policyType,
      entries: [{ resource, actions: actionNames(entry.actions), sourceIps, decision }],
    };
    return { description: `store "${entryText(entry)}"`, run: () => users.putEntries(name, policy) };
  });
  const areStored = (policies: readonly PolicyEntry[]): boolean =>
    entries.every((entry) => {
      const found = policies.find((one) => isSameEntry(one, entry));
      return found === undefined ? entry.actions === 0 : entryText(found) === entryText(entry);
    });
  return {
    title: `change the policies of ${name}`,
    entries,
    steps: asParts(steps),
    unmet: () => unmetPolicies(admin, name, areStored),
    result: () => ({ fields: { username: name }, sentence: `changed the policies of ${name}` }),
  };
}

function unmetPolicies(
  admin: Administration,
  name: string,
  areChanged: (policies: readonly PolicyEntry[]) => boolean,
): Promise<string[]> {
  return unmetUser(admin, { name, mayLockOut: false }, async (users) => {
    const acl = await users.aclOf(name);
    return areChanged(acl === null ? [] : entriesFromAcl(acl));
  });
}

function isSameEntry(one: PolicyEntry, other: PolicyEntry): boolean {
  return one.policyType === other.policyType && one.resource === other.resource;
}

/** Describes what the user can still do of that which is revoked. */
function otherGrants(user: User, revoked: readonly PolicyEntry[]): string[] {
  return revoked.flatMap(({ pattern, actions, resource, decision }) => {
    if (pattern.type === null || decision !== 'Allow') return [];
    const left = decide(user, actions, { type: pattern.type, name: pattern.name }, '');
    return left.allowed ? `${user.name} still has access to ${resource}: ${decisionText(left)}` : [];
  });
}
