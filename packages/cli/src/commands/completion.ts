import type { RootCommand } from '@bomb.sh/tab';
import { parseAddresses } from '@ledgermq/admin';
import { Administration } from '@ledgermq/client/internal';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { openCluster } from '../options/security-options.ts';

/** Names that shell completion suggests for arguments and options called `topic` and `group`. */
export interface KnownNames {
  readonly topic: readonly string[];
  readonly group: readonly string[];
}

/** Maximum time to wait for a suggestion. */
const ASK_MS_MAX = 700;
/** The characters of valid names. One that begins with a hyphen would become an option. */
const PLAIN_NAME = /^(?!-)[%|\w-]+$/;
const NONE: KnownNames = { topic: [], group: [] };

/** The names in the cluster at NAMESRV_ADDR; none if it does not respond soon. */
export async function namesInCluster(): Promise<KnownNames> {
  try {
    using cluster = openCluster(parseAddresses(process.env['NAMESRV_ADDR'] ?? '127.0.0.1:9876'));
    return await Promise.race([
      namesOf(new Administration(cluster)),
      delay(ASK_MS_MAX, NONE, { ref: false }),
    ]);
  } catch {
    return NONE;
  }
}

async function namesOf(admin: Administration): Promise<KnownNames> {
  const [topic, groups] = await Promise.all([admin.topics.names(), admin.groups.list('application')]);
  return { topic, group: [...groups.keys()] };
}

export function offerNames(completion: RootCommand, names: KnownNames): void {
  for (const command of completion.commands.values()) {
    for (const kind of ['topic', 'group'] as const) {
      const offer = (complete: (value: string, description: string) => void): void => {
        for (const name of names[kind]) if (PLAIN_NAME.test(name)) complete(name, kind);
      };
      const argument = command.arguments.get(kind);
      if (argument !== undefined) argument.handler = offer;
      const option = command.options.get(kind);
      if (option !== undefined) option.handler = offer;
    }
  }
}
