import { Admin, Producer, Worker, type WorkerHandler } from '@ledgermq/client';
import { startBenchCluster, TOPIC } from '../bench-cluster.ts';
import { preload } from '../cluster-load.ts';
import { Progress } from '../progress.ts';
import { median, type Verdict } from '../report.ts';
import { rotated } from '../turns.ts';

export interface StepRateOptions {
  readonly directory: string;
  readonly rounds: number;
  readonly durationMs: number;
  readonly bodyBytes: number;
}

const OUTPUTS = 'BenchOutputs';
const CONCURRENCY = 200;
/** For each second of a round. */
const INPUTS_PER_SECOND = 10_000;

/** A handler with one output: emitted, or sent before the acknowledgement. One broker group with three replicas. */
export async function compareSteps({
  directory,
  rounds,
  durationMs,
  bodyBytes,
}: StepRateOptions): Promise<Verdict> {
  const cluster = await startBenchCluster(directory, 'SYNC_FLUSH', 1);
  try {
    const { namesrvAddr } = cluster;
    await using admin = new Admin({ namesrvAddr });
    await using producer = new Producer('bench_steps', { namesrvAddr });
    await admin.ensureTopic(OUTPUTS);
    const count = Math.ceil((INPUTS_PER_SECOND * durationMs) / 1_000);
    await preload(namesrvAddr, TOPIC, count, bodyBytes);
    const handlers: Record<'step' | 'send', WorkerHandler> = {
      step: ({ body }, { emit }) => emit({ topic: OUTPUTS, body }),
      send: async ({ body }) => void (await producer.send({ topic: OUTPUTS, body })),
    };
    const rates = { step: [] as number[], send: [] as number[] };
    // Round 0 is the warm-up.
    for (let round = 0; round <= rounds; round++) {
      for (const way of rotated(['step', 'send'] as const, round)) {
        const rate = await rateOf(namesrvAddr, `bench_${way}_${round}`, handlers[way], count);
        if (round > 0) rates[way].push(rate);
      }
    }
    const ratio = median(rates.step.map((rate, round) => rate / (rates.send[round] ?? Number.NaN)));
    return {
      figure: 'steps with one output relative to a send and an acknowledgement',
      asked: '>= 0.50x',
      reached: `${ratio.toFixed(2)}x (${median(rates.step).toFixed(0)} and ${median(rates.send).toFixed(0)} msg/s)`,
      met: ratio >= 0.5,
    };
  } finally {
    await cluster.stop();
  }
}

/** Inputs per second, from the first delivery until the broker has the last acknowledgement. */
async function rateOf(
  namesrvAddr: string,
  group: string,
  handler: WorkerHandler,
  count: number,
): Promise<number> {
  const progress = new Progress(count);
  await using worker = new Worker(group, { namesrvAddr, concurrency: CONCURRENCY });
  worker.subscribe(TOPIC, (message, context) => {
    progress.add(1);
    return handler(message, context);
  });
  await worker.start();
  await progress.reached();
  await worker.shutdown();
  const rate = progress.rate();
  await using admin = new Admin({ namesrvAddr });
  // The topic has one more message, which has created it.
  if ((await admin.lag(group)).lag > 1) throw new Error(`${group} has not acknowledged all its messages`);
  return rate;
}
