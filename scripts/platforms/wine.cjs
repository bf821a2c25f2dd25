// With `NODE_OPTIONS=--require`, makes up for what Wine 8 lacks and Windows has.
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const { registerHooks } = require('node:module');
const { dirname, resolve } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { pathToFileURL } = require('node:url');

// Wine rejects this option of sockets.
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0;

// Wine has no junctions, with which npm links the workspaces. It can start a program of Linux, but not wait for it.
const onLinux = (path) => path.slice('Z:'.length).replaceAll('\\', '/');
fs.promises.symlink = async (target, path) => {
  const args = ['-s', onLinux(resolve(dirname(path), target)), onLinux(path)];
  spawnSync('ln.exe', args, { stdio: 'ignore', detached: true });
  while (!fs.existsSync(path)) await delay(10);
};

// Each question about a file takes milliseconds, and tests load thousands of modules. So ours are found without asking.
process.setSourceMapsEnabled(false);
const isCompiled = (url = '') => /\/dist\/.*\.js$/.test(url) && !url.includes('/node_modules/');
const packages = new Map();

/** A link looks like a folder, so Node would load the modules of a workspace twice, under both paths. */
function behindLink(found) {
  if (!/\/node_modules\/@?ledgermq\//.test(found.url)) return found;
  return { ...found, url: pathToFileURL(fs.realpathSync.native(new URL(found.url))).href };
}

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL, conditions } = context;
    if (specifier === 'esbuild' && /\/scripts\/\w+\.mjs$/.test(parentURL))
      return next('./platforms/wine-esbuild.mjs', context);
    if (!isCompiled(parentURL) || ![...conditions].includes('import'))
      return behindLink(next(specifier, context));
    if (specifier.startsWith('.')) return { url: new URL(specifier, parentURL).href, shortCircuit: true };
    const key = `${parentURL.split('/dist/')[0]} ${specifier}`;
    if (!packages.has(key)) packages.set(key, behindLink(next(specifier, context)));
    return { ...packages.get(key), shortCircuit: true };
  },
});
