/*
 * Runs the broker of a built checkout of another commit, fills it as clients would, and records its directory in
 * testdata/releases for releases.slow.io.test.ts:
 *
 *   node dist/test/recorded/record-release.js CHECKOUT COMMIT [--plain] [--no-snapshots] [--no-leases] [--no-jobs] [--set-aside] [--three]
 *
 * --plain is for commits that have no delayed messages, transactions, stored locks or administration of groups,
 * --no-leases for those that have no leases or backups, and --no-jobs for those below cluster version 4. --set-aside adds
 * messages for a filter that is set aside, takes over a minute, and names the recording COMMIT-set-aside.
 * --three records a group of three as COMMIT-three, without a backup. Its node n3 is killed halfway, and so lacks the later entries.
 */
import { execFileSync, fork, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  createRequest,
  decodeReceivedMessages,
  encodeLockQueues,
  encodeReceiveHeader,
  encodeSendHeaderV2,
  encodeSettlements,
  RequestCode,
  SCHEDULE_CHANGE,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, connect, freePorts, type Connection } from '@ledgermq/protocol/net';
import { sendHeader } from '../server-fixture.ts';
import { filesIn, writeRelease, type RecordedLease } from './release-directory.ts';

type Fields = Readonly<Record<string, string>>;

const HOST = '127.0.0.1';
const [checkout, commit, ...flags] = process.argv.slice(2);
const plain = flags.includes('--plain');
const withLeases = !plain && !flags.includes('--no-leases');
const withJobs = withLeases && !flags.includes('--no-jobs');
const ids = flags.includes('--three') ? ['n1', 'n2', 'n3'] : ['n1'];
const withSetAside = flags.includes('--set-aside');
if (checkout === undefined || commit === undefined)
  throw new Error(
    'usage: record-release.js CHECKOUT COMMIT [--plain] [--no-snapshots] [--no-leases] [--no-jobs] [--set-aside] [--three]',
  );

