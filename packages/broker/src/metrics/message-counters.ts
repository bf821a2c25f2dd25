import type { Clock } from '@ledgermq/platform';
import { RequestCode } from '@ledgermq/protocol';
import { Buckets } from './counters.ts';
import { SendWaits } from './send-waits.ts';
import { SeriesTable } from './series-table.ts';

/** The values of RocketMQ's label `message_type`. */
export type MessageType = 'normal' | 'fifo' | 'delay' | 'transaction' | 'priority';

/** RocketMQ's buckets, and more between 10 ms and a second. */
const SEND_MS: readonly number[] = [1, 3, 5, 7, 10, 25, 50, 100, 250, 500, 1_000, 2_000, 3_000];

/**
 * What one replica has done for clients since its start. Each event is counted by the replica that executes it, so the sum
 * over all replicas counts it once.
 */
export class MessageCounters {
  /** By topic and `MessageType`. */
  readonly sent: SeriesTable = new SeriesTable();
  /** These five by topic and consumer group. */
  readonly pulled: SeriesTable = new SeriesTable();
  readonly retries: SeriesTable = new SeriesTable();
  readonly deadLetters: SeriesTable = new SeriesTable();
  readonly throttles: SeriesTable = new SeriesTable();
  /** Leased messages that were deleted before they were acknowledged. */
  readonly lostLeases: SeriesTable = new SeriesTable();
  /** Messages that were not stored because of their deduplication key, by topic. */
  readonly keyDuplicates: SeriesTable = new SeriesTable();
  /** Messages that were acknowledged with outputs, and the bytes of those; by topic and consumer group. */
  readonly steps: SeriesTable = new SeriesTable();
  /** By topic: messages of schedules, and schedules that went on from the present after an outage. */
  readonly scheduled: SeriesTable = new SeriesTable();
  readonly scheduleOutages: SeriesTable = new SeriesTable();
  /** Duration of successful sends, by RocketMQ's label `request_code`. */
  readonly sendMs: Readonly<Record<'send_message' | 'send_message_v2' | 'send_batch_message', Buckets>> = {
    send_message: new Buckets(SEND_MS),
    send_message_v2: new Buckets(SEND_MS),
    send_batch_message: new Buckets(SEND_MS),
  };
  /** By reason, of which there is a fixed set. Those that alerts use exist from the start. */
  readonly failedSends: Map<string, number> = new Map(
    ['overloaded', 'disk-full', 'slaves-missing', 'unknown'].map((reason) => [reason, 0]),
  );
  readonly sendWaits: SendWaits;
  /** How often this replica has become master. */
  elections = 0;
  readonly #clock: Pick<Clock, 'monotonic'>;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.sendWaits = new SendWaits(clock);
  }

  /** @param arrivedAt monotonic time */
  sendSucceeded(code: number, arrivedAt: number): void {
    const { sendMs } = this;
    const ms = this.#clock.monotonic() - arrivedAt;
    if (code === RequestCode.SEND_MESSAGE_V2) sendMs.send_message_v2.observe(ms);
    else if (code === RequestCode.SEND_BATCH_MESSAGE) sendMs.send_batch_message.observe(ms);
    else sendMs.send_message.observe(ms);
  }

  sendFailed(reason: string): void {
    this.failedSends.set(reason, (this.failedSends.get(reason) ?? 0) + 1);
  }

  /** See `SeriesTable.sweep`. */
  sweep(): void {
    const now = this.#clock.monotonic();
    for (const table of [
      this.sent,
      this.pulled,
      this.retries,
      this.deadLetters,
      this.throttles,
      this.lostLeases,
      this.keyDuplicates,
      this.steps,
      this.scheduled,
      this.scheduleOutages,
    ])
      table.sweep(now);
  }
}
