import { setFlagsFromString } from 'node:v8';

/**
 * Lets every object begin in the young generation. If most objects from one line of code survive a collection, as the requests of a burst
 * do, V8 otherwise allocates that line's objects in the old generation from then on. A finished request there keeps its buffers until the next
 * full collection, and 64 MiB of buffers force one: about every second under load. A choice that was given to Node is kept.
 */
export function disablePretenuring(): void {
  if (process.execArgv.some((flag) => /^--(no.?)?allocation.site.pretenuring/.test(flag))) return;
  setFlagsFromString('--no-allocation-site-pretenuring');
}
