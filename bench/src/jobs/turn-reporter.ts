/**
 * Loaded into a node with `--import`. Appends a line to the file that the URL of this module names whenever the event loop of the main
 * thread was held up: when that ended, ms since 1970, and how long it took, ms.
 */
import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const file = new URL(import.meta.url).searchParams.get('file') ?? '';
const REPORTED_MS_MIN = 5;

if (isMainThread) {
  let last = performance.now();
  setInterval(() => {
    const ms = performance.now() - last;
    if (ms >= REPORTED_MS_MIN) appendFileSync(file, `${Date.now()} ${ms}\n`);
    last = performance.now();
  }, 1).unref();
}
