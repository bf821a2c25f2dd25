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

// Such a link looks like a folder, so Node would load the modules of a workspace twice, under both paths.
registerHooks({
  resolve(specifier, context, next) {
    if (specifier === 'esbuild' && /\/scripts\/\w+\.mjs$/.test(context.parentURL))
      return next('./platforms/wine-esbuild.mjs', context);
    const found = next(specifier, context);
    if (!/\/node_modules\/@?ledgermq\//.test(found.url)) return found;
    return { ...found, url: pathToFileURL(fs.realpathSync.native(new URL(found.url))).href };
  },
});
