// Runs a command with a deadline and a process group of its own. Whatever it has started ends with it, also after Ctrl-C.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { processesOfRun, sendSignal } from './run-processes.mjs';

/** The time in which a process may end by itself, and then the time after each signal. */
const GRACE_MS = 5_000;
/** A process that keeps the output open fails the run, so it gets more time. */
const OUTPUT_GRACE_MS = 60_000;
const LOOK_MS = 100;

const active = new Set();
let interruption = null;

/** Stops all runs, and then ends this process. */
export function interrupt(signal) {
  interruption ??= Promise.all([...active].map((run) => run.stop())).then(() =>
    process.exit(128 + constants.signals[signal]),
  );
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupt);
// After an uncaught exception, nothing can be awaited.
process.on('exit', () => active.forEach((run) => run.signal('SIGKILL')));

export class SupervisedRun {
  child;
  /** Resolves to the exit `code` and a `problem` or null, when no process is left. After an interruption it never resolves. */
  ended;
  #mark = `SUPERVISED_RUN_${randomBytes(8).toString('hex')}`;
  #title;
  #graceMs;
  #deadline;
  #problem = null;
  #stopping = null;

  constructor([command, ...args], options) {
    const { title, deadlineMs, stdio, env = process.env, niceness = 0, graceMs } = options;
    this.#title = title;
    this.#graceMs = graceMs ?? GRACE_MS;
    const detached = process.platform !== 'win32';
    this.child = spawn(command, args, { stdio, env: { ...env, [this.#mark]: '1' }, detached });
    active.add(this);
    void lowerPriority(this.child.pid, niceness);
    this.#deadline = setTimeout(() => {
      this.#problem = `it was stopped after ${deadlineMs / 1_000} s without a result`;
      void this.stop();
    }, deadlineMs);
    this.ended = this.#end(graceMs ?? OUTPUT_GRACE_MS);
  }

  renewDeadline() {
    this.#deadline.refresh();
  }

  signal(signal) {
    for (const { pid } of this.#processes()) sendSignal(pid, signal);
  }

  /** Names the remaining processes and ends them. */
  stop() {
    return (this.#stopping ??= this.#stop());
  }

  async #stop() {
    for (const { pid, command } of this.#processes())
      console.log(`STOPPED ${this.#title}: pid ${pid}, ${command}`);
    this.signal('SIGTERM');
    this.signal('SIGCONT');
    if (await holdsWithin(this.#graceMs, () => this.#isOver())) return;
    await holdsWithin(GRACE_MS, () => {
      this.signal('SIGKILL');
      return this.#isOver();
    });
  }

  async #end(outputGraceMs) {
    let isClosed = false;
    this.child.once('close', () => (isClosed = true));
    const [code] = await once(this.child, 'exit').catch((error) => {
      this.#problem = error.message;
      return [null];
    });
    clearTimeout(this.#deadline);
    if (!(await holdsWithin(outputGraceMs, () => isClosed)))
      this.#problem ??= 'a process that it started kept its output open';
    if (!(await holdsWithin(this.#graceMs, () => this.#isOver()))) await this.stop();
    for (const stream of this.child.stdio) stream?.destroy();
    active.delete(this);
    await interruption;
    return { code, problem: this.#problem };
  }

  #processes() {
    return processesOfRun(this.child, this.#mark);
  }

  #isOver() {
    return this.#processes().length === 0;
  }
}

async function holdsWithin(ms, condition) {
  const deadline = performance.now() + ms;
  while (!condition()) {
    if (performance.now() > deadline) return false;
    await delay(LOOK_MS);
  }
  return true;
}

/**
 * Linux may divide the processors among sessions first ("autogroup" in sched(7)). Each server has a session, so only the niceness of a
 * run's own session makes it yield to them. A session inherits none, so .ci/run passes that of its background parts in a variable.
 */
async function lowerPriority(pid, niceness) {
  const ofSession = Math.max(niceness, Number(process.env.TEST_SESSION_NICENESS ?? 0));
  if (pid === undefined || ofSession === 0) return;
  await holdsWithin(GRACE_MS, () => {
    try {
      setPriority(pid, Math.min(constants.priority.PRIORITY_LOW, getPriority() + niceness));
      if (process.platform === 'linux') writeFileSync(`/proc/${pid}/autogroup`, String(ofSession));
      return true;
    } catch (error) {
      // Only root may change sessions more than ten times a second.
      return error.code !== 'EAGAIN';
    }
  });
}
