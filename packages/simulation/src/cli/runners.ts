import type { Masters } from '../mutants/mutant.ts';

const MODULES: Readonly<Record<Masters, string>> = {
  elected: '../run/run-seed.js',
  fixed: '../run/fixed-master-run.js',
  recovered: '../run/recovery-run.js',
  any: '../run/feature-run.js',
  secured: '../run/secured-run.js',
  leases: '../run/lease-run.js',
};

/** The module with `runSeed` for runs of this kind. */
export function runnerOf(masters: Masters): URL {
  return new URL(MODULES[masters], import.meta.url);
}
