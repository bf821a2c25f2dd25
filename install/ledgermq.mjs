#!/usr/bin/env node
// The command of the repository's own package. It runs the workspace in a clone, and the copy beside this file after an installation
// from git (scripts/prepare.mjs).
import { existsSync } from 'node:fs';

const folder = ['./node_modules/ledgermq/', '../packages/cli/']
  .map((path) => new URL(path, import.meta.url))
  .find((url) => existsSync(url));
if (folder !== undefined) await import(new URL('bin/check-node.mjs', folder).href);
const program = folder && new URL('dist/program/main.js', folder);
if (program === undefined || !existsSync(program)) {
  console.error(
    'LedgerMQ is not built. In a clone, run `npm run setup`; elsewhere, install it with npm and without --ignore-scripts.',
  );
  process.exit(1);
}
await import(program.href);
