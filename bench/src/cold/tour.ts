import { Admin } from '@ledgermq/client';
import { runCli, until, type RunResult } from '@ledgermq/harness';
import { createRequest, parseOffsetMsgId, RequestCode } from '@ledgermq/protocol';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { readBacklog } from '../backlog-reader.ts';
import { masterPort } from '../bench-master.ts';
import { askBroker } from '../broker-request.ts';
import { segmentFiles } from '../page-cache.ts';
import { sendsText, TURN_MS_MAX, waitsText, type Judgement } from './judgement.ts';
import { Landmarks, NODES, QUEUE_IDS, RARE_TAG, Topics, type Stage } from './stage.ts';

/** Prepares, and returns what is measured. That throws unless it had its effect. */
type Step = (stage: Stage, admin: Admin) => Promise<() => Promise<unknown>> | (() => Promise<unknown>);

const GROUP = 'tour';
/** Followers and background work go on after a step has returned. */
const AFTERMATH_MS = 2_000;
const SQL_MS = 4_000;
/** The others stay, so that retention has to move them. */
const DELIVERED = 5;
const RETENTION_MS_MAX = 90_000;

const STEPS: Readonly<Record<string, Step>> = {
  'query by key': (stage) => () => find(stage, ['messages', 'list', Topics.WHOLE, '--key', Landmarks.BY_KEY]),
  'query by message id': (stage) => () =>
    find(stage, ['messages', 'show', stage.landmark(Landmarks.BY_ID).msgId, '--topic', Topics.WHOLE]),
  'offset by time': (stage) => async () => {
    const header = {
      topic: Topics.WHOLE,
      queueId: '0',
      timestamp: String(stage.landmark(Landmarks.BY_TIME).sentAt),
    };
    const { extFields } = await ask(stage, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, header);
    if (!(Number(extFields['offset']) > 0)) throw new Error('the search has found no offset');
  },
  lag: async (stage, admin) => {
    await admin.ensureGroup(GROUP);
    await admin.resetOffsets(GROUP, Topics.WHOLE, 'begin');
    return () => find(stage, ['lag', GROUP]);
  },
  'reset to a time': (stage, admin) => () =>
    admin.resetOffsets(GROUP, Topics.WHOLE, new Date(stage.landmark(Landmarks.BY_ID).sentAt), { skip: true }),
  'SQL92 pull': (stage) => async () => {
    const read = {
      host: '127.0.0.1',
      port: await masterPort(stage.cluster),
      topic: Topics.WHOLE,
      subscription: `TAGS = '${RARE_TAG}'`,
      expressionType: 'SQL92',
      queueIds: QUEUE_IDS,
      maxMsgNums: 32,
      bytesPerSecond: null,
    } as const;
    const { messages } = await readBacklog(read, AbortSignal.timeout(SQL_MS));
    if (messages === 0) throw new Error('no message has matched');
  },
  'old delayed messages': async (stage) => {
    const waiting = await find(stage, ['timers', 'list', '--limit', String(DELIVERED)]);
    return async () => {
      for (const { id } of waiting) await run(stage, ['timers', 'deliver', String(id)]);
    };
  },
  'dead letter': (stage) => async () => {
    const offset = String(parseOffsetMsgId(stage.landmark(Landmarks.DEAD).offsetMsgId).offset);
    const header = { group: GROUP, offset, delayLevel: '-1', originTopic: Topics.WHOLE, unitMode: 'false' };
    await ask(stage, RequestCode.CONSUMER_SEND_MSG_BACK, header);
    await find(stage, ['dlq', 'list', GROUP]);
  },
  backup: (stage) => () => run(stage, ['backup', backupFolder(stage), '--yes']),
  'deletion of a topic': (stage, admin) => {
    rmSync(backupFolder(stage), { recursive: true, force: true });
    return () => admin.deleteTopic(Topics.WHOLE);
  },
  purge: (_, admin) => () => admin.purgeTopic(Topics.LARGE),
  retention: (stage) => {
    const oldest = (): (string | undefined)[] =>
      NODES.map((id) => segmentFiles(join(stage.cluster.dataDir, id))[0]);
    const before = oldest();
    const hours = Array.from({ length: 24 }, (_, hour) => String(hour).padStart(2, '0'));
    return async () => {
      await stage.configure({ fileReservedTime: 0, deleteWhen: hours.join(';') });
      const hasDeleted = (): boolean => oldest().every((file, at) => file !== before[at]);
      await until(hasDeleted, 'every node has deleted its oldest segment', RETENTION_MS_MAX);
    };
  },
};

/** After a restart, runs one kind of work on old data after the other, each with empty caches. It destroys the backlog. */
export async function tour(stage: Stage): Promise<Judgement[]> {
  await stage.restart();
  await using admin = new Admin({ namesrvAddr: stage.cluster.namesrvAddr, logger: false });
  const asked = `no wait over ${TURN_MS_MAX} ms`;
  const judgements: Judgement[] = [];
  for (const [step, prepare] of Object.entries(STEPS)) {
    try {
      judgements.push({ step, asked, ...(await measure(stage, await prepare(stage, admin))) });
    } catch (error) {
      judgements.push({ step, asked, reached: `failed: ${(error as Error).message}`, met: false });
    }
  }
  return judgements;
}

async function measure(stage: Stage, work: () => Promise<unknown>): Promise<Omit<Judgement, 'asked'>> {
  const master = await stage.master();
  stage.chill();
  const startedAt = performance.now();
  const timed = work().then(() => delay(AFTERMATH_MS, performance.now() - startedAt));
  const { result: tookMs, sends } = await stage.beside(timed);
  const nodes = NODES.map((id) => {
    const counts = stage.counts(id);
    return `\n          ${id === master.id ? 'master  ' : 'follower'} ${(counts.readBytes / 2 ** 20).toFixed(2)} MiB, ${waitsText(counts)}`;
  });
  return {
    reached: `${tookMs.toFixed(0)} ms, ${sendsText(sends)}${nodes.join('')}`,
    met: stage.worstCounts().turnWaitMaxMs <= TURN_MS_MAX,
  };
}

async function ask(
  stage: Stage,
  code: number,
  header: Readonly<Record<string, string>>,
): ReturnType<typeof askBroker> {
  return askBroker(await masterPort(stage.cluster), createRequest(code, header));
}

async function run(stage: Stage, args: readonly string[]): Promise<RunResult> {
  const result = await runCli([...args, '-n', stage.cluster.namesrvAddr]);
  if (result.code !== 0) throw new Error(`ledgermq ${args.join(' ')}: ${result.stderr.trim()}`);
  return result;
}

async function find(stage: Stage, args: readonly string[]): Promise<RunResult['json']> {
  const { json } = await run(stage, [...args, '--json']);
  if (json.length === 0) throw new Error(`ledgermq ${args.join(' ')} has found nothing`);
  return json;
}

/** It lies outside the data directory, so the volumes do not model it. */
function backupFolder(stage: Stage): string {
  return join(stage.cluster.dataDir, '..', 'backup');
}
