// With `NODE_OPTIONS=--require`, makes Node on Linux behave in some respects like the system that IMITATED_PLATFORM names.
//
//   both    our code sees that platform; there is no /proc, /sys, /dev/shm or /dev/full; temporary files ignore letter case
//   darwin  127.0.0.1 is the only loopback address of IPv4
//   win32   a signal kills its process, or is unknown; a file that this process has open cannot be replaced, nor its folder renamed
const { ChildProcess } = require('node:child_process');
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { Server } = require('node:net');
const { tmpdir } = require('node:os');
const { basename, dirname, join } = require('node:path');

const PLATFORM = process.env.IMITATED_PLATFORM;
const ONLY_ON_LINUX = /^\/(proc|sys|dev\/shm|dev\/full)(\/|$)/;
const WITH_PATH =
  'access exists lstat mkdir open readdir readFile readlink realpath rm stat statfs unlink writeFile';
const TEMPORARY = tmpdir();
const { existsSync, readdirSync } = fs;
const realpathSync = fs.realpathSync.native;

/** Node and the libraries must still find their native code, so they see Linux. */
function platformOfCaller() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Object.assign(Error, { prepareStackTrace: (_, calls) => calls[0]?.getFileName(), stackTraceLimit: 1 });
  const caller = {};
  Error.captureStackTrace(caller, platformOfCaller);
  const file = caller.stack ?? 'node:';
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return /^node:|\/node_modules\//.test(file) ? 'linux' : PLATFORM;
}

function inStoredCase(path) {
  if (existsSync(path)) return path;
  const folder = inStoredCase(dirname(path));
  const name = basename(path);
  try {
    return join(folder, readdirSync(folder).find((one) => one.toLowerCase() === name.toLowerCase()) ?? name);
  } catch {
    return join(folder, name);
  }
}

function imitatedPath(path) {
  if (typeof path !== 'string') return path;
  if (ONLY_ON_LINUX.test(path)) return `/nonexistent${path}`;
  return path.startsWith(TEMPORARY) ? inStoredCase(path) : path;
}

/** Replaces a method, and keeps its properties. The replacement gets the original, the arguments and the receiver. */
function wrap(owner, name, replacement) {
  if (owner[name] === undefined) return;
  owner[name] = new Proxy(owner[name], {
    apply: (original, receiver, args) => replacement(original.bind(receiver), args, receiver),
  });
}

function listenAsMacOS(listen, args, server) {
  const host = args[0]?.host ?? args[1];
  if (typeof host !== 'string' || !host.startsWith('127.') || host === '127.0.0.1') return listen(...args);
  const error = Object.assign(new Error(`listen EADDRNOTAVAIL: address not available ${host}`), {
    code: 'EADDRNOTAVAIL',
  });
  process.nextTick(() => server.emit('error', error));
  return server;
}

function signalOfWindows(signal = 'SIGTERM') {
  if (signal === 0) return 0;
  if (['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGKILL'].includes(signal)) return 'SIGKILL';
  throw new TypeError(`Unknown signal: ${signal}`);
}

function realPathOf(path) {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

function renameAsWindows(rename, [from, to]) {
  const open = readdirSync('/proc/self/fd').map((fd) => realPathOf(`/proc/self/fd/${fd}`));
  const [source, target] = [from, to].map(realPathOf);
  if (!open.some((path) => path === target || path.startsWith(`${source}/`))) return rename(from, to);
  throw Object.assign(new Error(`EPERM: operation not permitted, rename '${from}'`), { code: 'EPERM' });
}

Object.defineProperty(process, 'platform', { get: platformOfCaller });
for (const name of WITH_PATH.split(' ')) {
  const withPath = (original, [path, ...rest]) => original(imitatedPath(path), ...rest);
  wrap(fs, name, withPath);
  wrap(fs, `${name}Sync`, withPath);
  wrap(fs.promises, name, withPath);
}
if (PLATFORM === 'darwin') wrap(Server.prototype, 'listen', listenAsMacOS);
if (PLATFORM === 'win32') {
  wrap(fs, 'renameSync', renameAsWindows);
  wrap(process, 'kill', (kill, [pid, signal]) => kill(pid, signalOfWindows(signal)));
  wrap(ChildProcess.prototype, 'kill', (kill, [signal]) => kill(signalOfWindows(signal)));
}
syncBuiltinESMExports();
