import { spawnSync } from 'node:child_process';

/** `spawnSync` or `spawn` for npm. On Windows npm is a batch file, which only a shell runs, and Node passes arguments to a shell unquoted. */
export function runNpm(args, options, start = spawnSync) {
  if (process.platform !== 'win32') return start('npm', args, options);
  // A Windows path contains no quotes. A backslash before the closing one would escape it.
  const words = args.map((word) => `"${word.replace(/\\+$/, '$&$&')}"`);
  return start(`npm ${words.join(' ')}`, { ...options, shell: true });
}
