// Libraries load this module, so it uses the global `process`. Importing `node:process` makes the standard streams non-blocking.
import { shellWord } from '../text/printable.ts';

/** How operating systems differ, as far as LedgerMQ depends on it. */
export interface System {
  /** Whether a process can be paused, and asked to stop, by a signal. On Windows, sending one kills the process or throws. */
  readonly hasSignals: boolean;
  /** Whether a server can listen on every address of 127.0.0.0/8. macOS has only 127.0.0.1. */
  readonly hasLoopbackRange: boolean;
  /** Whether a folder can be renamed while a file in it is open. */
  readonly renamesOpenFolders: boolean;
  /** The same path with `/` between its parts, for code that compares or splits paths. */
  withSlashes(path: string): string;
  /** Why a folder cannot have this name beside those of `siblings` on the system's usual disks; null if it can. */
  folderNameFault(name: string, siblings: readonly string[]): string | null;
  /** The command that sets an environment variable in the system's usual shell. */
  variableCommand(name: string, value: string): string;
}

const NOT_ON_WINDOWS = /[<>:"|?*\\]|[. ]$|^(con|prn|aux|nul|com[1-9]|lpt[1-9])(\.|$)/i;

const LINUX: System = {
  hasSignals: true,
  hasLoopbackRange: true,
  renamesOpenFolders: true,
  withSlashes: (path) => path,
  folderNameFault: () => null,
  variableCommand: (name, value) => `export ${name}=${shellWord(value)}`,
};

const MACOS: System = { ...LINUX, hasLoopbackRange: false, folderNameFault: letterCaseFault };

const WINDOWS: System = {
  hasSignals: false,
  hasLoopbackRange: true,
  renamesOpenFolders: false,
  withSlashes: (path) => path.replaceAll('\\', '/'),
  folderNameFault: (name, siblings) =>
    NOT_ON_WINDOWS.test(name) ? `Windows allows no folder named "${name}"` : letterCaseFault(name, siblings),
  variableCommand: (name, value) => `$env:${name} = '${value.replaceAll("'", "''")}'`,
};

/** As `System.folderNameFault`, for a disk that ignores letter case. */
export function letterCaseFault(name: string, siblings: readonly string[]): string | null {
  const twin = siblings.find((other) => other !== name && other.toLowerCase() === name.toLowerCase());
  return twin === undefined
    ? null
    : `"${name}" and "${twin}" differ only in letter case, and would share a folder on this machine`;
}

/** @param platform as `process.platform` */
export function systemOf(platform: string): System {
  if (platform === 'win32') return WINDOWS;
  return platform === 'darwin' ? MACOS : LINUX;
}

/** The system on which this process runs. */
export const system: System = systemOf(process.platform);

/** For users of a system without signals. */
export const CANNOT_PAUSE = 'Windows cannot pause a process';
