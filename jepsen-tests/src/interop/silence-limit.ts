import type { ChildProcess } from 'node:child_process';

/** Twice as long as the programs wait for anything. */
const SILENCE_MS_MAX = 480_000;

/**
 * Kills a program that has stopped writing to its standard output. After an exception in `main`, the threads of a Java client keep
 * its process alive for ever.
 *
 * @returns a function that says how the program has ended
 */
export function limitSilence(child: ChildProcess, silenceMsMax: number = SILENCE_MS_MAX): () => string {
  let wasSilent = false;
  const timer = setTimeout(() => (wasSilent = child.kill('SIGKILL')), silenceMsMax);
  child.stdout?.on('data', () => timer.refresh());
  child.once('close', () => clearTimeout(timer));
  return () =>
    wasSilent
      ? `was killed after ${silenceMsMax / 1_000} s without output`
      : `exited with ${child.exitCode ?? child.signalCode}`;
}
