import { checkSecret, QUOTA_NAMES, type Quota } from '@ledgermq/access';
import {
  addUser,
  CommandError,
  deleteUser,
  execute,
  IncompleteError,
  rotateSecret,
  updateUser,
  UsageError,
  type Change,
} from '@ledgermq/admin';
import { MQError, type Administration } from '@ledgermq/client/internal';
import type { UserInfo } from '@ledgermq/protocol';
import {
  credentialsText,
  newSecretKey,
  readCredentialsFile,
  readTextFile,
  type Keys,
} from '@ledgermq/settings';
import { Option } from 'commander';
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { withoutLineEnd } from '../options/security-options.ts';
import { wholeNumber } from '../options/values.ts';
import { print, warn } from '../screen/output.ts';
import { printFields, printJson, printOutcome, printResults } from '../screen/results.ts';
import type { Column } from '../screen/table.ts';
import { runQuietly } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';

interface SecretOptions extends ClusterOptions {
  readonly secretFile?: string;
  readonly output?: string;
}

interface ChangeOptions extends ClusterOptions, Quota {
  readonly super?: boolean;
  readonly enable?: boolean;
  readonly disable?: boolean;
}

interface RotateOptions extends SecretOptions {
  readonly finish?: boolean;
  readonly now?: boolean;
}

const COLUMNS: readonly Column<UserInfo>[] = [
  { title: 'USER', cell: ({ username = '' }) => username, long: true },
  { title: 'TYPE', cell: ({ userType = 'Normal' }) => userType },
  { title: 'STATUS', cell: ({ userStatus }) => (userStatus === 'disable' ? 'disabled' : 'enabled') },
  { title: 'SECRETS', cell: ({ secrets = 1 }) => String(secrets), right: true },
  { title: 'QUOTA', cell: ({ quota = {} }) => quotaText(quota), long: true },
];

const QUOTAS: Readonly<Record<keyof Quota, string>> = {
  messagesInPerSecond: 'messages that it may send per second',
  bytesInPerSecond: 'bytes that it may send per second',
  messagesOutPerSecond: 'messages that it may receive per second',
  bytesOutPerSecond: 'bytes that it may receive per second',
  connections: 'connections that it may have',
};

export function addUsers(program: ClusterCommand): void {
  const users = program
    .command('users')
    .description('list, create, change and delete users, and rotate their secrets');
  users
    .command('list')
    .description('list the users; `ledgermq acl list` shows what they may do')
    .examples('ledgermq users list')
    .administer(list);
  const creating = users
    .command('create')
    .description('create a user and print its secret key; it may do nothing until `ledgermq acl grant`')
    .argument('<user>', 'its name, which is its access key')
    .option('--super', 'it may do everything, including changes of users');
  withQuotas(withSecret(creating))
    .examples('ledgermq users create shop --output shop.json')
    .administer(create);
  const updating = users
    .command('update')
    .description('disable or enable a user, or change its type or quotas')
    .argument('<user>')
    .addOption(new Option('--disable', 'refuse all its requests').conflicts('enable'))
    .option('--enable', 'accept its requests again')
    .option('--super', 'it may do everything')
    .option('--no-super', 'it may do only what its policies allow');
  withQuotas(updating)
    .examples('ledgermq users update shop --messages-in-per-second 5000')
    .administer(update);
  const rotating = users
    .command('rotate')
    .description('give a user a new secret key; the previous one stays valid until --finish')
    .argument('<user>')
    .addOption(
      new Option('--finish', 'revoke the previous secret key').conflicts(['now', 'secretFile', 'output']),
    )
    .option('--now', 'revoke all earlier secret keys at once, for example after a leak');
  withSecret(rotating)
    .examples('ledgermq users rotate shop --output shop.json', 'ledgermq users rotate shop --finish')
    .administer(rotate);
  users
    .command('delete')
    .description('delete a user and its policies')
    .argument('<user>')
    .confirms()
    .examples('ledgermq users delete shop')
    .administer(remove);
}

function withSecret(command: ClusterCommand): ClusterCommand {
  return command
    .option('--secret-file <file>', 'take the secret key from this file; default: a random one')
    .option('-o, --output <file>', 'write the keys to this file, for its owner only, and do not print them');
}

function withQuotas(command: ClusterCommand): ClusterCommand {
  for (const name of QUOTA_NAMES) {
    const option = new Option(`${flagOf(name)} <n>`, QUOTAS[name]).argParser(wholeNumber);
    command.addOption(option.helpGroup('Quotas (0 removes one):'));
  }
  return command;
}

