// wine.cjs gives this to the build scripts instead of esbuild, which does not recognise the links to the workspaces under Wine.
import { realpathSync } from 'node:fs';
import esbuild from 'esbuild';

function setup(bundler) {
  bundler.onResolve({ filter: /^@ledgermq\// }, async ({ path, kind, resolveDir, pluginData }) => {
    if (pluginData === setup) return undefined;
    const found = await bundler.resolve(path, { kind, resolveDir, pluginData: setup });
    if (found.external || found.errors.length > 0) return undefined;
    return { path: realpathSync.native(found.path), sideEffects: found.sideEffects };
  });
}

export const build = (options) =>
  esbuild.build({ ...options, plugins: [{ name: 'workspaces', setup }, ...(options.plugins ?? [])] });
