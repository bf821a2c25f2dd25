import { AccessError, checkSecret, checkUserName, CredentialKeys, type InitialUser } from '@ledgermq/access';
import { ACCOUNT_SETTINGS, accountIn } from '@ledgermq/settings';
import { BrokerError } from '../errors.ts';
import type { BrokerConfig } from './config.ts';

/** The contents of the files that the settings for users name. */
export interface UserFiles {
  /** Null without `credentialKeyFile`. */
  readonly keys: CredentialKeys | null;
  readonly importedUsers: readonly InitialUser[];
}

export interface UserConfig {
  /** Null if there is neither `credentialKeyFile` nor a cluster secret. */
  readonly keys: CredentialKeys | null;
  readonly initialUsers: readonly InitialUser[];
}

/** @throws BrokerError CONFIG_INVALID */
export function userConfigOf(config: BrokerConfig, files?: UserFiles): UserConfig {
  if (
    files === undefined &&
    ((config.credentialKeyFile ?? config.initAuthenticationUserFile) !== null ||
      config.migrateAuthFromV1Enabled)
  )
    throw new BrokerError(
      'CONFIG_INVALID',
      'only the broker program reads credentialKeyFile, initAuthenticationUserFile and aclFile',
    );
  return {
    keys: credentialKeysOf(config, files?.keys ?? null),
    initialUsers: [...superUsersOf(config), ...(files?.importedUsers ?? [])],
  };
}

/** @param ofFile those of `credentialKeyFile` */
export function credentialKeysOf(
  { clusterSecret }: BrokerConfig,
  ofFile: CredentialKeys | null,
): CredentialKeys | null {
  return ofFile ?? (clusterSecret === null ? null : new CredentialKeys(clusterSecret));
}

function superUsersOf(config: BrokerConfig): InitialUser[] {
  return ACCOUNT_SETTINGS.flatMap((setting) => {
    const account = accountIn(setting, config[setting] ?? '');
    if (account === null) return [];
    try {
      return { name: checkUserName(account.name), secret: checkSecret(account.secret), type: 'Super' };
    } catch (error) {
      if (error instanceof AccessError)
        throw new BrokerError('CONFIG_INVALID', `${setting}: ${error.message}`);
      throw error;
    }
  });
}
