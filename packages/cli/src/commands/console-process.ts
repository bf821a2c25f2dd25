import { asError } from '@ledgermq/client/internal';
import { consoleForSockets, Problem, type ProcessTable, type Supervisor } from '@ledgermq/console';
import { writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import process from 'node:process';
import { usableMemory } from '@ledgermq/platform/program';
import { portsOf } from '../options/security-options.ts';

/** The argument with which `up` starts the process of its console. */
export const CONSOLE_PROCESS = 'console-of-up';

type Act = Parameters<Supervisor['act']>;

interface Setup {
  readonly type: 'setup';
  readonly namesrvs: readonly string[];
  readonly tlsCa: string | undefined;
  readonly port: number;
  readonly commandPrefix: string;
}

type Response =
  | { readonly type: 'table'; readonly id: number; readonly table: ProcessTable }
  | {
      readonly type: 'problem';
      readonly id: number;
      readonly code: Problem['code'];
      readonly detail: string;
    };

export type ToConsole = Setup | Response | { readonly type: 'connection' };

export type FromConsole =
  | { readonly type: 'ready' }
  | { readonly type: 'log'; readonly line: string }
  | { readonly type: 'request'; readonly id: number; readonly act: Act | null };

/** Serves the connections that `up` passes to this process, and asks `up` for everything about its nodes. */
export function runConsoleProcess(): void {
  // If Linux has to end a process for lack of memory, it takes this one before a node.
  writeFile('/proc/self/oom_score_adj', '1000').catch(() => undefined);
  const open = new Map<number, (response: Response) => void>();
  let requests = 0;
  const ask = async (act: Act | null): Promise<ProcessTable> => {
    const id = (requests += 1);
    tell({ type: 'request', id, act });
    const response = await new Promise<Response>((resolve) => open.set(id, resolve));
    open.delete(id);
    if (response.type === 'problem') throw new Problem(response.code, response.detail);
    return response.table;
  };
  const local: Supervisor = { table: () => ask(null), act: (...act) => ask(act).then(() => undefined) };
  let serve: ((socket: Socket) => void) | null = null;
  process.on('disconnect', () => process.exit());
  process.on('message', (message: ToConsole, socket) => {
    if ('id' in message) return open.get(message.id)?.(message);
    if (message.type === 'setup') {
      try {
        serve = consoleOf(message, local);
      } catch (error) {
        return giveUp(error);
      }
    } else if (socket) serve?.(socket as Socket);
    tell({ type: 'ready' });
  });
}

function consoleOf(
  { namesrvs, tlsCa, port, commandPrefix }: Setup,
  local: Supervisor,
): (socket: Socket) => void {
  return consoleForSockets({
    namesrvs,
    ports: portsOf({ tlsCa }, {}),
    listen: { host: '127.0.0.1', port },
    commandPrefix,
    local,
    memoryBytes: usableMemory(),
    log: (line) => tell({ type: 'log', line }),
  });
}

/** `up` prints the reason, and starts this process again for the next connection. */
function giveUp(error: unknown): void {
  const line = `cannot start the console: ${asError(error).message}`;
  process.send?.({ type: 'log', line } satisfies FromConsole, undefined, {}, () => process.exit(1));
}

function tell(message: FromConsole): void {
  process.send?.(message, undefined, {}, () => undefined);
}
