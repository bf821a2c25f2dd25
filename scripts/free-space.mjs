// Tells whoever runs the tests that the disk of their temporary directories is too full for the nodes that they start.
import { tmpdir } from 'node:os';
import { bytesText } from '@ledgermq/platform';
import { diskSpaceAt } from '@ledgermq/store';

/** Nodes delete messages below 1 GiB, and the tests that run at a time store less than that. */
const FREE_BYTES_MIN = 2 * 1024 ** 3;

/** The cause and the remedy; null if there is enough space. */
export function freeSpaceWarning() {
  const { freeBytes } = diskSpaceAt(tmpdir());
  if (freeBytes >= FREE_BYTES_MIN) return null;
  return (
    `warning: the disk of ${tmpdir()} has only ${bytesText(freeBytes)} free, so tests that start nodes can fail. ` +
    'Make room until 3 GiB are free, or set TMPDIR (on Windows, TEMP) to a directory on another disk.'
  );
}
