import { Buffer } from 'node:buffer';
import { connect as connectSocket } from 'node:net';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import type { ExecutionContext } from 'ava';
import { silentLogger, SystemClock, SystemRandom } from '@ledgermq/platform';
import {
  FrameDecoder,
  createRequest,
  decodeCommand,
  defaultSubscriptionGroup,
  encodeBatch,
  encodeCommand,
  encodeHeartbeat,
  encodeSendHeaderV2,
  isResponse,
} from '@ledgermq/protocol';
import type { HeartbeatData } from '@ledgermq/protocol';
import { CONNECTION_DEFAULTS, Listener, MemoryBudget } from '@ledgermq/protocol/net';
import { isShortTurn, leastOf, longestTurn } from '@ledgermq/protocol/testing';
import { ClusterMembership } from '../src/remoting/cluster-membership.ts';
import { ColdReadThrottle } from '../src/service/pull/cold-read-throttle.ts';
import { GroupServer } from '../src/remoting/group-server.ts';
import { serverLimits } from '../src/remoting/server-limits.ts';
import { machineLimits } from '../src/machine/machine-limits.ts';
import { brokerConfig } from './broker-config.ts';
import { pullFields, sendHeader } from './server-fixture.ts';
import { MemoryGroup } from './memory-group.ts';
import { RecordingConnection, framesOf } from './recording-connection.ts';

/**
 * The request server of a replica with a real listener. The group is in memory, so that only the server is measured.
 */
class Served {
  readonly group: MemoryGroup = new MemoryGroup();
  readonly port: number;
  readonly server: GroupServer;

  private constructor(port: number, makeServer: (group: MemoryGroup) => GroupServer) {
    this.port = port;
    this.server = makeServer(this.group);
  }

  static async start(t: ExecutionContext): Promise<Served> {
    const config = brokerConfig({});
    const memory = new MemoryBudget(2 ** 30);
    let server: GroupServer | null = null;
    const listener = new Listener(
      {
        ...serverLimits,
        frameBytesMax: CONNECTION_DEFAULTS.frameBytesMax,
        connectionsMax: config.limits.connectionsMax,
        host: '127.0.0.1',
        port: 0,
        idleTimeoutMs: 0,
        peerLimits: { ...serverLimits, memory },
      },
      {
        onFrames: (frames, connection) => server?.onFrames(frames, connection),
        onClose: (connection) => server?.onClose(connection),
      },
    );
    const port = await listener.start();
    const [groupConfig] = config.groups;
    if (groupConfig === undefined) throw new Error('the configuration of a test names no group');
    const clock = new SystemClock();
    const served = new Served(port, (group) => {
      group.addTopic('TBW102', 8, 7);
      return new GroupServer(config, groupConfig, port, {
        group,
        masterClient: { forward: () => Promise.reject(new Error('there is nobody else')) },
        announcer: { announce: (done) => done() },
        proofs: new ClusterMembership(config, new SystemRandom()).proofsAt(groupConfig.brokerName),
        coldReadThrottle: new ColdReadThrottle(clock, () => 0, serverLimits),
        memory,
        clock,
        random: { nextInt: () => 0 },
        logger: silentLogger,
        limits: serverLimits,
      });
    });
    server = served.server;
    server.onLeadership();
    // As in a real group, sockets are read between the proposal of an entry and its apply. The first timer after it runs before that.
    served.group.holdProposals = true;
    let committed: (() => void)[] = [];
    const commits = setInterval(() => {
      for (const apply of committed) apply();
      committed = served.group.held.splice(0);
    }, 1);
    t.teardown(async () => {
      clearInterval(commits);
      server?.stop();
      await listener.stop();
    });
    return served;
  }

  dial(t: ExecutionContext): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const socket = connectSocket({ host: '127.0.0.1', port: this.port }, () => resolve(socket));
      socket.on('error', reject);
      t.teardown(() => socket.destroy());
    });
  }
}

interface Case {
  readonly code: number;
  readonly what: string;
  readonly fields?: Readonly<Record<string, string>>;
  readonly body?: () => Buffer;
  /** Number of times that the request is sent in one write. */
  readonly times?: number;
  readonly prepare?: (group: MemoryGroup) => void;
}

const MIB = 1024 * 1024;
const WIDE_TOPICS = Array.from({ length: 16 }, (_, i) => `wide${i}`);

