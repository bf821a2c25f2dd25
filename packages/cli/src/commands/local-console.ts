import { asError } from '@ledgermq/client/internal';
import type { LocalCluster } from '@ledgermq/cluster';
import { NodeProcesses, Problem, type ConsoleServer } from '@ledgermq/console';
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import process from 'node:process';
import { prefixOf } from './console.ts';
import { CONSOLE_PROCESS, type FromConsole, type ToConsole } from './console-process.ts';

/** Connections that the process has not taken yet. */
const WAITING_MAX = 512;
/** A console that keeps failing must not take the processor from the nodes. */
const START_INTERVAL_MS = 1_000;

/** The console of `up`, or why there is none. */
export async function startLocalConsole(
  cluster: LocalCluster,
  port: number,
  log: (line: string) => void,
): Promise<ConsoleServer | string> {
  const server = createServer({ pauseOnConnect: true });
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
      ? `off, because port ${port} is taken; --port moves it, and \`ledgermq console\` runs it elsewhere`
      : `off: ${asError(error).message}`;
  }
  const child = new ConsoleChild(cluster, port, log);
  server.on('connection', (socket) => child.serve(socket));
  server.on('error', (error) => log(`console: ${error.message}`));
  return {
    url: `http://127.0.0.1:${port}`,
    close() {
      server.close();
      return child.stop();
    },
  };
}

/**
 * Runs the console in a process of its own, because the nodes stop with this one. It is started for the first connection, and again
 * for the first after it has ended. This process reads none of their bytes.
 */
class ConsoleChild {
  readonly #setup: ToConsole;
  readonly #nodes: NodeProcesses;
  readonly #log: (line: string) => void;
  /** Oldest first. */
  readonly #waiting: Socket[] = [];
  /** On its way to the process. */
  #passing: Socket | null = null;
  #child: ChildProcess | null = null;
  /** Whether the process has asked for the next connection. */
  #isReady = false;
  /** Whether it has ever asked for one. */
  #hasStarted = false;
  #pause: NodeJS.Timeout | null = null;

  constructor(cluster: LocalCluster, port: number, log: (line: string) => void) {
    const commandPrefix = prefixOf(cluster.namesrvAddr, 'npx ledgermq');
    this.#setup = {
      type: 'setup',
      namesrvs: cluster.layout.namesrvAddresses,
      tlsCa: cluster.tlsFiles?.ca,
      port,
      commandPrefix,
    };
    this.#nodes = new NodeProcesses(cluster, log);
    this.#log = log;
  }

  serve(socket: Socket): void {
    this.#waiting.push(socket.on('error', () => undefined));
    if (this.#waiting.length > WAITING_MAX) this.#waiting.shift()?.destroy();
    this.#advance();
  }

  async stop(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    this.#nodes.close();
    this.#passing?.destroy();
    this.#dropWaiting();
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  #advance(): void {
    if (this.#waiting.length === 0) return;
    if (this.#child === null && this.#pause === null) this.#start();
    if (!this.#isReady) return;
    this.#isReady = false;
    this.#passing = this.#waiting.shift() as Socket;
    this.#child?.send({ type: 'connection' } satisfies ToConsole, this.#passing, () => undefined);
  }

  #start(): void {
    this.#hasStarted = false;
    this.#pause = setTimeout(() => {
      this.#pause = null;
      this.#advance();
    }, START_INTERVAL_MS).unref();
    try {
      // Detached, so that Ctrl-C reaches only `up`.
      const child = fork(process.argv[1] ?? '', [CONSOLE_PROCESS], {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
        detached: true,
        execArgv: [],
      });
      this.#child = child;
      child.on('message', (message: FromConsole) => void this.#hear(child, message));
      child.on('error', (error) => this.#ended(child, error.message));
      child.on('exit', (code, signal) => this.#ended(child, signal ?? `exit code ${String(code)}`));
      child.send(this.#setup, () => undefined);
    } catch (error) {
      this.#log(`cannot start the console: ${asError(error).message}`);
      this.#dropWaiting();
    }
  }

  #ended(child: ChildProcess, how: string): void {
    if (child !== this.#child) return;
    this.#child = null;
    this.#isReady = false;
    this.#passing?.destroy();
    if (!this.#hasStarted) this.#dropWaiting();
    this.#log(`the console exited (${how}); it starts again with the next request`);
    this.#advance();
  }

  /** An unread connection does not notice that its client has gone, so it would repeat a failing start for ever. */
  #dropWaiting(): void {
    for (const socket of this.#waiting.splice(0)) socket.destroy();
  }

  async #hear(child: ChildProcess, message: FromConsole): Promise<void> {
    if (child !== this.#child) return;
    if (message.type === 'log') return this.#log(message.line);
    if (message.type === 'ready') {
      this.#isReady = true;
      this.#hasStarted = true;
      this.#passing?.destroy();
      return this.#advance();
    }
    const { id, act } = message;
    const reply = (response: ToConsole): boolean => child.send(response, () => undefined);
    try {
      if (act !== null) await this.#nodes.act(...act);
      reply({ type: 'table', id, table: await this.#nodes.table() });
    } catch (error) {
      reply({
        type: 'problem',
        id,
        code: error instanceof Problem ? error.code : 'internal',
        detail: asError(error).message,
      });
    }
  }
}
