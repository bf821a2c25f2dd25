import { DefaultMQProducer } from '@ledgermq/client';
import { cpuSeconds, type GroupMode, type LocalCluster } from '@ledgermq/cluster';
import { masterOf, waitForCatchUp } from '@ledgermq/harness/cluster';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { percentile } from '../chaos/failover/percentiles.ts';
import type { CaseTable, Outcome } from './case-table.ts';
import { PATIENCE_MS, runClient, type ClientProgram } from './client-program.ts';
import { askNode } from '../cluster/node-request.ts';
import { sendPaced, type PacedSends } from './paced-sends.ts';
import { withSettledCluster } from './settled-cluster.ts';

/** Several times the amount that a broker keeps in memory. */
export const BACKLOG_MIB = 256;
const PADDING = 'x'.repeat(16_384);
const MESSAGES_PER_MIB = 64;
const BODY = 'backlog';
const IN_FLIGHT = 64;
const SEND_TIMEOUT_MS = 60_000;
const SLAVE_SHARE_MIN = 2 / 3;
const PAUSE_MS = '50';
/** How long messages are sent without readers. */
const ALONE_MS = 5_000;
/** Minimum time for which messages are sent with readers. */
const SENDING_MS = 15_000;
/** Fraction by which readers may reduce the send rate. */
const SENDS_LOST_MAX = 0.1;

/** Suffixes of the case names. */
const SITUATIONS: Readonly<Record<GroupMode, string>> = {
  raft: '',
  'classic-sync': ' of a SYNC_MASTER',
  'classic-async': ' of an ASYNC_MASTER',
};

export interface Backlog {
  readonly mebibytes: number;
  readonly mode: GroupMode;
}

interface Moment {
  readonly at: number;
  /** CPU time of the master so far, in seconds; NaN if the system does not report it. */
  readonly cpu: number;
}

/** Sends, and the period for which their latency and the CPU time of the master are reported. */
interface Phase extends PacedSends {
  readonly from: Moment;
  readonly to: Moment;
}

/**
 * Consumers that are far behind read most messages from slaves, and do not disturb sends. Both versions of the client consume at the
 * same time, each one half of the backlog. Latency and CPU time are reported but not judged: all processes share the processors.
 */
export async function runBacklogCases(
  table: CaseTable,
  programs: readonly ClientProgram[],
  { mebibytes, mode }: Backlog,
): Promise<void> {
  const messages = Math.round((mebibytes * MESSAGES_PER_MIB) / programs.length);
  await withSettledCluster({ groups: 1, mode }, async (cluster) => {
    const master = await masterOf(cluster, cluster.layout.groups[0]?.brokerName ?? '');
    const now = (): Moment => ({
      at: performance.now(),
      cpu: cpuSeconds(cluster.node(master).pid ?? 0) ?? NaN,
    });
    const enabled = Buffer.from('slaveReadEnable=true\n');
    await askNode(cluster, master, createRequest(RequestCode.UPDATE_BROKER_CONFIG, {}, enabled));
    const topics = programs.map((_, i) => `Backlog_${i}`);
    // The master serves the end of its log from memory, so each topic gets an equal part of that end.
    await Promise.all(topics.map((topic) => fill(cluster, topic, messages)));
    await waitForCatchUp(cluster);
    console.log(`${mebibytes} MiB are stored`);

    const from = now();
    const alone = { from, ...(await sendPaced(cluster.namesrvAddr, delay(ALONE_MS))), to: now() };
    const readers = programs.map((program, i) => startReader(cluster, program, topics[i] ?? '', messages));
    const first = Promise.race(readers.map(({ began }) => began)).then(now);
    const last = Promise.all(readers.map(({ finished }) => finished)).then(now);
    const [sends, received] = await Promise.all([
      sendPaced(cluster.namesrvAddr, Promise.all([last, delay(SENDING_MS)])),
      Promise.all(readers.map(({ ended }) => ended)),
    ]);
    const beside = { ...sends, from: await first, to: await last };

    const served = await Promise.all(cluster.layout.nodes.map(({ id }) => servedBy(cluster, id)));
    const pooled = 1 - (await servedBy(cluster, master)) / Math.max(1, sum(served));
    const fromMaster = await bytesServedByMaster(cluster, master, topics);
    for (const [i, { client }] of programs.entries()) {
      // A lower bound: headers, repeated pulls and the client's own messages count for the master.
      const share = Math.max(0, 1 - (fromMaster[i] ?? Infinity) / (messages * PADDING.length));
      await table.run(`a backlog is read from slaves${SITUATIONS[mode]}`, client, async () => ({
        acknowledged: messages,
        stored: received[i] ?? 0,
        problem: Math.min(share, pooled) < SLAVE_SHARE_MIN ? 'the master served too many messages' : null,
        note: `${Math.floor(share * 100)} % of ${messages / MESSAGES_PER_MIB} MiB came from slaves, ${Math.floor(pooled * 100)} % for all clients`,
      }));
    }
    await table.run(`sends beside the readers of a backlog${SITUATIONS[mode]}`, 'LedgerMQ', async () =>
      judgeSends(alone, beside),
    );
  });
}

