import type { ManualClock } from '@ledgermq/harness';
import type { MessageQueue } from '@ledgermq/protocol';
import type { MQError } from '../../src/errors.ts';
import type { OutgoingMessage } from '../../src/producer/outgoing-message.ts';
import type { Abortable, PendingSend, SendResult } from '../../src/producer/pending-send.ts';
import { Deadline, type TimeLimit } from '../../src/producer/send-deadline.ts';
import { SendWindows } from '../../src/producer/send-window.ts';

const MESSAGE = { body: Buffer.alloc(16_000), properties: '', sysFlag: 0, delayed: false } as OutgoingMessage;
const stalls = { between: () => 0 };

/** A broker group that refuses nothing. It writes one entry at a time, with the frames that have arrived before. */
export class ModelGroup {
  readonly queue: MessageQueue;
  syncMs: number = 2;
  linkMs: number = 0;
  msPerMessage: number = 0;
  /** These three count since the last `reset`. */
  stored: PendingSend[] = [];
  frames: number = 0;
  slowestMs: number = 0;
  readonly #clock: ManualClock;
  readonly #waiting: { readonly messages: number; readonly done: () => void }[] = [];
  #isWriting = false;

  constructor(clock: ManualClock, brokerName: string = 'a') {
    this.#clock = clock;
    this.queue = { topic: 'T', brokerName, queueId: 0 };
  }

  reset(): void {
    this.stored = [];
    this.frames = 0;
    this.slowestMs = 0;
  }

  store(sends: readonly PendingSend[], respond: () => void): void {
    const startedAt = this.#clock.monotonic();
    const done = (): void => {
      this.stored.push(...sends);
      this.frames += 1;
      this.slowestMs = Math.max(this.slowestMs, this.#clock.monotonic() - startedAt);
      respond();
    };
    this.#waiting.push({ messages: sends.length, done });
    if (!this.#isWriting) this.#write();
  }

  #write(): void {
    const entry = this.#waiting.splice(0, this.msPerMessage === 0 ? Infinity : 8);
    this.#isWriting = entry.length > 0;
    if (!this.#isWriting) return;
    const ms = entry.reduce((sum, { messages }) => sum + messages * this.msPerMessage, this.syncMs);
    this.#clock.setTimer(ms, () => {
      this.#clock.setTimer(this.linkMs, () => entry.forEach(({ done }) => done()));
      this.#write();
    });
  }
}

/** The windows of a producer, in front of such groups. */
export class ModelProducer {
  source: TimeLimit['source'] = 'default';
  readonly errors: MQError[] = [];
  readonly #clock: ManualClock;
  readonly windows: SendWindows;

  constructor(clock: ManualClock, groups: readonly ModelGroup[]) {
    this.#clock = clock;
    this.windows = new SendWindows({
      clock,
      stalls,
      batch: { maxMessages: 64, maxBytes: 131_072 },
      responseMs: () => 3_000,
      hasBacklog: () => false,
      otherQueue: (_, name) => groups.find(({ queue }) => queue.brokerName !== name)?.queue ?? null,
      start: (queue, sends, share) =>
        groups
          .find((group) => group.queue === queue)
          ?.store(sends, () => {
            share.window.stored(share, clock.monotonic());
            share.window.release(share);
            for (const send of sends) send.resolve({} as SendResult);
          }),
    });
  }

  send(
    { queue }: ModelGroup,
    then: () => void = () => undefined,
    queueFixed: boolean = true,
    abortable?: Abortable,
  ): PendingSend {
    const now = this.#clock.monotonic();
    const deadline = new Deadline({ source: this.source, ms: 10_000, stalls }, now);
    const reject = (error: MQError): void => {
      this.errors.push(error);
      then();
    };
    const send = { message: MESSAGE, queueFixed, deadline, abortable, resolve: then, reject };
    this.windows.submit(queue, [send], now);
    return send;
  }

  /** Keeps this many sends pending. */
  keep(count: number, group: ModelGroup): void {
    const next = (): void => this.#clock.immediate(() => this.send(group, next));
    for (let i = 0; i < count; i += 1) next();
  }
}
