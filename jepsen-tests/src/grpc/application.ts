import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Credentials } from '@ledgermq/protocol';
import { environmentOf, folderOf, type Sdk } from './sdks.ts';

/**
 * The programs in `interop-grpc` read one command per line, with tabs between its words, and answer `ok` or `error`. Each has at most
 * one producer and one simple consumer. Every message that it sends has the key `key` and the property `colour`.
 */
export type Command =
  /** Its checker commits. */
  | readonly ['producer', ...topics: string[]]
  /** Answers with the message id and the recall handle. */
  | readonly ['send', topic: string, body: string, tag: string, messageGroup: string, dueMs: number | '']
  /** The programs for Python and Go always send the body `priority` with priority 1. */
  | readonly ['priority', topic: string, body: string, priority: number]
  /** With the property `DEDUP_KEY`. */
  | readonly ['keyed', topic: string, body: string, key: string]
  | readonly ['transaction', topic: string, body: string, end: 'commit' | 'rollback' | 'open']
  | readonly ['recall', topic: string, handle: string]
  /** The listener of a push consumer fails if the body begins with `fail`, and takes its time if it begins with `wait N ms`. */
  | readonly ['push' | 'simple', group: string, topic: string, type: 'TAG' | 'SQL', expression: string]
  | readonly ['receive', invisibleSeconds: number]
  | readonly ['ack', body: string]
  | readonly ['change', body: string, invisibleSeconds: number]
  /** For the clients that start later. */
  | readonly ['namespace', name: string]
  /** Node only: a producer without a checker, which sends nothing. */
  | readonly ['bystander', topic: string]
  /** Node only: each thread has a producer, and sends equal messages. */
  | readonly ['threads', topic: string, threads: number, messagesEach: number]
  /** Node only: a simple consumer that calls the listener. There the body `crash` ends the process. */
  | readonly ['loop', group: string, topic: string, type: 'TAG', expression: string]
  | readonly ['close'];

/** A message that a push consumer, the simple consumer or the checker of transactions has got. */
export interface Arrival {
  /** `finished`: the listener for Node has waited. */
  readonly by: 'pushed' | 'received' | 'checked' | 'finished';
  readonly topic: string;
  readonly body: string;
  readonly messageId: string;
  readonly attempt: number;
  readonly tag: string;
  readonly keys: string;
  readonly colour: string;
  /** Wall clock. */
  readonly atMs: number;
}

/** Closing a push consumer waits for its receives. */
const COMMAND_MS_MAX = 90_000;
const OUTPUT_LINES_MAX = 12;

/** The program of an SDK lacks a command. */
export class LackingError extends Error {}

/** A running program that uses one of the SDKs. */
export class Application implements AsyncDisposable {
  readonly arrivals: Arrival[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #sdk: Sdk;
  readonly #exited: Promise<void>;
  readonly #output: string[] = [];
  readonly #waiting: ((answer: readonly string[]) => void)[] = [];
  #hasExited = false;

  constructor(sdk: Sdk, address: string, credentials: Credentials | undefined, caFile: string | undefined) {
    this.#sdk = sdk;
    const [command = '', ...args] = sdk.command;
    const keys = credentials === undefined ? [] : [credentials.accessKey, credentials.secretKey];
    this.#child = spawn(command, [...args, address, ...keys], {
      cwd: folderOf(sdk),
      env: environmentOf(sdk, caFile),
    });
    // A program that has ended accepts no input; its commands fail with its output.
    this.#child.stdin.on('error', () => undefined);
    this.#child.on('error', (error) => this.#output.push(error.message));
    for (const input of [this.#child.stdout, this.#child.stderr])
      createInterface({ input }).on('line', (line) => this.#read(line));
    this.#exited = new Promise((resolve) => {
      this.#child.once('close', () => {
        this.#hasExited = true;
        for (const answer of this.#waiting.splice(0)) answer(['error', this.#lastWords()]);
        resolve();
      });
    });
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  has(command: Command[0]): boolean {
    return this.#sdk.lacks?.includes(command) !== true;
  }

  /** The words of the answer. Rejects with the error of the SDK. */
  async run(...command: Command): Promise<readonly string[]> {
    if (!this.has(command[0])) throw new LackingError(`its program has no command ${command[0]}`);
    if (this.#hasExited) throw new Error(this.#lastWords());
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), COMMAND_MS_MAX);
    this.#child.stdin.write(`${command.join('\t')}\n`);
    const [verdict, ...words] = await new Promise<readonly string[]>((resolve) =>
      this.#waiting.push(resolve),
    );
    clearTimeout(timer);
    if (verdict !== 'ok') throw new Error(`${command[0]}: ${words.join(' ')}`);
    return words;
  }

  /** What one call of the simple consumer returns. */
  async receive(invisibleSeconds: number): Promise<Arrival[]> {
    const before = this.arrivals.length;
    await this.run('receive', invisibleSeconds);
    return this.arrivals.slice(before).filter(({ by }) => by === 'received');
  }

  of(by: Arrival['by'], topic: string): Arrival[] {
    return this.arrivals.filter((arrival) => arrival.by === by && arrival.topic === topic);
  }

  /** Kills the program. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  #lastWords(): string {
    return `the program has ended: ${this.#output.join('\n')}`;
  }

  #read(line: string): void {
    const words = line.split('\t');
    const [by, topic = '', body = '', messageId = '', attempt, tag = '', keys = '', colour = ''] = words;
    if (by === 'ok' || by === 'error') this.#waiting.shift()?.(words);
    else if (by === 'pushed' || by === 'received' || by === 'checked' || by === 'finished')
      this.arrivals.push({
        by,
        topic,
        body,
        messageId,
        attempt: Number(attempt),
        tag,
        keys,
        colour,
        atMs: Date.now(),
      });
    else if (this.#output.push(line) > OUTPUT_LINES_MAX) this.#output.shift();
  }
}
