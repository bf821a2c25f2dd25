// Builds the CommonJS form of a package, for loaders whose `require` cannot load ES modules, such as Jest
// (docs/decisions/0087-two-module-forms.md). All entry points share one bundle, which contains the package's dependencies.
import { readFileSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';

export const COMMONJS_PACKAGES = ['packages/client', 'packages/testing'];
/** The main file of this package hides its `require` calls from bundlers. */
export const BUNDLED_FORMS = { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' };

const readManifest = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
const pathFrom = (folder, file) => relative(folder, file).replaceAll(sep, '/');

/**
 * Gives each module the `import.meta` that it has as an ES module of its installed package. So it finds the programs beside it, and
 * resolves names among the dependencies of its own package.
 */
function importMeta(root, source, output) {
  const locate = (file) => {
    const owner = join(root, ...relative(root, file).split(sep).slice(0, 2));
    if (owner === join(root, source)) return [pathFrom(output, file), '__filename'];
    const { name, exports } = readManifest(owner);
    return [pathFrom(dirname(join(owner, exports['.'].default)), file), `require.resolve('${name}')`];
  };
  const load = ({ path }) => {
    const code = readFileSync(path, 'utf8');
    if (path.includes(`${sep}node_modules${sep}`) || !code.includes('import.meta')) return undefined;
    const [file, base] = locate(path);
    const meta = `const importMeta = {
  get url() { return new URL('${file}', require('node:url').pathToFileURL(${base})).href; },
  resolve: (name) => require('node:url').pathToFileURL(require('node:module').createRequire(importMeta.url).resolve(name)).href,
};`;
    return { contents: `${meta}\n${code.replace(/\bimport\.meta\.(url|resolve)\b/g, 'importMeta.$1')}` };
  };
  return { name: 'import.meta', setup: (build) => build.onLoad({ filter: /\.js$/ }, load) };
}

/** The files for the folder `output`, as esbuild returns them. */
export async function buildCommonJs(root, source, output) {
  const { build } = await import('esbuild');
  const folder = join(root, source);
  const entries = Object.values(readManifest(folder).exports).map((target) => ({
    name: basename(target.require.default, '.cjs'),
    file: target.default,
  }));
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    stdin: {
      contents: entries.map(({ name, file }) => `export * as ${name} from '${file}';`).join('\n'),
      resolveDir: folder,
    },
    outfile: join(output, 'bundle.cjs'),
    bundle: true,
    alias: BUNDLED_FORMS,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    banner: { js: `'use strict';` },
    plugins: [importMeta(root, source, output)],
    legalComments: 'none',
    logLevel: 'warning',
    logOverride: { 'require-resolve-not-external': 'silent', 'empty-import-meta': 'error' },
    metafile: true,
    write: false,
  });
  const entryFiles = entries.flatMap(({ name, file }) => [
    {
      path: join(output, `${name}.cjs`),
      // Plain properties, which a test can replace with a spy.
      contents: `Object.defineProperty(exports, '__esModule', { value: true });\nObject.assign(exports, require('./bundle.cjs').${name});\n`,
    },
    {
      path: join(output, `${name}.d.cts`),
      contents: `// @ts-ignore Both forms have the same types. With "module": "node16", TypeScript objects to this import of an ES module.\nexport * from '${pathFrom(output, join(folder, file))}';\n`,
    },
  ]);
  return { outputFiles: [...outputFiles, ...entryFiles], metafile };
}
