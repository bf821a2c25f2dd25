import { DefaultMQProducer } from '@ledgermq/client';
import { Administration, Cluster, mapConcurrently } from '@ledgermq/client/internal';
import { cpuSeconds, type LocalCluster } from '@ledgermq/cluster';
import { defaultSubscriptionGroup, plainTopic, TopicPerm } from '@ledgermq/protocol';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { TOPIC } from './bench-cluster.ts';
import { runSendLoad } from './cluster-load.ts';
import { startDefaultCluster } from './default-cluster.ts';
import { geometricMean, printCells, sum, type Verdict } from './report.ts';

interface RunningConsole extends AsyncDisposable {
  readonly pid: number;
  get(path: string): Promise<void>;
}

/** The paths that a page polls, with their intervals in ms. */
type Polls = Readonly<Record<string, number>>;

const LEDGERMQ = fileURLToPath(new URL('../../../packages/cli/bin/ledgermq.mjs', import.meta.url));
const TOPICS = 10_000;
const GROUPS = 1_000;
const QUEUES = 4;
const AT_ONCE = 256;
const SCREEN_MS_MAX = 1_000;
const SLOWDOWN_MAX = 0.03;
/** As long as the figures of all groups are kept, so that each window reads them once. */
const WINDOW_MS = 16_000;
const NOW: Polls = { findings: 5_000, overview: 2_000 };
const CLUSTER: Polls = { findings: 5_000, overview: 5_000, cluster: 400 };

/** The screens of the console with 10,000 topics and 1,000 consumer groups, and what an open page costs. Linux only. */
export async function benchConsole(directory: string, rounds: number, bodyBytes: number): Promise<Verdict[]> {
  const { cluster } = await startDefaultCluster(directory);
  try {
    const verdicts = [await timeScreens(cluster, await populate(cluster))];
    await using running = await startConsole(cluster);
    verdicts.push(await timeSends(cluster, running, rounds, bodyBytes));
    return [...verdicts, ...(await measureCost(cluster, running))];
  } finally {
    await cluster.stop();
  }
}

/** Each group has offsets in a topic of its own, and a backlog. Returns the id of a message of `topic-0`. */
async function populate({ namesrvAddr }: LocalCluster): Promise<string> {
  using cluster = new Cluster(namesrvAddr.split(';'));
  const { topics, groups, offsets } = new Administration(cluster);
  const brokers = await cluster.brokers();
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
  await mapConcurrently(numbers(TOPICS), AT_ONCE, (at) => {
    const config = plainTopic(`topic-${at}`, QUEUES, TopicPerm.read | TopicPerm.write);
    return topics.put(brokers.map((brokerName) => ({ brokerName, config })));
  });
  await using producer = new DefaultMQProducer('bench_setup', { namesrvAddr });
  const ids = await mapConcurrently(numbers(GROUPS), AT_ONCE, async (at) => {
    const [group, topic] = [`group-${at}`, `topic-${at}`];
    for (const brokerName of brokers) {
      await groups.replace({ brokerName, config: defaultSubscriptionGroup(group) });
      await offsets.begin(group, { topic, brokerName, queueId: 0 });
    }
    return (await producer.send({ topic, body: `{"order":${at}}`, keys: `order-${at}` })).offsetMsgId;
  });
  return ids[0] ?? '';
}

async function startConsole({ namesrvAddr }: LocalCluster): Promise<RunningConsole> {
  const args = [LEDGERMQ, 'console', '-n', namesrvAddr, '--listen', '127.0.0.1:0'];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  const [line] = (await Promise.race([once(createInterface(child.stdout), 'line'), ended])) as unknown[];
  const url = /http:\S+/.exec(String(line))?.[0];
  if (url === undefined) throw new Error('the console has not started');
  return {
    pid: child.pid ?? 0,
    async get(path) {
      const response = await fetch(`${url}/api/v1/${path}`);
      const text = await response.text();
      if (!response.ok || !text.includes('"missing":[]')) throw new Error(`${path}: ${text.slice(-500)}`);
    },
    async [Symbol.asyncDispose]() {
      child.kill();
      await ended;
    },
  };
}

