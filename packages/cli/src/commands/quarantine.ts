import { UsageError } from '@ledgermq/admin';
import { BrokerError, quarantinedIn, type QuarantinedPiece } from '@ledgermq/broker';
import { rm, stat } from 'node:fs/promises';
import { relative } from 'node:path';
import { countOf, countText } from '@ledgermq/platform';
import { confirm } from '../screen/confirmation.ts';
import { printOutcome, printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';

export interface QuarantineOptions {
  readonly json: boolean;
  /** Deletes the pieces with this reason. */
  readonly delete?: string;
  readonly yes: boolean;
}

interface PieceRow {
  readonly file: string;
  readonly reason: string;
  readonly bytes: number;
  /** When its content was last changed, ms. */
  readonly timestamp: number;
}

const COLUMNS: readonly Column<PieceRow>[] = [
  { title: 'REASON', cell: ({ reason }) => reason },
  timeColumn('WRITTEN', ({ timestamp }) => timestamp),
  { title: 'BYTES', cell: ({ bytes }) => countText(bytes), right: true },
  { title: 'FILE', cell: ({ file }) => file, long: true },
];

/** `ledgermq store quarantine`: lists what the replicas in a directory have quarantined, or deletes some of it. */
export async function showQuarantine(directory: string, options: QuarantineOptions): Promise<void> {
  const pieces = await quarantinedIn(directory).catch((error: unknown) => {
    throw error instanceof BrokerError && error.code === 'NO_REPLICA' ? new UsageError(error.message) : error;
  });
  if (options.delete !== undefined) {
    await deletePieces(pieces, options.delete, options);
    return;
  }
  const rows = await Promise.all(pieces.map((piece) => rowOf(directory, piece)));
  await printResults(rows, { columns: COLUMNS, json: options.json, none: 'nothing is in quarantine' });
}

async function deletePieces(
  pieces: readonly QuarantinedPiece[],
  reason: string,
  { yes, json }: QuarantineOptions,
): Promise<void> {
  const chosen = pieces.filter((piece) => piece.reason === reason);
  if (chosen.length === 0) {
    const reasons = [...new Set(pieces.map((piece) => piece.reason))].sort().join(', ');
    throw new UsageError(`nothing is in quarantine as "${reason}"; there is: ${reasons || 'nothing'}`);
  }
  const bytes = chosen.reduce((sum, piece) => sum + piece.bytes, 0);
  const what = `${countOf(chosen.length, 'file')} with ${countText(bytes)} bytes`;
  await confirm(`Delete ${what} for good? No other copy of this data may exist.`, yes);
  for (const { path } of chosen) await rm(path, { recursive: true, force: true });
  printOutcome({ json }, { reason, files: chosen.length, bytes }, `deleted ${what}`);
}

async function rowOf(directory: string, { path, reason, bytes }: QuarantinedPiece): Promise<PieceRow> {
  const { mtimeMs } = await stat(path);
  return { file: relative(directory, path), reason, bytes, timestamp: Math.round(mtimeMs) };
}
