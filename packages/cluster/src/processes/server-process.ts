import { realTime } from '@ledgermq/platform';
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { signalServer } from '@ledgermq/platform/program';
import { ClusterError } from '../errors.ts';
import { rotateLog } from './log-rotation.ts';
import { isActive } from './process-stat.ts';
import { startFailureIn } from './start-failure.ts';

export interface ServerProcessOptions {
  readonly name: string;
  /** The program's main module, determined at each start, and its arguments. */
  readonly modulePath: () => string;
  readonly args: readonly string[];
  readonly logFile: string;
  /** Size at which the log file is rotated; one earlier file is kept. Default: no limit. */
  readonly logFileBytesMax?: number;
  readonly readyTimeoutMs: number;
  readonly nodeArguments?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** A command that replaces itself with the program that follows it; default: none. */
  readonly launcher?: readonly string[];
}

/** Objects of a broker live as long as a pending send; this keeps them out of the old generation. */
const SERVER_NODE_ARGUMENTS: readonly string[] = ['--max-semi-space-size=32'];

const LOG_CHECK_MS = 5_000;
const PAUSE_CHECK_MS = 2;
/** Somebody may resume the process before it is seen to have stopped. */
const PAUSE_WAIT_MS_MAX = 5_000;

/**
 * A server as a child process. Its output goes to a log file. An IPC channel carries the "ready" message and ties the
 * lifetime of the child to this process: a server stops when the channel closes, so a killed supervisor leaves no orphans.
 * The child has its own process group, so Ctrl-C in a terminal reaches only the supervisor, which then stops its servers
 * gracefully.
 */
export class ServerProcess {
  readonly name: string;
  readonly #options: ServerProcessOptions;
  #child: ChildProcess | null = null;
  /** Where the output of the latest start begins in the log file. */
  #logStart = 0;
  #readyMessage: unknown = null;
  #ended: Promise<void> = Promise.resolve();
  #onExit: ((code: number | null, signal: NodeJS.Signals | null) => void) | null = null;
  #onMessage: ((message: unknown) => void) | null = null;

  constructor(options: ServerProcessOptions) {
    this.name = options.name;
    this.#options = options;
  }

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  get running(): boolean {
    return this.#child !== null;
  }

  /** The message with which the program last reported that it is ready; null before that. */
  get readyMessage(): unknown {
    return this.#readyMessage;
  }

  /** Called when the process ends without a call of `stop` or `kill`. */
  onUnexpectedExit(listener: (code: number | null, signal: NodeJS.Signals | null) => void): void {
    this.#onExit = listener;
  }

  /** Called with each message of the program over its IPC channel. */
  onMessage(listener: (message: unknown) => void): void {
    this.#onMessage = listener;
  }

  /** Sends a message over the IPC channel; ignored if the program is not running. */
  send(message: object): void {
    if (this.#child?.connected === true) this.#child.send(message, () => undefined);
  }

  /**
   * Starts the program and resolves when it is ready.
   *
   * @throws ClusterError START_FAILED with the reason from its log.
   */
  async start(): Promise<void> {
    if (this.#child !== null) return;
    const { modulePath, args, logFile, nodeArguments = [], env = {}, launcher = [] } = this.#options;
    mkdirSync(dirname(logFile), { recursive: true, mode: 0o700 });
    const log = openSync(logFile, 'a');
    this.#logStart = fstatSync(log).size;
    const program = [process.execPath, ...SERVER_NODE_ARGUMENTS, ...nodeArguments, modulePath(), ...args];
    const [command = '', ...rest] = [...launcher, ...program];
    const child = spawn(command, rest, {
      stdio: ['ignore', log, log, 'ipc'],
      detached: true,
      windowsHide: true,
      env: { ...process.env, UV_THREADPOOL_SIZE: '8', ...env },
    });
    closeSync(log);
    this.#rotateLogOf(child);
    this.#child = child;
    child.on('message', (message) => this.#onMessage?.(message));
    this.#ended = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        const unexpected = this.#child === child;
        if (unexpected) this.#child = null;
        resolve();
        if (unexpected) this.#onExit?.(code, signal);
      });
    });
    await this.#waitReady(child);
  }

  /** Stops the program gracefully; kills it after `timeoutMs`. */
  async stop(timeoutMs: number = 10_000): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    signalServer(child, 'SIGTERM');
    const deadline = realTime.setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    await this.#ended;
    realTime.clearTimeout(deadline);
  }

  /** Sends SIGKILL. Resolves when the process has ended. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    this.#child = null;
    child.kill('SIGKILL');
    await this.#ended;
  }

  /**
   * Sends SIGSTOP. On Linux it waits up to 5 s for the effect, because other threads go on responding until the main thread has taken
   * the signal. Rejects on Windows.
   */
  async pause(): Promise<void> {
    const { pid } = this;
    if (pid === null) return;
    this.signal('SIGSTOP');
    const deadline = realTime.monotonic() + PAUSE_WAIT_MS_MAX;
    while (isActive(pid) && realTime.monotonic() < deadline)
      await new Promise<void>((resolve) => realTime.setTimeout(resolve, PAUSE_CHECK_MS));
  }

  /** The fatal error of its latest start in words, or else the end of its log. */
  lastOutput(): string {
    return startFailureIn(this.#options.logFile, this.#logStart);
  }

  /** Sends another signal, such as SIGCONT. */
  signal(signal: NodeJS.Signals): void {
    if (this.#child !== null) signalServer(this.#child, signal);
  }

  #waitReady(child: ChildProcess): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error: ClusterError | null): void => {
        realTime.clearTimeout(deadline);
        child.off('message', onMessage);
        child.off('exit', onExit);
        if (error === null) resolve();
        else reject(error);
      };
      const onMessage = (message: unknown): void => {
        if ((message as { readonly type?: unknown } | null)?.type !== 'ready') return;
        this.#readyMessage = message;
        settle(null);
      };
      const onExit = (code: number | null): void => {
        settle(this.#startFailure(`exited with code ${String(code)} before it was ready`));
      };
      const deadline = realTime.setTimeout(() => {
        this.#child = null;
        child.kill('SIGKILL');
        settle(this.#startFailure(`was not ready after ${this.#options.readyTimeoutMs} ms`));
      }, this.#options.readyTimeoutMs);
      child.on('message', onMessage);
      child.once('exit', onExit);
      child.once('error', (error) => settle(this.#startFailure(error.message)));
    });
  }

  #rotateLogOf(child: ChildProcess): void {
    const { logFile, logFileBytesMax = Infinity } = this.#options;
    if (logFileBytesMax === Infinity) return;
    const timer = setInterval(() => rotateLog(logFile, logFileBytesMax), LOG_CHECK_MS).unref();
    child.once('exit', () => clearInterval(timer));
  }

  #startFailure(what: string): ClusterError {
    return new ClusterError(
      'START_FAILED',
      `${this.name} ${what}.\n${startFailureIn(this.#options.logFile, this.#logStart)}`,
    );
  }
}
