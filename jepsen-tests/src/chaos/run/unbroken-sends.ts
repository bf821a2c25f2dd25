import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FaultName } from '../faults/fault-kinds.ts';
import type { ChaosOptions } from './run-options.ts';

/** What an operator does on purpose. The gateway must hide it from clients. */
const PLANNED: ReadonlySet<FaultName> = new Set([
  'rolling-upgrade',
  'rolling-restart',
  'leadership-transfer',
]);

const SENDS: ReadonlySet<string> = new Set(['send', 'send-delayed', 'send-job', 'transaction']);

interface Case {
  readonly name: string;
  readonly passed: boolean;
  readonly detail: string;
}

/** In a run through the gateway with elected masters and only planned faults, every send must be acknowledged. */
export function unbrokenSends({ gateway, mode, faults }: ChaosOptions, directory: string): Case[] {
  if (!gateway || mode !== 'raft' || !faults.every((fault) => PLANNED.has(fault))) return [];
  const outcomes = readFileSync(join(directory, 'history.ndjson'), 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as { readonly type: string; readonly f: string })
    .filter(({ type, f }) => SENDS.has(f) && type !== 'invoke');
  const failed = outcomes.filter(({ type }) => type !== 'ok').length;
  const detail = `${failed} of ${outcomes.length} sends failed or have an unknown outcome`;
  return [{ name: 'no failed send', passed: failed === 0 && outcomes.length > 0, detail }];
}
