import { createPushConsumer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Run } from '../run/run.ts';
import { Terminal, type Session } from '../world/terminal.ts';
import { TAGS, TASKS, type Sent, type Tag } from './sender.ts';

export interface ReaderKind {
  readonly group: string;
  readonly client: 'Worker' | 'Consumer' | 'broadcast';
  /** Default: it begins with the messages that are sent after its first start. */
  readonly fromFirst?: boolean;
  readonly byKey?: boolean;
  /** Default: all. */
  readonly tags?: readonly Tag[];
}

/** Covers the skew of clocks, and the first requests of a consumer that has started. */
const START_MS = 1_000;
const LISTED_MAX = 5;

/**
 * One process of a consumer group, which may stop and return.
 *
 * - `skipped`: its group never got a message that it was owed.
 * - `replayed`: it began at the end, and got a message from before that.
 * - `key-overtaken`: it consumes all messages by key, and got one before an earlier one.
 */
export class Reader {
  readonly kind: ReaderKind;
  /** Null while it runs. */
  stoppedAt: number | null = null;
  readonly #run: Run;
  readonly #terminal: Terminal;
  /** The ids that its group has got, in the order of their first deliveries. */
  readonly #got: Set<number>;
  readonly #createdAt: number;
  #owedFrom: number;
  #stopsGently = false;

  constructor(run: Run, id: string, kind: ReaderKind, got: Set<number>) {
    this.kind = kind;
    this.#run = run;
    this.#terminal = new Terminal(run.world, id);
    this.#got = got;
    this.#createdAt = run.world.now;
    this.#owedFrom = kind.fromFirst === true ? 0 : Infinity;
  }

  async start(): Promise<void> {
    const run = this.#run;
    if (this.#terminal.isBusy) return;
    let hasStarted = false;
    [this.stoppedAt, this.#stopsGently] = [null, false];
    this.#terminal.serve(async (session) => {
      const consumer = await this.#consume(session);
      hasStarted = true;
      while (!this.#stopsGently) await sleep(session.client.clock, 500);
      await consumer.shutdown();
      this.#stopsGently = false;
    });
    await run.until(`${this.#terminal.host.id} has started`, () => hasStarted);
    await run.pass(START_MS);
    this.#owedFrom = Math.min(this.#owedFrom, run.world.now);
  }

  async stop(gently: boolean): Promise<void> {
    this.#stopsGently = gently;
    await this.#run.until(`${this.#terminal.host.id} has shut down`, () => !this.#stopsGently);
    this.#terminal.host.kill('kill');
    this.stoppedAt = this.#run.world.now;
  }

  missing(sent: readonly Sent[]): Sent[] {
    const { tags = TAGS } = this.kind;
    return sent.filter(
      ({ id, tag, at, isGivenUp }) =>
        at >= this.#owedFrom && tags.includes(tag) && !isGivenUp && !this.#got.has(id),
    );
  }

  check(sent: readonly Sent[]): void {
    const { fromFirst = false, byKey = false, tags } = this.kind;
    this.#report('skipped', this.missing(sent));
    if (tags !== undefined) return;
    const got = [...this.#got].flatMap((id) => sent[id] ?? []);
    // A message was stored before the next send began.
    if (!fromFirst)
      this.#report(
        'replayed',
        got.filter(({ id }) => (sent[id + 1]?.at ?? Infinity) < this.#createdAt - START_MS),
      );
    const keyed = got.filter(({ key, isGivenUp }) => byKey && key !== null && !isGivenUp);
    this.#report(
      'key-overtaken',
      keyed.filter(({ id, key }, at) =>
        keyed.some((one, before) => before < at && one.key === key && one.id > id),
      ),
    );
  }

  #report(checker: string, messages: readonly Sent[]): void {
    if (messages.length === 0) return;
    const first = JSON.stringify(messages.slice(0, LISTED_MAX));
    this.#run.world.report(
      checker,
      `${JSON.stringify(this.kind)}: ${messages.length} messages, first ${first}`,
    );
  }

  #consume({ options, client }: Session): Promise<{ shutdown(): Promise<unknown> }> {
    const { group, client: kind, fromFirst = false, byKey = false, tags = TAGS } = this.kind;
    const consumeFromWhere = fromFirst ? 'CONSUME_FROM_FIRST_OFFSET' : 'CONSUME_FROM_LAST_OFFSET';
    const subscription = {
      selector: tags.length === TAGS.length ? '*' : tags.join('||'),
      ...(byKey && ({ order: 'key' } as const)),
    };
    const handle = ({ body }: { readonly body: Buffer }): void => void this.#got.add(Number(body.toString()));
    if (kind === 'Worker')
      return createWorker(group, { ...options, consumeFromWhere }, client)
        .subscribe(TASKS, subscription, handle)
        .start();
    const messageModel = kind === 'broadcast' ? 'BROADCASTING' : 'CLUSTERING';
    return createPushConsumer(group, { ...options, consumeFromWhere, messageModel }, client)
      .subscribe(TASKS, subscription, handle)
      .start();
  }
}

/** The consumers of a run. Those of one group share what they have got. */
export class Readers {
  readonly all: Reader[] = [];
  readonly #run: Run;
  readonly #got = new Map<string, Set<number>>();

  constructor(run: Run) {
    this.#run = run;
  }

  async add(kind: ReaderKind): Promise<Reader> {
    const got = this.#got.get(kind.group) ?? new Set();
    const reader = new Reader(this.#run, `reader${this.all.length + 1}`, kind, got);
    this.#got.set(kind.group, got);
    this.all.push(reader);
    this.#run.world.note({ node: null, kind: 'task', text: `new reader ${JSON.stringify(kind)}` });
    await reader.start();
    return reader;
  }
}
