/** Cases in which a million retries are due in one broker group when its master is killed. */
import { Admin, Consumer, Producer, Worker, type MessageExt } from '@ledgermq/client';
import { holdsWithin, until } from '@ledgermq/harness';
import { masterOf } from '@ledgermq/harness/cluster';
import {
  decodeReceivedMessages,
  encodeSettleHeader,
  encodeSettlements,
  readRecords,
  RequestCode,
  type TestOrder,
} from '@ledgermq/protocol';
import type { Verdict } from '../report.ts';
import {
  costPerUnit,
  inParallel,
  judgeAftermath,
  killMaster,
  masterAddresses,
  scaled,
  type CaseOptions,
  type FleetCase,
} from './fleet-case.ts';
import { timedBody } from './fleet-member.ts';
import { pullFields, receiveFields, Requests } from './requests.ts';
import { judgeTurns, readServers } from './server-readings.ts';
import type { Stage } from './stage.ts';

/** Lets each message of the topic fail once in a consumer group, with a retry in an hour. */
type Failing = (requests: Requests, address: string, group: string, messages: number) => Promise<void>;

const TOPIC = 'fleet_jobs';
const RETRIES = 1_000_000;
/** A consumer group may have 500,000 leases, and 100,000 in one queue. */
const GROUPS = ['jobs_0', 'jobs_1', 'jobs_2', 'jobs_3'];
const QUEUES = 4;
const BATCH = 250;
const HOUR_MS = 3_600_000;
const HOUR_LEVEL = '17';
const DRAIN_MS_MAX = 180_000;

export const LEASED_RETRIES: FleetCase = dueRetries(retryLeases, Worker);
export const PULLED_RETRIES: FleetCase = dueRetries(sendBack, Consumer);

function dueRetries(fail: Failing, Client: typeof Worker | typeof Consumer): FleetCase {
  const run = async (stage: Stage, options: CaseOptions): Promise<Verdict[]> => {
    const { cluster } = stage;
    const [address = ''] = masterAddresses(stage);
    const messages = Math.ceil(scaled(RETRIES / GROUPS.length, options) / BATCH / QUEUES) * BATCH * QUEUES;
    const count = messages * GROUPS.length;
    using requests = new Requests();
    await requests.createTopic(address, TOPIC, QUEUES);
    await store(cluster.namesrvAddr, messages);
    const before = await readServers(cluster);
    const failing = await stage.observe(async () => {
      await Promise.all(GROUPS.map((group) => fail(requests, address, group, messages)));
    });
    const failed = await readServers(cluster);
    let [arrived, firstAt] = [0, Number.NaN];
    const clients = GROUPS.map((group) => {
      const seen = new Uint8Array(messages);
      const handle = ({ body, reconsumeTimes }: MessageExt): void => {
        const number = body.readDoubleBE(8);
        if (reconsumeTimes === 0 || seen[number] === 1) return;
        seen[number] = 1;
        if ((arrived += 1) === 1) firstAt = performance.now();
      };
      // The two classes have the same overloads, which TypeScript cannot call on their union.
      return (new Client(group, { namesrvAddr: cluster.namesrvAddr, logger: false }) as Worker).subscribe(
        TOPIC,
        handle,
      );
    });
    await skipHours(stage, 2);
    const killedAt = performance.now();
    const draining = await stage.observe(async () => {
      await killMaster(stage);
      await Promise.all(clients.map((client) => client.start()));
      await holdsWithin(DRAIN_MS_MAX, () => arrived === count);
    });
    const drained = await readServers(cluster);
    await Promise.all(clients.map((client) => client.shutdown()));
    return [
      costPerUnit('failure', count, failing),
      judgeTurns('failures', failed),
      {
        figure: 'retries that arrive after the failover',
        asked: String(count),
        reached: `${arrived}, the first after ${(firstAt - killedAt).toFixed(0)} ms`,
        met: arrived === count,
      },
      costPerUnit('retry', count, draining),
      judgeTurns('failover and retries', drained),
      ...(await judgeAftermath(stage, before)),
    ];
  };
  return { setup: { probed: true, testControl: true }, run };
}

async function store(namesrvAddr: string, messages: number): Promise<void> {
  await using admin = new Admin({ namesrvAddr });
  for (const group of GROUPS) await admin.ensureGroup(group);
  const queues = await until(async () => (await admin.describeTopic(TOPIC))?.queues, `${TOPIC} has a route`);
  await using producer = new Producer('fleet_sender', { namesrvAddr });
  await inParallel(messages / BATCH, QUEUES, (batch) => {
    const messageQueue = queues[batch % QUEUES];
    return producer.send(
      Array.from({ length: BATCH }, (_, at) => ({
        topic: TOPIC,
        body: timedBody(batch * BATCH + at),
        messageQueue,
      })),
    );
  });
}

async function retryLeases(
  requests: Requests,
  address: string,
  group: string,
  messages: number,
): Promise<void> {
  const header = encodeSettleHeader({ consumerGroup: group, topic: TOPIC, maxReconsumeTimes: null });
  for (let failed = 0; failed < messages;) {
    const response = await requests.ask(
      address,
      RequestCode.LEDGERMQ_RECEIVE_MESSAGES,
      receiveFields(group, TOPIC),
    );
    const retries = decodeReceivedMessages(response).map(
      (lease) => ({ ...lease, action: 'retry', ms: HOUR_MS }) as const,
    );
    if (retries.length > 0)
      await requests.ask(address, RequestCode.LEDGERMQ_SETTLE_LEASES, header, encodeSettlements(retries));
    failed += retries.length;
  }
}

function sendBack(requests: Requests, address: string, group: string, messages: number): Promise<void> {
  return inParallel(QUEUES, QUEUES, async (queueId) => {
    let offset = 0;
    while (offset < messages / QUEUES) {
      const { body } = await requests.ask(
        address,
        RequestCode.PULL_MESSAGE,
        pullFields(group, TOPIC, queueId, offset),
      );
      const sentBack = [...readRecords(body)].map(({ physicalOffset }) =>
        requests.ask(address, RequestCode.CONSUMER_SEND_MSG_BACK, {
          group,
          offset: String(physicalOffset),
          delayLevel: HOUR_LEVEL,
        }),
      );
      offset += (await Promise.all(sentBack)).length;
    }
    const commit = {
      consumerGroup: group,
      topic: TOPIC,
      queueId: String(queueId),
      commitOffset: String(offset),
    };
    await requests.ask(address, RequestCode.UPDATE_CONSUMER_OFFSET, commit);
  });
}

/** Moves the clock of the first broker group on, as the test clusters of applications do. */
async function skipHours({ cluster }: Stage, hours: number): Promise<void> {
  const { brokerName = '' } = cluster.layout.groups[0] ?? {};
  const master = cluster.node(await masterOf(cluster, brokerName));
  const ms = hours * HOUR_MS;
  const order: TestOrder = {
    type: 'test-order',
    id: 1,
    state: { skippedMs: ms, deliveredTwice: [] },
    skips: [{ brokerName, ms, until: Number.MAX_SAFE_INTEGER }],
    subscriptions: [],
  };
  await new Promise((resolve) => {
    master.onMessage(resolve);
    master.send(order);
  });
}