class Client {
  readonly queues: string[][] = [[], []];
  readonly held: RecordedLease[] = [];
  readonly #connection: Connection;
  #sent = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async ask(code: number, fields: Fields, body: Buffer = Buffer.alloc(0)): Promise<RemotingCommand> {
    const answer = await this.#connection.request(createRequest(code, fields, body), 10_000);
    if (answer.code !== 0)
      throw new Error(`request ${code} was answered with ${answer.code}: ${answer.remark}`);
    return answer;
  }

  send(
    body: string,
    properties: Fields = {},
    queueId = 0,
    sysFlag = 0,
    topic = 'T',
  ): Promise<RemotingCommand> {
    this.#sent += 1;
    const pairs = Object.entries({ UNIQ_KEY: String(this.#sent).padStart(32, '0'), ...properties });
    const text = pairs.map(([name, value]) => `${name}\u0001${value}\u0002`).join('');
    const header = sendHeader({ topic, producerGroup: 'shop', queueId, sysFlag, properties: text });
    return this.ask(310, encodeSendHeaderV2(header), Buffer.from(body));
  }

  async sendOrdinary(count: number): Promise<void> {
    for (let number = 0; number < count; number += 1) {
      const body = `message ${this.#sent}`;
      await this.send(body, { KEYS: `key-${this.#sent}`, TAGS: 'tag' }, number % 2);
      this.queues[number % 2]?.push(body);
    }
  }

  /** One of each kind of state. `name` tells those before the snapshots from those after them. */
  async leaveWaiting(name: string, queueId: number): Promise<void> {
    await this.send(`timer ${name}`, { TIMER_DELAY_SEC: '600' });
    await this.send(`level ${name}`, { DELAY: '14' });
    await this.send(`half ${name}`, { TRAN_MSG: 'true', PGROUP: 'shop' }, 0, 4);
    const groupRetryPolicy = { type: 'CUSTOMIZED', customizedRetryPolicy: { next: [2_000, 4_000] } };
    await this.ask(200, {}, Buffer.from(JSON.stringify({ groupName: name, groupRetryPolicy })));
    const mqSet = [{ topic: 'T', brokerName: 'broker-a', queueId }];
    await this.ask(
      41,
      {},
      encodeLockQueues({ consumerGroup: name, clientId: 'c1', onlyThisBroker: false, mqSet }),
    );
    if (withLeases) await this.#leaveLeases(name, queueId);
    if (withJobs) await this.#leaveJobs(name, queueId);
  }

  /**
   * In the topic F, taken by key. The member for `paid || viewed` has acknowledged offset 1, failed offset 0 and left. The one for `paid` has
   * finished its messages. Of the 700 `viewed` ones from offset 2 on, those of the key `a` and those without a key have rows, and the rest wait at cursors.
   */
  async leaveSetAside(): Promise<void> {
    const subject = { consumerGroup: 'narrowed', topic: 'F' };
    const send = (tag: string, key: string | null, number: number): Promise<RemotingCommand> =>
      this.send(
        `${key ?? ''}:${tag}${number}`,
        { TAGS: tag, ...(key !== null && { __SHARDINGKEY: key }) },
        0,
        0,
        'F',
      );
    const receive = async (owner: string, expression: string, waitMs: number): Promise<boolean> => {
      const wanted = {
        queueId: 0,
        expressionType: 'TAG',
        expression,
        count: 32,
        maxBytes: null,
        invisibleMs: 600_000,
      };
      const header = encodeReceiveHeader({
        ...{ ...subject, ...wanted, owner, waitMs },
        ...{ order: 'key', attemptId: randomUUID(), start: 'first', maxReconsumeTimes: null },
      });
      const messages = decodeReceivedMessages(await this.ask(RequestCode.LEDGERMQ_RECEIVE_MESSAGES, header));
      const settlements = messages.map((one) =>
        one.queueOffset === 0
          ? ({ ...one, action: 'retry', ms: 1 } as const)
          : ({ ...one, action: 'acknowledge' } as const),
      );
      if (messages.length > 0)
        await this.ask(RequestCode.LEDGERMQ_SETTLE_LEASES, subject, encodeSettlements(settlements));
      return messages.length > 0;
    };
    await send('viewed', 'a', 0);
    await send('viewed', 'b', 1);
    await receive('wide', 'paid || viewed', 1_000);
    for (let number = 2; number < 702; number += 1)
      await send('viewed', ['a', 'b', 'c', null][number % 4] ?? null, number);
    await send('paid', 'a', 702);
    for (const end = performance.now() + 75_000; performance.now() < end;)
      await receive('narrow', 'paid', 2_000);
  }

  /** In the topic J: a message with a priority and a deduplication key, a schedule, and a consumer group with limits. */
  async #leaveJobs(name: string, priority: number): Promise<void> {
    await this.send(`job ${name}`, { DEDUP_KEY: name, _SYS_MSG_PRIORITY_: String(priority) }, 0, 0, 'J');
    const definition = {
      cron: '0 3 29 2 *',
      everyMs: null,
      timeZone: 'Europe/Berlin',
      catchUpMs: 60_000,
      afterOutage: 'one',
      properties: '',
      body: Buffer.from(name).toString('base64'),
      flag: 0,
    } as const;
    await this.ask(32_260, { topic: 'J', name }, SCHEDULE_CHANGE.encode({ definition }));
    const group = {
      groupName: `limited-${name}`,
      attributes: { '+limits.J': 'concurrency:5;rate:100/1000' },
    };
    await this.ask(200, {}, Buffer.from(JSON.stringify(group)));
  }

  /**
   * In one queue of the topic L, taken by key: a:0 is held by its owner, b:0 waits for a retry, c:0 is acknowledged, the later
   * ones of a and b are passed over, and a:3 and d:0 have not been looked at.
   */
  async #leaveLeases(name: string, queueId: number): Promise<void> {
    const send = async (...bodies: string[]): Promise<void> => {
      for (const body of bodies) await this.send(body, { __SHARDINGKEY: body.charAt(0) }, queueId, 0, 'L');
    };
    await send('a:0', 'b:0', 'a:1', 'b:1', 'a:2', 'c:0');
    const subject = { consumerGroup: 'g', topic: 'L' };
    const response = await this.ask(
      32_170,
      encodeReceiveHeader({
        ...{
          ...subject,
          queueId,
          expressionType: 'TAG',
          expression: '*',
          count: 32,
          maxBytes: null,
          invisibleMs: 600_000,
        },
        ...{ owner: 'c1', waitMs: 0, order: 'key', attemptId: name, start: 'first', maxReconsumeTimes: null },
      }),
    );
    const [a, b, c] = decodeReceivedMessages(response);
    if (a === undefined || b === undefined || c === undefined) throw new Error('a key was not handed out');
    await this.ask(
      32_171,
      subject,
      encodeSettlements([
        { ...b, action: 'retry', ms: 60_000 },
        { ...c, action: 'acknowledge' },
      ]),
    );
    await send('a:3', 'd:0');
    this.held.push({ queueId, offset: a.queueOffset, lease: a.lease });
  }
}