function filled(start: string, unit: (i: number) => string, end: string, bytesMax: number): Buffer {
  const units: string[] = [];
  for (
    let length = start.length + end.length;
    length < bytesMax - 64;
    length += (units.at(-1)?.length ?? 0) + 1
  ) {
    units.push(unit(units.length));
  }
  return Buffer.from(`${start}${units.join(',')}${end}`);
}

function manyTopics(group: MemoryGroup): void {
  for (let i = 0; group.topics.size < machineLimits.topicsMax; i += 1)
    group.addTopic(`topic-of-some-length-${i}`, 8);
}

function manyGroups(group: MemoryGroup): void {
  for (let i = 0; i < machineLimits.subscriptionGroupsMax; i += 1) {
    const config = defaultSubscriptionGroup(`group-of-some-length-${i}`);
    group.tables.groups.put(config, { autoCreate: false, timestamp: 1 });
  }
}

/** The server keeps the encoding of a table until it changes. */
function changeTables(group: MemoryGroup, count: number): void {
  group.addTopic('TBW102', 9 + count, 7);
  group.addGroup('group-of-some-length-0', { retryMaxTimes: count });
}

function manyOffsets(groups: number, queues: number): (group: MemoryGroup) => void {
  return (group) => {
    group.addTopic('T', queues);
    for (let i = 0; i < groups * queues; i += 1) {
      const commit = { group: `g${i % groups}`, topic: 'T', queueId: Math.floor(i / groups), offset: 0 };
      group.tables.offsets.commit(commit, false);
    }
  };
}

function beatOf(groups: readonly string[]): HeartbeatData {
  return {
    clientID: 'c',
    producerDataSet: [],
    consumerDataSet: groups.map((groupName) => ({
      groupName,
      consumeType: 'CONSUME_PASSIVELY',
      messageModel: 'CLUSTERING',
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      subscriptionDataSet: [],
      unitMode: false,
    })),
    heartbeatFingerprint: 0,
    withoutSub: false,
  };
}

const subscription = '{"topic":"T","subString":"*","tagsSet":[],"codeSet":[],"subVersion":1}';
const beatStart =
  '{"clientID":"c","producerDataSet":[],"consumerDataSet":[{"groupName":"g","subscriptionDataSet":[';
const lockStart = '{"clientId":"c","consumerGroup":"g","mqSet":[';
const queue = (i: number): string => `{"brokerName":"b","queueId":${i},"topic":"T"}`;

function batchOf(count: number): Omit<Case, 'code' | 'what'> {
  const item = { flag: 0, body: Buffer.alloc(1), properties: 'KEYS\u0001k\u0002' };
  return {
    fields: encodeSendHeaderV2(sendHeader({ batch: true })),
    prepare: (group) => {
      group.addTopic('T');
    },
    body: () => encodeBatch(Array.from({ length: count }, () => item)),
  };
}

const cases: readonly Case[] = [
  {
    code: 34,
    what: 'a heartbeat of 11 MiB',
    body: () => filled(beatStart, () => subscription, ']}]}', 11 * MIB),
  },
  {
    code: 34,
    what: 'the largest heartbeat',
    body: () => filled(beatStart, () => subscription, ']}]}', 500_000),
  },
  {
    code: 34,
    what: 'a heartbeat of nothing but numbers',
    body: () => filled('{"a":[', () => '1', ']}', 500_000),
  },
  {
    code: 34,
    what: 'a heartbeat with a thousand groups',
    body: () => encodeHeartbeat(beatOf(Array.from({ length: 1_000 }, (_, i) => `g${i}`))),
  },
  { code: 41, what: 'locks of 15 MiB', body: () => filled(lockStart, queue, ']}', 15 * MIB) },
  { code: 41, what: 'the most locks', body: () => filled(lockStart, queue, ']}', 340_000) },
  { code: 42, what: 'the most unlocks', body: () => filled(lockStart, queue, ']}', 340_000) },
  { code: 21, what: 'the most topics', prepare: manyTopics },
  { code: 21, what: 'the topics of the most groups', prepare: manyGroups },
  {
    code: 21,
    what: 'a page of the topics of the most groups',
    fields: { topicSeq: '0' },
    prepare: manyGroups,
  },
  { code: 201, what: 'the most groups', prepare: manyGroups },
  { code: 201, what: 'a page of the most groups', fields: { groupSeq: '0' }, prepare: manyGroups },
  { code: 43, what: 'wide topics', prepare: manyOffsets(200, machineLimits.topicQueuesMax) },
  { code: 317, what: 'the most groups', fields: { isOrder: 'false' }, prepare: manyOffsets(50_000, 1) },
  {
    code: 202,
    what: 'the most queues of a topic',
    fields: { topic: 'wide' },
    prepare: (group) => group.addTopic('wide', machineLimits.topicQueuesMax),
  },
  {
    code: 208,
    what: '65,536 queues',
    fields: { consumerGroup: 'g', topicList: WIDE_TOPICS.join(';') },
    prepare: (group) => {
      for (const topic of WIDE_TOPICS) group.addTopic(topic, machineLimits.topicQueuesMax);
    },
  },
  {
    code: 34,
    what: 'a hundred heartbeats in one write',
    times: 100,
    body: () => filled(beatStart, () => subscription, ']}]}', 60_000),
  },
  { code: 320, what: 'the largest batch', ...batchOf(4_096) },
  { code: 320, what: 'a batch of more messages than are allowed', ...batchOf(32_768) },
];

