import { parseArgs } from 'node:util';
import { CANNOT_PAUSE, system } from '@ledgermq/platform';
import { LEDGERMQ } from '../clients/ledgermq-library.ts';
import { OFFICIAL_CLIENTS } from '../clients/official-clients.ts';
import { LOSSES, type Loss } from './failover-run.ts';

/** Election timeouts, in ticks of 50 ms (`raft.electionTimeoutTicks`); null: the default. */
export const PROFILES = { default: null, fast: 6 } as const;
export type Profile = keyof typeof PROFILES;

export interface FailoverOptions {
  /** The command that repeats the run. */
  readonly command: string;
  readonly kills: number;
  readonly losses: readonly Loss[];
  readonly nodes: number;
  readonly groups: number;
  readonly flushDiskType: 'SYNC_FLUSH' | 'ASYNC_FLUSH';
  readonly profile: Profile;
  readonly gateway: boolean;
  /** Null: our own client. */
  readonly officialClient: string | null;
  readonly out: string | null;
}

const DEFAULT_LOSSES = system.hasSignals ? 'kill,pause,isolate' : 'kill,isolate';

export const USAGE: string = `npm run chaos:failover -- [--kills 30] [--by ${DEFAULT_LOSSES}] [--nodes 3] [--groups 1]
  [--flush SYNC_FLUSH] [--profile ${Object.keys(PROFILES).join('|')}] [--gateway] [--client ${LEDGERMQ}] [--out DIRECTORY]
--by: ${LOSSES.join(' ')}
--client: ${LEDGERMQ} ${OFFICIAL_CLIENTS.join(' ')}`;

/** @throws Error for unknown or invalid options. */
export function parseFailoverOptions(args: readonly string[]): FailoverOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      kills: { type: 'string', default: '30' },
      by: { type: 'string', default: DEFAULT_LOSSES },
      nodes: { type: 'string', default: '3' },
      groups: { type: 'string', default: '1' },
      flush: { type: 'string', default: 'SYNC_FLUSH' },
      profile: { type: 'string', default: 'default' },
      gateway: { type: 'boolean', default: false },
      client: { type: 'string', default: LEDGERMQ },
      out: { type: 'string' },
    },
  });
  const { kills, nodes, groups, by, flush, profile, gateway, client, out = null } = values;
  if (flush !== 'SYNC_FLUSH' && flush !== 'ASYNC_FLUSH')
    throw new Error(`--flush must be SYNC_FLUSH or ASYNC_FLUSH, not ${flush}`);
  if (profile !== 'default' && profile !== 'fast') throw new Error(`there is no profile ${profile}`);
  const officialClient = client === LEDGERMQ ? null : client;
  if (officialClient !== null && !OFFICIAL_CLIENTS.includes(client))
    throw new Error(`--client must be one of ${LEDGERMQ} ${OFFICIAL_CLIENTS.join(' ')}, not ${client}`);
  const clientFlags = `${gateway ? ' --gateway' : ''}${officialClient === null ? '' : ` --client ${client}`}`;
  return {
    command: `npm run chaos:failover -- --kills ${kills} --by ${by} --nodes ${nodes} --groups ${groups} --flush ${flush} --profile ${profile}${clientFlags}`,
    kills: countOf('kills', kills),
    losses: by.split(',').map((name) => {
      const loss = LOSSES.find((known) => known === name);
      if (loss === undefined) throw new Error(`--by must be some of ${LOSSES.join(',')}, not ${name}`);
      if (loss === 'pause' && !system.hasSignals) throw new Error(`${CANNOT_PAUSE}; choose others with --by`);
      return loss;
    }),
    nodes: countOf('nodes', nodes),
    groups: countOf('groups', groups),
    flushDiskType: flush,
    profile,
    gateway,
    officialClient,
    out,
  };
}

function countOf(name: string, text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text)) throw new Error(`--${name} must be a number from 1, not ${text}`);
  return Number(text);
}
