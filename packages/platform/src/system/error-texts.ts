// Native libraries report system errors as text. Each list has glibc's texts, and then those that differ on musl, macOS and an English Windows.
const NO_SPACE = [
  /No space left on device|Disk quota exceeded/,
  /Quota exceeded/,
  /Disc quota exceeded/,
  /not enough space on the disk|The disk is full|storage quota was exceeded/,
];
const NO_ACCESS = [
  /Permission denied|Operation not permitted|Read-only file system/,
  /Access is denied|write protected|being used by another process/,
];
const NO_RESOURCES = [
  /Too many open files|Cannot allocate memory/,
  /No file descriptors available|Out of memory/,
  /The system cannot open the file|Insufficient system resources|Not enough (memory|storage|quota)/,
];
const UNSUPPORTED = [
  /No locks available|Function not implemented|Operation not supported/,
  /: Not supported/,
  /The request is not supported/,
];

export type SystemErrorKind = 'no-space' | 'no-access' | 'no-resources' | 'unsupported';

/** Null if the message names none of these causes. */
export function systemErrorIn(message: string): SystemErrorKind | null {
  const names = (texts: readonly RegExp[]): boolean => texts.some((text) => text.test(message));
  if (names(NO_SPACE)) return 'no-space';
  if (names(UNSUPPORTED)) return 'unsupported';
  if (names(NO_ACCESS)) return 'no-access';
  return names(NO_RESOURCES) ? 'no-resources' : null;
}
