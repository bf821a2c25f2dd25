// Finds the fields of `--json` for the reference of the commands, by running them. They run in this process, because a process for
// each command would take ten times as long.
import { DefaultMQPushConsumer } from '@ledgermq/client';
import { fetchNodeStatus, layoutOnFreePorts, LocalCluster } from '@ledgermq/cluster';
import { scratchFolder, until } from '@ledgermq/harness';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from '../src/program.ts';

/** The top-level fields that each command prints with `--json`, by a name such as `ledgermq topics list`. */
export type JsonFields = ReadonlyMap<string, ReadonlySet<string>>;

/** Runs a command with `--json`. Resolves to the number of objects that it has printed. */
type Run = (name: string, args?: string) => Promise<number>;

/** Starts a name server, two nodes and a gateway, and runs the commands that need no fault and no access control. */
export async function printedJsonFields(): Promise<JsonFields> {
  const fields = new Map<string, Set<string>>();
  const run: Run = async (name, args = '') => {
    const words = `${name} ${args} --json`.split(/ +/);
    const printed = await outputOf(() => buildProgram().parseAsync(words, { from: 'user' }));
    const lines = printed.split('\n').filter((line) => line !== '');
    const known = fields.getOrInsertComputed(`ledgermq ${name}`, () => new Set());
    for (const line of lines) for (const field of Object.keys(JSON.parse(line) as object)) known.add(field);
    return lines.length;
  };
  const directory = scratchFolder();
  const dataDir = join(directory, 'data');
  const layout = await layoutOnFreePorts({ nodes: 2, groups: 1, gateway: true, dataDir });
  const { adminAddress = '', dataDir: nodeDirectory = '' } = layout.nodes[0] ?? {};
  const cluster = new LocalCluster({
    ...{ layout, dataDir, flushDiskType: 'ASYNC_FLUSH' },
    // A busy machine must not cause an election.
    broker: { raft: { electionTimeoutTicks: 200 } },
  });
  try {
    await cluster.start();
    await until(async () => {
      const group = (await fetchNodeStatus(adminAddress, 1_000))?.groups[0];
      return group?.role === 'leader' && group.appliedIndex > 1 && group.followers[0]?.lag === 0;
    }, 'n1 is master');
    const { namesrvAddr } = cluster;
    await administer((name, args = '') => run(name, `${args} -n ${namesrvAddr}`), namesrvAddr);
    await cluster.stop();
    await run('store verify', nodeDirectory);
    await run('secrets', join(nodeDirectory, 'secrets'));
    return fields;
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The life of one topic, one consumer group and one dead letter. */
async function administer(run: Run, namesrvAddr: string): Promise<void> {
  await run('topics create', 'orders --queues 1');
  await run('topics update', 'orders --queues 2');
  await run('groups create', 'billing');
  await run('groups update', 'billing --retry-delays 1s,2s');
  await run('send', 'orders first --tag paid --keys 7');
  {
    await using consumer = new DefaultMQPushConsumer('billing', {
      ...{ namesrvAddr, logger: false, maxReconsumeTimes: 0 },
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
    let msgId = '';
    await consumer.subscribe('orders', (message) => ((msgId = message.msgId), 'RECONSUME_LATER')).start();
    await until(async () => (await run('dlq list')) > 0, 'there is a dead letter');
    await run('dlq list', 'billing');
    await run('dlq show', `billing ${msgId}`);
    await run('messages show', `${msgId} -t orders`);
    await run('timeline', '7');
    await run('messages explain', `${msgId} -t orders -g billing`);
    await until(async () => (await run('lag', 'billing --queues')) > 0, 'the group has offsets');
    await run('groups list');
    await run('groups show', 'billing');
  }
  for (const [name, args] of [
    ['lag', 'billing'],
    ['tail', 'orders --from-start --count 1'],
    ['messages list', 'orders'],
    ['changes', '--search Group:billing'],
    ['topics list', ''],
    ['topics show', 'orders'],
    ['groups replay', 'billing -t orders --from start --dry-run'],
    ['groups reset', 'billing -t orders --to-start --dry-run'],
    ['dlq resend', 'billing --all --dry-run'],
    ['dlq delete', 'billing --yes'],
    ['schedules set', 'orders yearly --every 365d --body run'],
    ['schedules pause', 'orders yearly'],
    ['schedules list', ''],
    ['schedules show', 'orders yearly'],
    ['schedules resume', 'orders yearly'],
    ['schedules delete', 'orders yearly --yes'],
    ['groups drop-filter', 'billing -t orders --filter pdf --yes'],
    ['groups drop-topic', 'billing -t orders --yes'],
    ['groups delete', 'billing --yes'],
    ['topics purge', 'orders --yes'],
    ['topics delete', 'orders --yes'],
    ['status', ''],
    ['doctor', ''],
    ['nodes list', ''],
    ['members', ''],
    ['members', 'broker-a --voters n1,n2'],
    ['transfer', 'broker-a n1'],
    ['mode', 'broker-a raft'],
    ['upgrade finalize', ''],
  ] as const)
    await run(name, args);
}

async function outputOf(run: () => Promise<unknown>): Promise<string> {
  const write = process.stdout.write.bind(process.stdout);
  // `doctor` reports its findings with the exit code too.
  const { exitCode } = process;
  let text = '';
  process.stdout.write = (chunk: string | Uint8Array): boolean => {
    text += Buffer.from(chunk).toString();
    return true;
  };
  try {
    await run();
    return text;
  } finally {
    process.stdout.write = write;
    process.exitCode = exitCode;
  }
}
