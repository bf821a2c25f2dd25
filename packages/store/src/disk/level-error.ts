import { systemErrorIn } from '@ledgermq/platform';

/**
 * Cause of a LevelDB failure:
 * - locked: another process has the database open. The files are intact.
 * - full: no space or quota left.
 * - environment: the process cannot use the files (permissions, descriptors, memory, a file system that is read-only or has
 *   no locks). The files are probably intact.
 * - damage: everything else; the files are not reliable.
 */
export interface LevelFailure {
  readonly kind: 'locked' | 'full' | 'environment' | 'damage';
  /** LevelDB's own message, which names the file. */
  readonly message: string;
}

/** Classifies an error of `level`. LevelDB provides messages instead of codes for system errors. */
export function levelError(error: unknown): LevelFailure {
  const cause = deepestCause(error);
  const message = cause instanceof Error ? cause.message : String(cause);
  const code = cause instanceof Error && 'code' in cause ? cause.code : null;
  const reason = systemErrorIn(message);
  if (reason === 'no-space') return { kind: 'full', message };
  const refusedLock = code === 'LEVEL_LOCKED' || /^IO error: (lock |LockFile )/.test(message);
  // fcntl returns EAGAIN or, on some systems, EACCES when another process holds the lock.
  if (refusedLock)
    return { kind: reason === null || reason === 'no-access' ? 'locked' : 'environment', message };
  return { kind: reason === null ? 'damage' : 'environment', message };
}

function deepestCause(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? deepestCause(error.cause) : error;
}
