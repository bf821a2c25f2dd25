import { DefaultMQProducer, DefaultMQPushConsumer, type ClientOptions } from '@ledgermq/client';
import { setTimeout as delay } from 'node:timers/promises';
import { Latencies, type LatencySummary } from './latencies.ts';
import type { LoadResult, LoadWindow } from './load.ts';

export interface SendLoad {
  readonly namesrvAddr: string;
  readonly topic: string;
  readonly inFlight: number;
  readonly bodyBytes: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  /** True: sends to one queue within an event-loop iteration share a frame. False: one message per frame. */
  readonly batch: boolean;
  /** Whether each message has a sharding key of its own. Default: false. */
  readonly sharded?: boolean;
  readonly window?: LoadWindow;
  readonly security?: Pick<ClientOptions, 'credentials' | 'tls'>;
}

/** Keeps `inFlight` sends of one producer pending, and counts acknowledgements after the warm-up. */
export async function runSendLoad(load: SendLoad): Promise<LoadResult> {
  await using producer = new DefaultMQProducer('bench_producer', {
    namesrvAddr: load.namesrvAddr,
    batch: load.batch,
    ...load.security,
  });
  await producer.start();
  const body = Buffer.alloc(load.bodyBytes, 'x');
  const latencies = new Latencies();
  let acknowledged = 0;
  let failed = 0;
  let measuring = false;
  let ended = false;
  let keys = 0;
  const { topic, sharded = false } = load;
  const sender = async (): Promise<void> => {
    while (!ended) {
      const sentAt = performance.now();
      try {
        await producer.send(sharded ? { topic, body, shardingKey: `order-${keys++}` } : { topic, body });
        if (!measuring || ended) continue;
        acknowledged++;
        latencies.add(performance.now() - sentAt);
      } catch {
        failed++;
      }
    }
  };
  const senders = Array.from({ length: load.inFlight }, sender);
  await delay(load.warmupMs);
  measuring = true;
  const startedAt = performance.now();
  load.window?.open();
  await delay(load.durationMs);
  load.window?.close();
  const seconds = (performance.now() - startedAt) / 1000;
  ended = true;
  const result = {
    messagesPerSecond: acknowledged / seconds,
    acknowledged,
    failed,
    latency: latencies.summary(),
  };
  await Promise.all(senders);
  return result;
}

/** Stores `count` messages at full speed. */
export async function preload(
  namesrvAddr: string,
  topic: string,
  count: number,
  bodyBytes: number,
): Promise<void> {
  await using producer = new DefaultMQProducer('bench_preload', { namesrvAddr });
  const body = Buffer.alloc(bodyBytes, 'x');
  let left = count;
  const sender = async (): Promise<void> => {
    while (left > 0) {
      left--;
      await producer.send({ topic, body });
    }
  };
  await Promise.all(Array.from({ length: 512 }, sender));
}

/** Reads `count` stored messages with one consumer; returns messages per second from the first to the last. */
export async function runTailRead(namesrvAddr: string, topic: string, count: number): Promise<number> {
  await using consumer = new DefaultMQPushConsumer(`bench_tail_${Date.now()}`, {
    namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    consumeMessageBatchMaxSize: 32,
    pullBatchSize: 128,
    pullThresholdForQueue: 4000,
  });
  let received = 0;
  let firstAt = 0;
  const seconds = new Promise<number>((resolve) => {
    consumer.subscribe(topic, '*').registerMessageListener((messages) => {
      if (received === 0) firstAt = performance.now();
      received += messages.length;
      if (received >= count) resolve((performance.now() - firstAt) / 1000);
    });
  });
  await consumer.start();
  return count / (await seconds);
}

/** Sends at a steady rate and measures the latency from the send to the listener, both in this process. */
export async function runEndToEnd(
  namesrvAddr: string,
  topic: string,
  rate: number,
  durationMs: number,
): Promise<LatencySummary> {
  await using producer = new DefaultMQProducer('bench_latency', { namesrvAddr });
  await using consumer = new DefaultMQPushConsumer(`bench_latency_${Date.now()}`, {
    namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
  });
  const latencies = new Latencies();
  let measuring = false;
  consumer.subscribe(topic, '*', (message) => {
    if (measuring) latencies.add(performance.now() - message.body.readDoubleBE(0));
  });
  await consumer.start();
  const send = (): void => {
    const body = Buffer.alloc(1024, 'x');
    body.writeDoubleBE(performance.now(), 0);
    producer.send({ topic, body }).catch(() => undefined);
  };
  const startedAt = performance.now();
  let sent = 0;
  while (performance.now() - startedAt < durationMs + 3000) {
    const elapsed = performance.now() - startedAt;
    // The first seconds include connecting, rebalancing and compilation, and are not measured.
    measuring = elapsed > 3000;
    for (const due = (elapsed / 1000) * rate; sent < due; sent++) send();
    await delay(1);
  }
  await delay(500);
  return latencies.summary();
}