function judgeSends(alone: Phase, beside: Phase): Outcome {
  const slower = beside.perSecond < alone.perSecond * (1 - SENDS_LOST_MAX);
  return {
    acknowledged: null,
    stored: null,
    problem: slower ? 'the readers slow down the sends' : null,
    note: `with readers ${figures(beside)}; without ${figures(alone)}`,
  };
}

function figures({ acknowledged, perSecond, from, to }: Phase): string {
  const latencies = acknowledged
    .filter(({ dueAt }) => dueAt >= from.at && dueAt <= to.at)
    .map(({ latencyMs }) => latencyMs);
  const [p50, p99] = [0.5, 0.99].map((share) => percentile(latencies, share).toFixed(1));
  const [cpu, seconds] = [to.cpu - from.cpu, (to.at - from.at) / 1_000];
  const busy = Number.isNaN(cpu) ? '' : `, master ${cpu.toFixed(2)} s of CPU`;
  return `${perSecond.toFixed(0)} per second, p50 ${p50} p99 ${p99} ms${busy} in ${seconds.toFixed(1)} s`;
}

async function fill({ namesrvAddr }: LocalCluster, topic: string, messages: number): Promise<void> {
  const producer = new DefaultMQProducer('backlog_producer', {
    namesrvAddr,
    sendMsgTimeout: SEND_TIMEOUT_MS,
  });
  await producer.start();
  let left = messages;
  const send = async (): Promise<void> => {
    while (left > 0) {
      left -= 1;
      // The program prints bodies, but no properties.
      await producer.send({ topic, body: BODY, properties: { PADDING } });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, send));
  await producer.shutdown();
}

interface Reader {
  /** The first message of the backlog has arrived, or the program has ended. */
  readonly began: Promise<unknown>;
  /** The same for the last message. The program continues until it has received its own messages. */
  readonly finished: Promise<unknown>;
  /** The number of messages received, when the program has ended. */
  readonly ended: Promise<number>;
}

function startReader(cluster: LocalCluster, program: ClientProgram, topic: string, messages: number): Reader {
  const [begin, end] = [new AbortController(), new AbortController()];
  let received = 0;
  const stalled = setTimeout(() => end.abort(), PATIENCE_MS).unref();
  const ended = runClient(
    program,
    [cluster.namesrvAddr, topic, PAUSE_MS],
    ({ event, payload }) => {
      if (event !== 'received' || payload !== BODY) return;
      received += 1;
      stalled.refresh();
      if (received === 1) begin.abort();
      if (received === messages) end.abort();
    },
    end.signal,
  ).then(() => {
    if (received < messages)
      throw new Error(`${program.client} received ${received} of ${messages} messages`);
    return received;
  });
  // `ended` reports a failure of the program.
  const reached = ({ signal }: AbortController): Promise<unknown> =>
    Promise.race([once(signal, 'abort'), ended.catch(() => undefined)]);
  return { began: reached(begin), finished: reached(end), ended };
}

/**
 * Bytes that the master served to the consumer of each topic. Only the master reports by consumer group, so its numbers are compared with
 * its total.
 */
async function bytesServedByMaster(
  cluster: LocalCluster,
  master: string,
  topics: readonly string[],
): Promise<number[]> {
  const statistic = (statsName: string): Promise<number[]> =>
    Promise.all(
      topics.map(async (topic) => {
        const fields = { statsName, statsKey: `${topic}@flow_consumer_${topic}` };
        const { body } = await askNode(
          cluster,
          master,
          createRequest(RequestCode.VIEW_BROKER_STATS_DATA, fields),
        );
        return (JSON.parse(body.toString()) as { readonly statsDay: { readonly sum: number } }).statsDay.sum;
      }),
    );
  const byGroups = sum(await statistic('GROUP_GET_NUMS'));
  const total = await servedBy(cluster, master);
  if (byGroups !== total)
    throw new Error(`the master served ${total} messages, but reports ${byGroups} for the consumers`);
  return statistic('GROUP_GET_SIZE');
}

async function servedBy(cluster: LocalCluster, nodeId: string): Promise<number> {
  const { body } = await askNode(cluster, nodeId, createRequest(RequestCode.GET_BROKER_RUNTIME_INFO, {}));
  const { table } = JSON.parse(body.toString()) as { readonly table: Readonly<Record<string, string>> };
  return Number(table['msgGetTotalTodayNow']);
}

function sum(counts: readonly number[]): number {
  return counts.reduce((all, count) => all + count, 0);
}
