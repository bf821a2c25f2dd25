// A lock between processes for the set-up, which runs before any library is installed.
//
// A process announces itself with a file that is named after its pid, and then reads the folder. It has the lock if it finds no other
// running process there; otherwise it withdraws and tries again. So a killed process blocks nobody, and no lock is ever taken over.
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

const RETRY_MS_MAX = 300;
const RENEWAL_MS = 2_000;
/** The pid of a killed process can be given to another program, so a file counts only while it is renewed. */
const ABANDONED_MS = 120_000;
const READ_ONLY = ['EACCES', 'EPERM', 'EROFS'];

/**
 * Resolves when this process has the lock, which it keeps until it ends. A process that may not write there gets no lock.
 *
 * @param onWait called once if another process has the lock, with its pid
 */
export async function lockUntilExit(folder, onWait) {
  const own = join(folder, String(process.pid));
  const announce = () => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(own, 'set-up');
  };
  const withdraw = () => rmSync(own, { force: true });
  for (let attempt = 1; ; attempt += 1) {
    try {
      announce();
    } catch (error) {
      if (READ_ONLY.includes(error.code)) return;
      throw error;
    }
    const [holder] = otherProcesses(folder);
    if (holder === undefined) break;
    withdraw();
    // At the first attempt, the other process may be withdrawing too.
    if (attempt === 2) onWait(holder);
    await delay(Math.random() * RETRY_MS_MAX);
  }
  setInterval(announce, RENEWAL_MS).unref();
  process.once('exit', withdraw);
}

/** Also deletes the files of processes that have ended. */
function otherProcesses(folder) {
  const others = [];
  for (const name of readdirSync(folder)) {
    const pid = Number(name);
    if (!(pid > 0) || pid === process.pid) continue;
    const file = join(folder, name);
    const renewedAt = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (!isRunning(pid)) rmSync(file, { force: true });
    else if (Date.now() - renewedAt < ABANDONED_MS) others.push(pid);
  }
  return others;
}

function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}
