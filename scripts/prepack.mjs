// Runs in the folder of a package before `npm pack` and `npm publish`: each package contains the licence and its build, with current bundles.
import { copyFileSync, existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
if (!existsSync(join('dist', 'src'))) {
  console.error('Run npm run build first.');
  process.exit(1);
}
copyFileSync(join(root, 'LICENSE'), 'LICENSE');
await import('./build-console.mjs');
await import('./bundle.mjs');
