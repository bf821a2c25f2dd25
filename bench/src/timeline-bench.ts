import {
  DefaultMQAdmin,
  DefaultMQProducer,
  UnrecoverableError,
  Worker,
  type Timeline,
} from '@ledgermq/client';
import { mapConcurrently } from '@ledgermq/client/internal';
import { until } from '@ledgermq/harness';
import { startBenchCluster } from './bench-cluster.ts';
import { median, printCells, type Verdict } from './report.ts';

const TOPICS = 1_000;
const IN_FLIGHT = 4_096;
/** Sends in a row to one topic, so that they share frames. */
const RUN = 1_024;
/** Orders with a story, spread over the whole log. */
const STORIES = 20;
const HOT_KEY = 'hot';
const MS_MAX = 1_000;

/**
 * The timeline of a key among many messages in 1,000 topics of one broker group. Each message has a sharding key, and a tenth of them
 * the same one. The log is in the page cache as far as it fits.
 */
export async function benchTimeline(directory: string, messages: number): Promise<Verdict[]> {
  const cluster = await startBenchCluster(directory, 'ASYNC_FLUSH', 1, {}, 1);
  try {
    const options = { namesrvAddr: cluster.namesrvAddr };
    await using admin = new DefaultMQAdmin(options);
    const topics = Array.from({ length: TOPICS }, (_, at) => `topic-${at}`);
    await mapConcurrently([...topics, 'orders', 'payments', 'reminders'], 64, (topic) =>
      admin.ensureTopic(topic, { queues: 1 }),
    );
    await using checkout = new Worker('checkout', options).subscribe('orders', ({ body }, { emit }) => {
      emit({ topic: 'payments', body });
      emit({ topic: 'reminders', body, delayTimeMs: 3_600_000 });
    });
    await using audit = new Worker('audit', options).subscribe('orders', () => undefined);
    await using bank = new Worker('bank', { ...options, logger: false }).subscribe('payments', () => {
      throw new UnrecoverableError('no such card');
    });
    await Promise.all([checkout, audit, bank].map((worker) => worker.start()));
    const began = performance.now();
    await fill(options, messages);
    process.stdout.write(`${messages} messages in ${((performance.now() - began) / 1_000).toFixed(0)} s\n`);
    const isTold = ({ messages: rows, missing }: Timeline): boolean =>
      missing.length === 0 && rows.length === 3 && rows[1]?.groups[0]?.state === 'dead-letter';
    await until(
      async () => isTold(await admin.timeline(`order-${STORIES - 1}`)),
      'the last order is told',
      120_000,
    );
    const cases: Readonly<
      Record<string, readonly [keyOf: (at: number) => string, holds: (story: Timeline) => boolean]>
    > = {
      'an order with its outputs': [(at) => `order-${at}`, isTold],
      'a page of the frequent key': [() => HOT_KEY, (story) => story.messages.length === 20],
      'an absent key': [
        (at) => `absent-${at}`,
        (story) => story.messages.length + story.missing.length === 0,
      ],
    };
    const cells = [['timeline of', 'median ms', 'most ms']];
    let most = 0;
    for (const [name, [keyOf, holds]] of Object.entries(cases)) {
      const times: number[] = [];
      for (let at = 0; at < STORIES; at += 1) {
        const askedAt = performance.now();
        const story = await admin.timeline(keyOf(at));
        times.push(performance.now() - askedAt);
        if (!holds(story)) throw new Error(`the timeline of ${name} is wrong: ${JSON.stringify(story)}`);
      }
      most = Math.max(most, ...times);
      cells.push([name, median(times).toFixed(1), Math.max(...times).toFixed(1)]);
    }
    printCells(cells, 1);
    const figure = `slowest timeline among ${messages} messages`;
    return [{ figure, asked: `< ${MS_MAX} ms`, reached: `${most.toFixed(0)} ms`, met: most < MS_MAX }];
  } finally {
    await cluster.stop();
  }
}

async function fill(options: { readonly namesrvAddr: string }, messages: number): Promise<void> {
  await using producer = new DefaultMQProducer('bench_fill', { ...options, sendMsgTimeout: 60_000 });
  const body = Buffer.from('{"n":1}');
  let sent = 0;
  for (let story = 0; story < STORIES; story += 1) {
    await producer.send({ topic: 'orders', body, shardingKey: `order-${story}` });
    const end = Math.round((messages * (story + 1)) / STORIES);
    const sender = async (): Promise<void> => {
      while (sent < end) {
        const at = sent++;
        const topic = `topic-${Math.floor(at / RUN) % TOPICS}`;
        await producer.send({ topic, body, shardingKey: at % 10 === 0 ? HOT_KEY : `key-${at}` });
      }
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, sender));
  }
}