function flagOf(name: string): string {
  return `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function quotaText(quota: Readonly<Record<string, number>>): string {
  const limits = Object.entries(quota).map(([name, limit]) => `${flagOf(name).slice(2)}=${limit}`);
  return limits.join(' ') || '-';
}

async function list({ users }: Administration, { json }: ClusterOptions): Promise<void> {
  // A Super user gets the passwords, for the tools of RocketMQ that need them.
  const rows = (await users.list()).map((user) => ({ ...user, password: undefined }));
  const none = 'there are no users; `ledgermq users create` creates one';
  await printResults(rows, { columns: COLUMNS, json, none });
}

function create(admin: Administration, name: string, options: ChangeOptions & SecretOptions): Promise<void> {
  return issueSecret(name, options, (password) => addUser(admin, name, { ...changesOf(options), password }));
}

async function update(admin: Administration, name: string, options: ChangeOptions): Promise<void> {
  const changes = changesOf(options);
  if (Object.values(changes).every((value) => value === undefined))
    throw new UsageError('what should change? --help shows the options');
  await runQuietly(updateUser(admin, name, changes), options);
}

function rotate(admin: Administration, name: string, options: RotateOptions): Promise<void> {
  if (options.finish === true) return runQuietly(rotateSecret(admin, name, { mode: 'finish' }), options);
  const mode = options.now === true ? 'now' : 'overlap';
  return issueSecret(name, options, (password) => rotateSecret(admin, name, { mode, password }));
}

function remove(admin: Administration, name: string, options: ConfirmOptions): Promise<void> {
  return runQuietly(deleteUser(admin, name), options);
}

function changesOf(options: ChangeOptions): UserInfo {
  const limits = QUOTA_NAMES.flatMap((name) =>
    options[name] === undefined ? [] : [[name, options[name]] as const],
  );
  return {
    userType: options.super === undefined ? undefined : options.super ? 'Super' : 'Normal',
    userStatus: options.disable === true ? 'disable' : options.enable === true ? 'enable' : undefined,
    quota: limits.length === 0 ? undefined : Object.fromEntries(limits),
  };
}

/** The file is written before the change, so that a secret key that has taken effect is never lost. */
async function issueSecret(
  accessKey: string,
  { secretFile, output, json }: SecretOptions,
  changeOf: (secretKey: string) => Change,
): Promise<void> {
  const keys = {
    accessKey,
    secretKey: secretFile === undefined ? newSecretKey() : readSecretKey(secretFile),
  };
  const draft = output === undefined ? null : writeDraft(output, keys);
  let done: string;
  try {
    done = (await (await execute(changeOf(keys.secretKey))).result()).sentence;
  } catch (error) {
    const mayBeValid =
      error instanceof IncompleteError || (error instanceof MQError && error.outcome === 'unknown');
    if (!mayBeValid) {
      if (draft !== null) rmSync(draft);
    } else if (secretFile === undefined) {
      warn(
        `if the change has taken effect, the secret key is ${draft === null ? keys.secretKey : `in ${draft}`}`,
      );
    }
    throw error;
  }
  if (draft !== null && output !== undefined) {
    renameSync(draft, output);
    printOutcome({ json }, { accessKey, file: output }, `${done} (keys in ${output})`);
  } else if (secretFile !== undefined) {
    printOutcome({ json }, { accessKey }, done);
  } else if (json) {
    printJson(keys);
  } else {
    print(done);
    printFields([
      ['access key', accessKey],
      ['secret key', keys.secretKey],
    ]);
  }
}

function readSecretKey(file: string): string {
  try {
    return checkSecret(withoutLineEnd(readTextFile(file)));
  } catch (error) {
    throw new UsageError(`--secret-file: ${(error as Error).message}`, { cause: error });
  }
}

/** Returns the name of a new file beside `output`. Only the same user's keys may be replaced. */
function writeDraft(output: string, keys: Keys): string {
  if (existsSync(output) && accessKeyIn(output) !== keys.accessKey)
    throw new CommandError(
      `${output} exists and does not hold the keys of ${keys.accessKey}; name another file`,
    );
  const draft = `${output}.new`;
  try {
    writeFileSync(draft, credentialsText(keys), { flag: 'wx', mode: 0o600, flush: true });
    return draft;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new CommandError(
        `${draft} is left from an interrupted change and may hold valid keys; move or delete it`,
      );
    rmSync(draft, { force: true });
    throw new CommandError(`cannot write ${output}: ${message}`, { cause: error });
  }
}

function accessKeyIn(file: string): string | null {
  try {
    return readCredentialsFile(file).accessKey;
  } catch {
    return null;
  }
}
