import type { Buffer } from 'node:buffer';
import { createHash, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isToken, textOf, TOKEN_FORM } from '@ledgermq/settings';
import type { BrokerConfig } from '../../config/config.ts';
import { BrokerError } from '../../errors.ts';

/**
 * The token required for changes over the admin port. A file is read on every use, so that it can be replaced without a
 * restart.
 */
export class AdminToken {
  readonly #read: () => Promise<string | null>;

  private constructor(read: () => Promise<string | null>) {
    this.#read = read;
  }

  /** Null if none is configured. Throws CONFIG_INVALID if the file cannot be read or contains no token. */
  static async open(
    { adminToken, adminTokenFile }: Pick<BrokerConfig, 'adminToken' | 'adminTokenFile'>,
    onUnreadable: (error: unknown) => void,
  ): Promise<AdminToken | null> {
    if (adminToken !== null) return new AdminToken(() => Promise.resolve(adminToken));
    if (adminTokenFile === null) return null;
    await readToken(adminTokenFile);
    return new AdminToken(() =>
      readToken(adminTokenFile).catch((error: unknown) => {
        onUnreadable(error);
        return null;
      }),
    );
  }

  /** Compares in constant time. Also false while the file cannot be read. */
  async matches(presented: string): Promise<boolean> {
    const expected = await this.#read();
    return expected !== null && timingSafeEqual(digest(presented), digest(expected));
  }
}

async function readToken(file: string): Promise<string> {
  let text: string;
  try {
    text = textOf({ name: file, bytes: await readFile(file) }).trim();
  } catch (error) {
    throw new BrokerError('CONFIG_INVALID', `cannot read adminTokenFile "${file}"`, { cause: error });
  }
  if (isToken(text)) return text;
  throw new BrokerError('CONFIG_INVALID', `adminTokenFile "${file}" must hold ${TOKEN_FORM}`);
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
