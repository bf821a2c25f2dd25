import { until } from '@ledgermq/harness';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { endWithMain } from './end-with-main.ts';

/** How to start a program that uses an official client in another language. */
export interface ClientProgram {
  /** Name and version of the client. */
  readonly client: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd: string;
}

/** A line printed by such a program: EVENT, topic, time, payload and details, separated by tabs. */
export interface ClientEvent {
  readonly event:
    | 'acknowledged'
    | 'failed'
    | 'expected'
    | 'received'
    | 'consuming'
    | 'consumed'
    | 'suspended';
  readonly topic: string;
  readonly atMs: number;
  readonly payload: string;
  /**
   * UNIQ_KEY of an acknowledged send, reason for a failed one, number of earlier attempts of a received message, name of a consumer that
   * gets messages in order.
   */
  readonly detail: string;
}

const EVENTS: ReadonlySet<string> = new Set([
  'acknowledged',
  'failed',
  'expected',
  'received',
  'consuming',
  'consumed',
  'suspended',
]);
const OUTPUT_TAIL_LINES = 12;
/** A client that misses one attempt needs up to 30 s for its next route or heartbeat, and 20 s for its next rebalance. */
export const PATIENCE_MS = 120_000;

/**
 * Runs the program to its end and returns its events. Its standard input ends at `signal`, which some programs wait for.
 *
 * @throws Error with the end of its other output if its exit code is not 0.
 */
export function runClient(
  { client, command, args, cwd }: ClientProgram,
  more: readonly string[],
  onEvent: (event: ClientEvent) => void = () => {},
  signal: AbortSignal = AbortSignal.abort(),
): Promise<readonly ClientEvent[]> {
  const child = spawn(command, [...args, ...more], { cwd, stdio: ['pipe', 'pipe', 'pipe'] });
  const howItEnded = endWithMain(child);
  // A program that has ended accepts no input; its exit code shows the reason.
  child.stdin.on('error', () => {});
  if (signal.aborted) child.stdin.end();
  else signal.addEventListener('abort', () => child.stdin.end(), { once: true });
  const events: ClientEvent[] = [];
  const others: string[] = [];
  const onLine = (line: string): void => {
    const event = parseEvent(line);
    if (event === null) {
      others.push(line);
      return;
    }
    events.push(event);
    onEvent(event);
  };
  createInterface({ input: child.stdout }).on('line', onLine);
  createInterface({ input: child.stderr }).on('line', onLine);
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => {
      if (code === 0) resolve(events);
      else
        reject(
          new Error(
            `the program for ${client} ${howItEnded()}: ` + others.slice(-OUTPUT_TAIL_LINES).join('\n'),
          ),
        );
    });
  });
}

/** Waits until a condition holds or the program has ended. Rejects if the program fails. */
export async function waitForClient(
  finished: Promise<unknown>,
  condition: () => boolean,
  what: string,
): Promise<void> {
  let ended = false;
  await Promise.race([
    finished.finally(() => (ended = true)),
    until(() => ended || condition(), what, PATIENCE_MS),
  ]);
}

function parseEvent(line: string): ClientEvent | null {
  const [event = '', topic = '', atMs = '', payload = '', detail = ''] = line.split('\t');
  if (!EVENTS.has(event)) return null;
  return { event: event as ClientEvent['event'], topic, atMs: Number(atMs), payload, detail };
}
