import type { HistoryRecorder } from '@ledgermq/checker';
import { MQClientException, type LocalTransactionState, type SendStatus } from '@ledgermq/client';
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { ClientProgram } from '../../interop/client-program.ts';
import {
  PERSIST_OFFSETS_MS,
  SUSPEND_MS,
  type ClientLibrary,
  type Consumer,
  type ConsumerOptions,
  type Listener,
  type OutgoingMessage,
  type Producer,
  type Stored,
  type TransactionListener,
  type TransactionProducer,
} from './client-library.ts';

/**
 * The Go client never unlocks a queue that it gives up, and the Java client does not repeat a lost unlock. The lock expires after 60 s, and
 * the next member asks for it every 20 s.
 */
const LOCK_WAIT_MS = 80_000;

/** The result of a call; see ChaosClient.java and interop-go/chaos. */
interface Result {
  readonly call: number;
  readonly error?: string;
  readonly status?: SendStatus;
  readonly offset?: number;
  readonly attempts?: number;
}

/** A listener was called, and waits for its return value. */
type Question =
  | {
      readonly question: number;
      readonly type: 'deliver';
      readonly member: string;
      readonly brokerName: string;
      readonly topic: string;
      readonly queueId: number;
      readonly offset: number;
      readonly times: number;
      readonly body: string;
    }
  | { readonly question: number; readonly type: 'execute' | 'check'; readonly body: string };

/**
 * An official client in a separate process. It executes calls and asks this process what its listeners should return, so all
 * libraries share the workloads and one clock records everything.
 */
export class OfficialLibrary implements ClientLibrary {
  readonly name: string;
  readonly lockWaitMs: number = LOCK_WAIT_MS;
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #recorder: HistoryRecorder;
  readonly #ended: Promise<void>;
  readonly #pending = new Map<number, (result: Result) => void>();
  readonly #listeners = new Map<string, Listener>();
  #transactions: TransactionListener | null = null;
  #calls = 0;
  #closing = false;

  /** @param onError called if the process ends by itself */
  constructor(
    program: ClientProgram,
    namesrvAddr: string,
    recorder: HistoryRecorder,
    onError: (error: unknown) => void,
  ) {
    const { client, command, args, cwd } = program;
    const times = [PERSIST_OFFSETS_MS, SUSPEND_MS].map(String);
    const child = spawn(command, [...args, namesrvAddr, ...times], {
      cwd,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.name = client;
    this.#recorder = recorder;
    this.#child = child;
    // A process that has ended accepts no input; its exit code is reported.
    child.stdin.on('error', () => undefined);
    child.once('error', onError);
    this.#ended = new Promise((resolve) => {
      child.once('close', (code) => {
        if (!this.#closing) onError(new Error(`the program of ${client} exited with ${code}`));
        for (const [call, settle] of this.#pending) settle({ call, error: 'the program has ended' });
        resolve();
      });
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (line.startsWith('{')) this.#receive(JSON.parse(line) as Result | Question);
    });
  }

  producer(): Producer {
    return {
      send: (message) => this.#send(message),
      shutdown: async () => undefined,
    };
  }

  transactionProducer(_group: string, listener: TransactionListener): TransactionProducer {
    this.#transactions = listener;
    return {
      sendInTransaction: async (topic, id) => {
        const { status = 'SEND_OK' } = await this.#call('transaction', topic, id);
        return status;
      },
      shutdown: async () => undefined,
    };
  }

  async consumer({ name, group, topic, orderly }: ConsumerOptions, listener: Listener): Promise<Consumer> {
    this.#listeners.set(name, listener);
    await this.#call('join', name, group, topic, String(orderly));
    return {
      shutdown: async () => {
        await this.#call('leave', name);
      },
    };
  }

  async close(): Promise<void> {
    this.#closing = true;
    this.#child.stdin.end();
    await this.#ended;
  }

  async #send({ topic, body, messageQueue, delayTimeMs = 0, object = '' }: OutgoingMessage): Promise<Stored> {
    const { brokerName = '', queueId = 0 } = messageQueue ?? {};
    const answer = await this.#call(
      'send',
      topic,
      body,
      brokerName,
      String(queueId),
      String(delayTimeMs),
      object,
    );
    const { status = 'SEND_OK', offset = 0 } = answer;
    return { sendStatus: status, queueOffset: offset };
  }

  /** @throws MQClientException with an unknown outcome: the client may have repeated the request. */
  async #call(name: string, ...parameters: readonly string[]): Promise<Result> {
    const call = ++this.#calls;
    const result = await new Promise<Result>((resolve) => {
      this.#pending.set(call, resolve);
      this.#child.stdin.write(`${[name, call, ...parameters].join('\t')}\n`);
    });
    const [, id] = parameters;
    for (let i = 1; i < (result.attempts ?? 0); i += 1)
      this.#recorder.mark('clients', 'failed-attempt', { id });
    if (result.error === undefined) return result;
    throw new MQClientException('ERR_MQ_BROKER', result.error, { outcome: 'unknown' });
  }

  #receive(line: Result | Question): void {
    if ('question' in line) {
      void this.#decide(line).then((decision) => {
        this.#child.stdin.write(`answer\t${line.question}\t${decision}\n`);
      });
      return;
    }
    const settle = this.#pending.get(line.call);
    this.#pending.delete(line.call);
    settle?.(line);
  }

  async #decide(question: Question): Promise<LocalTransactionState | boolean> {
    if (question.type === 'deliver') {
      const { member, brokerName, topic, queueId, offset, times, body } = question;
      const messageQueue = { brokerName, topic, queueId };
      const listener = this.#listeners.get(member);
      const delivery = { id: body, reconsumeTimes: times, queueOffset: offset, messageQueue };
      return (await listener?.(delivery)) ?? false;
    }
    const { type, body } = question;
    return this.#transactions?.[type](body) ?? 'UNKNOW';
  }
}
