import { checkUserName } from '@ledgermq/access';
import type { Administration } from '@ledgermq/client/internal';
import { shellWord } from '@ledgermq/platform';
import type { UserInfo } from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Change } from '../task/execute.ts';
import type { Task } from '../task/task.ts';
import { unmetUser } from './unmet-user.ts';

/** `overlap`: the previous secret key stays valid. `now`: no other stays valid. `finish`: ends an overlap. */
export type Rotation =
  | { readonly mode: 'overlap' | 'now'; readonly password: string }
  | { readonly mode: 'finish' };

interface UserPlan {
  readonly title: string;
  readonly done: string;
  readonly question?: string;
  /** What brokers report of the user afterwards; null if it is gone. */
  readonly expected: UserInfo | null;
  readonly run: () => Promise<void>;
}

export function addUser(admin: Administration, name: string, user: UserInfo): Change {
  return userChange(admin, 'users create', name, async () => {
    checkUserName(name);
    if ((await admin.users.find(name)) !== null)
      throw new CommandError(
        `user "${name}" exists already; \`ledgermq users rotate\` gives it a new secret key`,
      );
    return {
      title: `create the user ${name}`,
      done: `created user ${name}`,
      expected: user,
      run: () => admin.users.create(name, user),
    };
  });
}

export function updateUser(admin: Administration, name: string, changes: UserInfo): Change {
  return userChange(admin, 'users update', name, async () => {
    await admin.users.require(name);
    if (changes.userStatus === 'disable' || changes.userType === 'Normal')
      await requireAnotherSuper(admin, name);
    return {
      title: `change the user ${name}`,
      done: `changed user ${name}`,
      expected: changes,
      run: () => admin.users.update(name, changes),
    };
  });
}

export function rotateSecret(admin: Administration, name: string, rotation: Rotation): Change {
  const { users } = admin;
  return userChange(admin, 'users rotate', name, async () => {
    const { secrets = 1 } = await users.require(name);
    const title = `rotate the secret key of ${name}`;
    if (rotation.mode === 'finish') {
      const run = (): Promise<void> => users.update(name, { dropPreviousPassword: true });
      return { title, done: `only the newest secret key of ${name} is valid`, expected: { secrets: 1 }, run };
    }
    const { password } = rotation;
    const overlaps = rotation.mode === 'overlap';
    const finish = `\`ledgermq users rotate ${shellWord(name)} --finish\``;
    if (overlaps && secrets > 1)
      throw new CommandError(
        `${name} has two secret keys already; when no client uses the older one, run ${finish}`,
      );
    return {
      title,
      done: `${name} has a new secret key; ${overlaps ? `the previous one is valid until ${finish}` : 'no other is valid'}`,
      expected: { password, secrets: overlaps ? undefined : 1 },
      run: () =>
        users.update(name, { password, keepPreviousPassword: overlaps, dropPreviousPassword: !overlaps }),
    };
  });
}

export function deleteUser(admin: Administration, name: string): Change {
  return userChange(admin, 'users delete', name, async () => {
    await admin.users.require(name);
    await requireAnotherSuper(admin, name);
    return {
      title: `delete the user ${name}`,
      done: `deleted user ${name} and its policies`,
      question: `Delete user "${name}" and its policies?`,
      expected: null,
      run: () => admin.users.delete(name),
    };
  });
}

/** It takes no lock, so that a secret can be revoked whatever else runs or is down. */
function userChange(
  admin: Administration,
  task: Change['name'],
  name: string,
  planOf: () => Promise<UserPlan>,
): Change {
  async function plan(): Promise<Task> {
    const { title, done, question = null, expected, run } = await planOf();
    return {
      title,
      question,
      steps: [{ description: title, run }],
      unmet: () =>
        unmetUser(admin, { name, mayLockOut: true }, async (users) =>
          matches(await users.find(name), expected),
        ),
      result: () => ({ fields: { username: name }, sentence: done }),
    };
  }
  return { name: task, clock: admin.cluster.ports.clock, locks: [], plan };
}

function matches(user: UserInfo | null, expected: UserInfo | null): boolean {
  if (user === null || expected === null) return user === expected;
  // Only an authenticated Super user is told the password.
  const { password = expected.password, userType = 'Normal', userStatus = 'enable', secrets = 1 } = user;
  const found = { password, userType, userStatus, secrets };
  const fields = ['password', 'userType', 'userStatus', 'secrets'] as const;
  return (
    fields.every((field) => expected[field] === undefined || expected[field] === found[field]) &&
    Object.entries(expected.quota ?? {}).every(([quota, limit]) => (user.quota?.[quota] ?? 0) === limit)
  );
}

/** @throws CommandError if nobody could change users without this one. */
async function requireAnotherSuper({ users }: Administration, name: string): Promise<void> {
  const supers = (await users.list()).filter(
    (user) => user.userType === 'Super' && user.userStatus !== 'disable',
  );
  if (supers.length === 1 && supers[0]?.username === name)
    throw new CommandError(
      `${name} is the only Super user; create another with \`ledgermq users create NAME --super\``,
    );
}
