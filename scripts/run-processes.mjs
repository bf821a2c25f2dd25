// Finds and signals the processes of one run. Servers leave their parent's process group, so on Linux an inherited variable marks them.
// Other Unix systems reach only the process group, and Windows only the tree of a command that still runs.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

const COMMAND_LENGTH_MAX = 200;

/** Empty if the process has ended or belongs to another user. */
function procFile(pid, name) {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

function statOf(pid) {
  // The fields after the program's name begin with the third.
  const fields = procFile(pid, 'stat').split(') ').at(-1).split(' ');
  const [state, parent, , session] = fields;
  return { pid, state, parent: Number(parent), session: Number(session), startedAt: Number(fields[19]) };
}

function findOnLinux(leader, mark) {
  const since = statOf(process.pid).startedAt;
  const younger = readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .map(statOf)
    .filter(({ state, startedAt }) => startedAt >= since && state !== 'Z');
  const isOwn = ({ pid, session }) => session === leader || procFile(pid, 'environ').includes(`${mark}=`);
  const own = new Set(younger.filter(isOwn).map(({ pid }) => pid));
  // A child may have got neither the session nor the variable.
  for (const known of own) for (const { pid, parent } of younger) if (parent === known) own.add(pid);
  return [...own].map((pid) => ({
    pid,
    command: procFile(pid, 'cmdline')
      .split('\0')
      .join(' ')
      .replaceAll('\n', ' ')
      .trim()
      .slice(0, COMMAND_LENGTH_MAX),
  }));
}

/** The `pid` and `command` of all that is left of a detached child whose environment has the variable `mark`. */
export function processesOfRun({ pid, exitCode, signalCode, spawnfile }, mark) {
  if (pid === undefined) return [];
  if (process.platform === 'linux') return findOnLinux(pid, mark);
  if (process.platform === 'win32')
    return (exitCode ?? signalCode) === null ? [{ pid, command: spawnfile }] : [];
  return sendSignal(-pid, 0) ? [{ pid: -pid, command: `the process group of ${spawnfile}` }] : [];
}

/** Returns whether the process got the signal. */
export function sendSignal(pid, signal) {
  if (process.platform === 'win32' && signal !== 0)
    return spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']).status === 0;
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
