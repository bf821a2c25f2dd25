import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { CaseResult } from './case-table.ts';
import type { ClientProgram } from './client-program.ts';
import { endWithMain } from './end-with-main.ts';

/** "ok NAME", "n/a NAME: sentence" or "FAILED NAME: reason", each perhaps with " {28=0 106=0,17}": requests and responses. */
const CHECK = /^(ok|n\/a|FAILED) (.+?)(?:: (.*?))?(?: \{([\d=, ]*)\})?$/;

/** Reads the line that a program prints after a check; null for any other line. */
export function parseCheck(line: string, client: string): CaseResult | null {
  const [, verdict, name = '', detail = '', requests] = CHECK.exec(line) ?? [];
  if (verdict === undefined) return null;
  return {
    name,
    client,
    acknowledged: null,
    stored: null,
    problem: verdict === 'FAILED' ? detail : null,
    ...(verdict === 'n/a' ? { inapplicable: detail } : {}),
    ...(requests === undefined ? {} : { requests: parseRequests(requests) }),
  };
}

function parseRequests(text: string): Map<number, readonly number[]> {
  const pairs = text.split(' ').filter((pair) => pair !== '');
  return new Map(
    pairs.map((pair) => {
      const [code, responses = ''] = pair.split('=');
      return [Number(code), responses === '' ? [] : responses.split(',').map(Number)];
    }),
  );
}

/** A program that runs its own checks and prints a line for each. */
export class CheckingProgram {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  /** The results of all checks, when the program has ended. A program that fails by itself adds one. */
  readonly results: Promise<readonly CaseResult[]>;
  /** The program is ready to send and waits for {@link go}, or has ended. */
  readonly ready: Promise<void>;

  constructor({ client, command, args, cwd }: ClientProgram, more: readonly string[]) {
    const child = spawn(command, [...args, ...more], { cwd });
    child.stderr.on('data', (part: Buffer) => process.stderr.write(part));
    this.#child = child;
    const howItEnded = endWithMain(child);
    // A program that has ended accepts no input; its exit code shows the reason.
    child.stdin.on('error', () => {});
    const results: CaseResult[] = [];
    this.results = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => {
        const failed = results.filter(({ problem }) => problem !== null).length;
        if (code !== failed) results.push(brokenProgram(client, args.at(-1) ?? '', howItEnded()));
        resolve(results);
      });
    });
    this.ready = new Promise((resolve) => {
      child.once('close', () => resolve());
      createInterface({ input: child.stdout }).on('line', (line) => {
        const result = parseCheck(line, client);
        if (result !== null) results.push(result);
        else if (line === 'ready') resolve();
        else console.log(`${client}: ${line}`);
      });
    });
  }

  go(): void {
    this.#child.stdin.write('\n');
  }
}

function brokenProgram(client: string, name: string, howItEnded: string): CaseResult {
  return {
    name: `the program ${name.split('.').at(-1)} runs to its end`,
    client,
    acknowledged: null,
    stored: null,
    problem: `it ${howItEnded}`,
  };
}