/** Each screen is the first of a new console, so nothing is cached or compiled. Every screen also asks for the findings and the overview. */
async function timeScreens(cluster: LocalCluster, id: string): Promise<Verdict> {
  const screens = {
    now: ['overview'],
    cluster: ['cluster'],
    topics: ['topics'],
    topic: ['topics/topic-0', 'messages?topic=topic-0'],
    groups: ['groups'],
    group: ['groups/group-0'],
    search: ['topics?search=99&namesOnly=true', 'groups?search=99', 'message-search?text=order-0'],
    message: [`messages/${id}`, `messages/${id}/explanations`],
    'dead letters': ['dead-letters'],
    waiting: ['timers', 'transactions?state=open'],
    changes: ['changes'],
  };
  const rows: [string, number, number][] = [];
  for (const [name, paths] of Object.entries(screens)) {
    await using running = await startConsole(cluster);
    await running.get('session');
    const timed = async (): Promise<number> => {
      const startedAt = performance.now();
      await Promise.all([...new Set([...paths, 'findings', 'overview'])].map((path) => running.get(path)));
      return Math.round(performance.now() - startedAt);
    };
    rows.push([name, await timed(), await timed()]);
  }
  printCells([['screen', 'first, ms', 'again, ms'], ...rows.map((row) => row.map(String))], 1);
  const [[name, ms] = ['', Number.NaN]] = rows.toSorted((a, b) => b[1] - a[1]);
  return {
    figure: `requests of the slowest screen, ${TOPICS} topics and ${GROUPS} groups`,
    asked: `<= ${SCREEN_MS_MAX} ms`,
    reached: `${ms} ms (${name})`,
    met: ms <= SCREEN_MS_MAX,
  };
}

/** Polls as a page does while `work` runs. */
async function withPage<Result>(
  running: RunningConsole,
  polls: Polls,
  work: Promise<Result>,
): Promise<Result> {
  const closed = new AbortController();
  const polling = Object.entries(polls).map(async ([path, ms]) => {
    while (!closed.signal.aborted) {
      await running.get(path);
      await delay(ms, undefined, { signal: closed.signal }).catch(() => undefined);
    }
  });
  const [result] = await Promise.all([work.finally(() => closed.abort()), ...polling]);
  return result;
}

/** Windows with and without the first screen take turns, because the speed of a shared machine drifts. */
async function timeSends(
  { namesrvAddr }: LocalCluster,
  running: RunningConsole,
  rounds: number,
  bodyBytes: number,
): Promise<Verdict> {
  const rate = async (polls: Polls, durationMs: number = WINDOW_MS): Promise<number> => {
    const load = {
      namesrvAddr,
      topic: TOPIC,
      inFlight: 512,
      batch: false,
      bodyBytes,
      warmupMs: 300,
      durationMs,
    };
    return (await withPage(running, polls, runSendLoad(load))).messagesPerSecond;
  };
  await rate(NOW, WINDOW_MS / 2);
  const ratios: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const opensFirst = round % 2 === 0;
    const [first, second] = [await rate(opensFirst ? NOW : {}), await rate(opensFirst ? {} : NOW)];
    ratios.push(opensFirst ? first / second : second / first);
  }
  const ratio = geometricMean(ratios);
  return {
    figure: 'send rate with an open console',
    asked: `>= ${1 - SLOWDOWN_MAX}x of that without`,
    reached: `${ratio.toFixed(3)}x (rounds: ${ratios.map((one) => one.toFixed(2)).join(', ')})`,
    met: ratio >= 1 - SLOWDOWN_MAX,
  };
}

/** The CPU time that a page adds is what it can take from sends at most, and is measured with much less noise than their rate. */
async function measureCost(cluster: LocalCluster, running: RunningConsole): Promise<Verdict[]> {
  const servers = [cluster.namesrv(0), ...cluster.layout.nodes.map(({ id }) => cluster.node(id))];
  const seconds = (): number =>
    sum([...servers, running].map(({ pid }) => cpuSeconds(pid ?? 0) ?? Number.NaN));
  const share = async (polls: Polls): Promise<number> => {
    const before = seconds();
    await withPage(running, polls, delay(WINDOW_MS));
    return (seconds() - before) / (WINDOW_MS / 1_000) / availableParallelism();
  };
  const [now, replicas, idle] = [await share(NOW), await share(CLUSTER), await share({})];
  return Object.entries({ first: now - idle, cluster: replicas - idle }).map(([screen, added]) => ({
    figure: `CPU time of servers and console for the ${screen} screen`,
    asked: `<= ${SLOWDOWN_MAX * 100} % of the machine`,
    reached: `${(added * 100).toFixed(1)} %`,
    met: added <= SLOWDOWN_MAX,
  }));
}
