import process from 'node:process';
import { printable, SystemClock } from '@ledgermq/platform';
import { TlsFiles } from './tls-files.ts';

/**
 * The certificates that the options of a command name. They are renewed like those of a server for as long as the command runs, with
 * notices on standard error. Throws if they cannot be used.
 */
export function watchedCertificates(setting: string, names: Parameters<typeof TlsFiles.named>[1]): TlsFiles {
  const logger = { info: notice, warn: notice };
  const files = TlsFiles.named(setting, names, { clock: new SystemClock(), logger });
  files.watch();
  return files;
}

function notice(event: string, fields: object = {}): void {
  const details = Object.entries(fields).flatMap(([name, value]) =>
    value === null ? [] : `${name}: ${String(value)}`,
  );
  process.stderr.write(`${printable(`${event} (${details.join(', ')})`)}\n`);
}
