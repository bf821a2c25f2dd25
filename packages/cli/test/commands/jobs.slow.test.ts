import { SimpleConsumer } from '@ledgermq/client';
import type { RunResult } from '@ledgermq/harness';
import type { TestCluster } from '@ledgermq/harness/cluster';
import test from 'ava';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startOneNode } from '../one-node.ts';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startOneNode();
});
test.after.always(() => cluster.stop());

function run(line: string, ...more: string[]): Promise<RunResult> {
  return cluster.run([...line.split(' '), ...more]);
}

test.serial('a topic gets priorities and keys, which messages keep through `tail` and `send`', async (t) => {
  t.regex(
    (await run('topics create jobs --priority-levels 3 --deduplication-window 24h')).stdout,
    /3 priority levels, deduplication window 1d, one broker group/,
  );
  t.like(await run('topics create other --priority-levels 3 --queues 4'), { code: 2 });
  t.like((await run('topics list --json')).json, [
    { topic: 'jobs', priorityLevels: 3, deduplicationWindowMs: 86_400_000, oneBrokerGroup: true },
  ]);
  const send = 'send jobs refund --priority 2 --deduplication-key refund-7';
  t.like((await run(`${send} --json`)).json, [{ queueId: 2, duplicate: false }]);
  t.regex((await run(send)).stdout, /^not stored: a duplicate of broker-a queue 2 offset 0/);

  const printed = await run('tail jobs --from-start --count 1 --json');
  t.like(printed.json, [{ priority: 2, deduplicationKey: 'refund-7', schedule: null }]);
  const file = join(cluster.dataDir, 'jobs.jsonl');
  writeFileSync(file, `${printed.stdout}{"body":"mail","priority":1,"deduplicationKey":"mail-7"}\n`);
  t.regex(
    (await run('send jobs --format json --file', file)).stdout,
    /^stored 1 message .*queue 1; left out 1 duplicate/,
  );
  t.like(await run('send jobs --deduplication-key k --file', file), { code: 2 });
  t.regex(
    (await run(`messages show ${String(printed.json[0]?.['offsetMsgId'])}`)).stdout,
    /priority: +2\ndeduplication key: +refund-7\n/,
  );
  t.like((await run('topics update jobs --deduplication-window none --yes --json')).json, [
    { brokers: [{ deduplicationWindowMs: null, priorityLevels: 3 }] },
  ]);
});

test.serial('a group shows its limits, and its lag by priority', async (t) => {
  t.like(await run('groups create billing --concurrency 5'), { code: 2 });
  t.like(await run('groups create billing -t jobs --concurrency 5 --rate 100/s --priority-factor 99'), {
    code: 0,
  });
  await using consumer = new SimpleConsumer('billing', {
    namesrvAddr: cluster.namesrvAddr,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    logger: false,
  });
  consumer.subscribe('jobs');
  await consumer.start();
  const leased = await consumer.receive();
  const { stdout } = await run('groups show billing');
  t.regex(stdout, /priority factor: +99 %.*\nlimits: +jobs: concurrency 5, rate 100\/s\n/);
  t.regex(stdout, /QUEUE +PRIORITY +HELD BY/);
  const levels = (await run('lag billing -t jobs --queues --min 1 --json')).json.map(({ priority }) =>
    Number(priority),
  );
  t.deepEqual(
    levels.sort((a, b) => a - b),
    [1, 2],
  );
  await Promise.all(leased.map((message) => message.ack()));
  await run('groups update billing -t jobs --concurrency none --rate 5/10m');
  t.like((await run('groups show billing --json')).json, [
    {
      limits: [{ topic: 'jobs', concurrency: null, rate: { count: 5, periodMs: 600_000 } }],
      priorityFactor: 99,
    },
  ]);
  await run('groups update billing --filter-wait 10m');
  t.like((await run('groups show billing --json')).json, [{ filterWaitMs: 600_000 }]);
});

test.serial('a schedule is set, sends, and is paused, shown and deleted', async (t) => {
  await run('topics create ticks --queues 1');
  const wrong = await run('schedules set ticks tick --body x --cron', '61 * * * *');
  t.like(wrong, { code: 1, stdout: '' });
  t.regex(wrong.stderr, /61/);
  const doubtful = await run('schedules set ticks tick --body x --time-zone BST --cron', '0 9 * * *');
  t.regex(doubtful.stderr, /^warning: .*Asia\/Dhaka.*next planned times are \w+, .* 09:00:00 \+06:00/);
  t.regex((await run('schedules show ticks tick')).stdout, /warning: .*Europe\/London/);
  t.like((await run('schedules set ticks tick --every 1s --body ping --tag probe --json')).json, [
    { topic: 'ticks', name: 'tick', everyMs: 1_000, paused: false },
  ]);
  t.like((await run('tail ticks --from-start --count 1 --json')).json, [
    { body: 'ping', tags: 'probe', schedule: { name: 'tick' } },
  ]);
  t.like((await run('schedules pause ticks tick --json')).json, [{ paused: true, nextAt: null }]);
  t.regex((await run('schedules list')).stdout, /^ticks +tick +paused +- +\d{4}-.* every 1s$/m);
  t.regex((await run('schedules show ticks tick')).stdout, /when: +every 1s\n[^]*\nping\n?$/);
  t.regex((await run('topics delete ticks')).stderr, /also deletes its 1 schedule: tick/);
  t.like(await run('schedules delete ticks tick --yes'), { code: 0 });
  const gone = await run('schedules resume ticks tick');
  t.is(gone.code, 1);
  t.regex(gone.stderr, /ticks has no schedule tick/);
});

test.serial('a delayed message is cancelled by its key, and one that was delivered is not', async (t) => {
  await run('topics update jobs --deduplication-window 1h --yes');
  await run('send jobs later --deduplication-key later-7 --delay 1h');
  const cancel = 'timers cancel --yes --topic jobs --deduplication-key';
  t.like((await run(`${cancel} later-7 --json`)).json, [{ topic: 'jobs', outcome: 'recalled' }]);
  const late = await run(`${cancel} refund-7`);
  t.is(late.code, 1);
  t.regex(late.stderr, /has been delivered/);
  t.like(await run('timers cancel --topic jobs'), { code: 2 });
});
