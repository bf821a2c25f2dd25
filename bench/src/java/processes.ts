import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export type Properties = Readonly<Record<string, string | number | boolean>>;

/** The collector with the least overhead, and a heap that need not grow. */
export const SERVER_JVM_OPTIONS: readonly string[] = [
  '-XX:+UseParallelGC',
  '-Xms1g',
  '-Xmx1g',
  '-XX:+AlwaysPreTouch',
];

/** A folder of `bench` with a pom.xml. */
export function mavenProject(name: string): string {
  return fileURLToPath(new URL(`../../../${name}`, import.meta.url));
}

/** The class path of the libraries of a project. */
export function librariesOf(project: string): string {
  return join(project, 'target', 'lib', '*');
}

/** @throws Error */
export function downloadLibraries(project: string): void {
  const args = ['-q', '-B', '-Dstyle.color=never', 'process-classes'];
  if (spawnSync('mvn', args, { cwd: project, stdio: 'inherit' }).status !== 0)
    throw new Error('libraries could not be downloaded; this benchmark needs Java and Maven');
}

export function propertiesText(properties: Properties): string {
  return Object.entries(properties)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');
}

export async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** A program that answers each line of its input with a line of JSON. */
export class LineProgram implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #lines: AsyncIterator<string>;

  constructor(command: string, args: readonly string[]) {
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    // The next question reports that the program has ended.
    child.stdin.on('error', () => undefined);
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  get pid(): number {
    return this.#child.pid ?? Number.NaN;
  }

  /** @param onLine gets the lines before the answer */
  async ask<Answer>(question: string, onLine?: (line: string) => void): Promise<Answer> {
    this.#child.stdin?.write(`${question}\n`);
    for (let line = await this.#lines.next(); line.done !== true; line = await this.#lines.next()) {
      if (line.value.startsWith('{')) return JSON.parse(line.value) as Answer;
      onLine?.(line.value);
    }
    throw new Error(`${this.#child.spawnfile} has ended without an answer`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return kill(this.#child);
  }
}

export class JavaProgram extends LineProgram {
  /** @param home gets the logs of its libraries */
  constructor(home: string, args: readonly string[]) {
    super('java', ['-Xms1g', '-Xmx1g', '-XX:+UseParallelGC', `-Duser.home=${home}`, ...args]);
  }
}