for (const { code, what, fields = {}, body, times = 1, prepare } of cases) {
  test.serial(`no event-loop iteration is long for ${code}: ${what}`, async (t) => {
    const served = await Served.start(t);
    prepare?.(served.group);
    const socket = await served.dial(t);
    const bytes = body?.() ?? Buffer.alloc(0);
    let answers = 0;
    const decoder = new FrameDecoder({ frameBytesMax: 64 * MIB });
    socket.on('data', (chunk: Buffer) => {
      // The broker also sends requests of its own.
      answers += decoder.push(chunk).filter((frame) => isResponse(decodeCommand(frame))).length;
    });
    const request = Buffer.concat(
      Array.from({ length: times }, (_, i) => encodeCommand(createRequest(code, fields, bytes, i + 1))),
    );
    const least = await leastOf(() => {
      const before = answers;
      if (code === 21 || code === 201) changeTables(served.group, before);
      return longestTurn(
        () => socket.write(request),
        () => answers === before + times,
      );
    });
    t.log(`${least.toFixed(1)} ms`);
    t.true(isShortTurn(least));
  });
}

test.serial(
  'no event-loop iteration is long when ten thousand members of a group disconnect together',
  async (t) => {
    const served = await Served.start(t);
    const body = encodeHeartbeat(beatOf(['g'])).toString();
    const least = await leastOf(async () => {
      const connections = Array.from({ length: 10_000 }, () => new RecordingConnection());
      for (const [i, connection] of connections.entries()) {
        const beat = createRequest(34, {}, Buffer.from(body.replace('"c"', `"c${i}"`)), 1);
        served.server.onFrames(framesOf(beat), connection);
        if (i % 100 === 0) await nextTurn();
      }
      const [witness] = connections;
      const told = (): number => witness?.requests.length ?? 0;
      const before = told();
      return longestTurn(
        () => {
          for (const connection of connections.slice(1)) {
            connection.close();
            served.server.onClose(connection);
          }
        },
        () => told() > before,
      );
    });
    t.log(`${least.toFixed(1)} ms`);
    t.true(isShortTurn(least));
  },
);

test.serial('no event-loop iteration is long when 24,576 long polls end together', async (t) => {
  const served = await Served.start(t);
  served.group.addTopic('T', 1);
  served.group.addGroup('g');
  // As in a real group, one heartbeat round confirms leadership for all reads that are waiting.
  const asked: ((confirmed: boolean) => void)[] = [];
  served.group.confirmations = asked;
  const rounds = setInterval(() => asked.splice(0).forEach((done) => done(true)), 1);
  t.teardown(() => clearInterval(rounds));
  const sockets = await Promise.all(Array.from({ length: 64 }, () => served.dial(t)));
  let answers = 0;
  for (const socket of sockets) {
    const decoder = new FrameDecoder({ frameBytesMax: MIB });
    socket.on('data', (chunk: Buffer) => {
      answers += decoder.push(chunk).length;
    });
  }
  const least = await leastOf(async () => {
    answers = 0;
    const endsAt = performance.now() + 3_000;
    for (const socket of sockets) {
      const suspendTimeoutMillis = String(Math.floor(endsAt - performance.now()));
      const fields = pullFields({ sysFlag: '6', subscription: '*', suspendTimeoutMillis });
      const pull = encodeCommand(createRequest(11, fields, Buffer.alloc(0), 1));
      socket.write(Buffer.concat(Array.from({ length: 384 }, () => pull)));
      await nextTurn();
    }
    return longestTurn(
      () => undefined,
      () => answers === 64 * 384,
    );
  });
  t.log(`${least.toFixed(1)} ms`);
  t.true(isShortTurn(least));
});