async function fill(client: Client, halfway: () => Promise<void>): Promise<void> {
  const queues = { readQueueNums: '2', writeQueueNums: '2', perm: '6', topicFilterType: 'SINGLE_TAG' };
  const settings = { defaultTopic: 'TBW102', topicSysFlag: '0', order: 'false', ...queues };
  for (const topic of withLeases ? ['T', 'L'] : ['T']) await client.ask(17, { topic, ...settings });
  const attributes = '+message.type=PRIORITY,+deduplication.window=1d';
  if (withJobs) await client.ask(17, { topic: 'J', ...settings, attributes });
  const consumerDataSet = [
    {
      groupName: 'g',
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
      subscriptionDataSet: [{ topic: 'T', subString: '*', subVersion: 1, expressionType: 'TAG' }],
    },
  ];
  await client.ask(
    34,
    {},
    Buffer.from(JSON.stringify({ clientID: 'c1', consumerDataSet, producerDataSet: [] })),
  );
  await client.sendOrdinary(10);
  await client.ask(15, { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '3' });
  if (!plain) {
    await client.ask(200, {}, Buffer.from(JSON.stringify({ groupName: 'deleted' })));
    await client.ask(15, { consumerGroup: 'deleted', topic: 'T', queueId: '0', commitOffset: '2' });
    await client.ask(207, { groupName: 'deleted', cleanOffset: 'false' });
    await client.leaveWaiting('early', 0);
  }
  await halfway();
  await client.sendOrdinary(110);
  await client.ask(15, { consumerGroup: 'g', topic: 'T', queueId: '1', commitOffset: '40' });
  if (!plain) await client.leaveWaiting('late', 1);
  if (withSetAside) {
    await client.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, { topic: 'F', ...settings });
    await client.leaveSetAside();
  }
}

const root = mkdtempSync(join(tmpdir(), 'ledgermq-'));
// The broker needs the address of a name server, but no answer from it.
const namesrv = createServer((socket) => socket.destroy()).listen(0, HOST);
await once(namesrv, 'listening');
const ports = await freePorts(HOST, 3 * ids.length);
const addressOf = (at: number, kind: 0 | 1 | 2): string => `${HOST}:${ports[3 * at + kind]}`;
const namesrvAddr = `${HOST}:${(namesrv.address() as AddressInfo).port}`;
const members = ids.map((id, at) => ({ id, listenAddress: addressOf(at, 0) }));
const brokers = ids.map((nodeId, at) => {
  const config = {
    nodeId,
    dataDir: join(root, nodeId),
    brokerIP1: HOST,
    namesrvAddr,
    peerListen: addressOf(at, 1),
    adminListen: addressOf(at, 2),
    peers: ids.map((id, other) => ({ id, peerAddress: addressOf(other, 1) })),
    groups: [{ brokerName: 'broker-a', members, ...(ids.length > 1 && { preferredLeader: 'n1' }) }],
    store: flags.includes('--no-snapshots')
      ? {}
      : { segmentBytes: 16_384, snapshots: { intervalBytes: 16_384 } },
  };
  const file = join(root, `${nodeId}.json`);
  writeFileSync(file, JSON.stringify(config));
  return fork(join(checkout, 'packages/broker/dist/src/main.js'), ['--config', file]);
});

async function end(broker: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (broker?.kill(signal) === true) await once(broker, 'exit');
}

try {
  await Promise.all(brokers.map((broker) => once(broker, 'message')));
  // Three nodes hand the master's role to n1 first.
  await delay(ids.length > 1 ? 15_000 : 3_000);
  const handler = { onFrames: () => undefined, onClose: () => undefined };
  const client = new Client(await connect(HOST, ports[0] ?? 0, CONNECTION_DEFAULTS, handler, 2_000));
  await fill(client, () => end(brokers[2], 'SIGKILL'));
  await delay(1_000);
  const backup = join(root, 'backup');
  const withBackup = withLeases && ids.length === 1;
  const command = [join(checkout, 'packages/cli/bin/ledgermq.mjs'), 'backup', backup, '--yes'];
  if (withBackup)
    execFileSync(process.execPath, [...command, '--admin', addressOf(0, 2), '--namesrv', namesrvAddr]);
  await end(brokers[1], 'SIGTERM');
  await end(brokers[0], 'SIGTERM');
  const [files = {}, ...others] = ids.map((id) => filesIn(join(root, id, 'broker-a')));
  writeRelease(commit + (withSetAside ? '-set-aside' : '') + (ids.length > 1 ? '-three' : ''), {
    recordedAt: Date.now(),
    queues: client.queues,
    files,
    ...(others.length > 0 && { others }),
    ...(withLeases && { held: client.held }),
    ...(withBackup && { backup: filesIn(backup) }),
  });
} finally {
  for (const broker of brokers) broker.kill('SIGKILL');
  namesrv.close();
  rmSync(root, { recursive: true });
}
