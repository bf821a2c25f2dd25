import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';

/** Time to print the stack trace. */
const TRACE_MS = 1_000;

/**
 * Kills a Java program after an exception in `main`, because the threads of its clients would keep it alive for ever.
 *
 * @returns a function that says how the program has ended
 */
export function endWithMain(child: ChildProcessWithoutNullStreams, traceMs: number = TRACE_MS): () => string {
  let exception: string | null = null;
  createInterface({ input: child.stderr }).on('line', (line) => {
    if (!line.startsWith('Exception in thread "main"')) return;
    exception = line;
    setTimeout(() => child.kill('SIGKILL'), traceMs).unref();
  });
  return () => `exited with ${exception ?? child.exitCode ?? child.signalCode}`;
}
