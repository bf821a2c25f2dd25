/** Cases in which clients or topics come and go. */
import { Admin, Producer } from '@ledgermq/client';
import { RequestCode } from '@ledgermq/protocol';
import type { Verdict } from '../report.ts';
import {
  costPerUnit,
  inParallel,
  judgeAftermath,
  masterAddresses,
  NO_QUOTAS,
  scaled,
  type CaseOptions,
  type FleetCase,
} from './fleet-case.ts';
import { Tally, timedBody } from './fleet-member.ts';
import { memberOf } from './members.ts';
import { pullFields, receiveFields, Requests, sendFields } from './requests.ts';
import { judgeTurns, readServers } from './server-readings.ts';
import type { Stage } from './stage.ts';

const COUNT = 20_000;
const TOPIC = 'fleet_events';
const GROUPS = 10;
const KINDS = ['Java', 'Worker', 'Producer'] as const;
const AT_ONCE = 32;

export const PASSING_CLIENTS: FleetCase = { setup: { probed: true }, run: passClients };
export const PASSING_TOPICS: FleetCase = { setup: { probed: true, broker: NO_QUOTAS }, run: passTopics };

/** Each client has a new id. A consumer joins a group and leaves it, and a producer sends one message. */
async function passClients(stage: Stage, options: CaseOptions): Promise<Verdict[]> {
  const { namesrvAddr } = stage.cluster;
  const tally = new Tally();
  await stage.createTopics([TOPIC]);
  const before = await readServers(stage.cluster);
  const verdicts = await pass(stage, 'client that comes and goes', scaled(COUNT, options), async (number) => {
    const kind = KINDS[number % KINDS.length] ?? 'Producer';
    if (kind === 'Producer') {
      await using producer = new Producer(`sender_${number % GROUPS}`, { namesrvAddr, logger: false });
      await producer.send({ topic: TOPIC, body: timedBody(number) });
    } else {
      const member = memberOf(stage.specOf(kind, `${kind}_${number % GROUPS}`, TOPIC), tally);
      await member.start();
      await member.stop();
    }
  });
  return [...verdicts, ...(await judgeAftermath(stage, before))];
}

/** Each topic is created in one broker group and gets a message, which one group pulls and another one leases. Then all are deleted. */
async function passTopics(stage: Stage, options: CaseOptions): Promise<Verdict[]> {
  const { namesrvAddr } = stage.cluster;
  const addresses = masterAddresses(stage);
  using requests = new Requests();
  await using admin = new Admin({ namesrvAddr });
  for (const group of ['pulling', 'leasing']) await admin.ensureGroup(group);
  const placeOf = (number: number): [string, string] => [
    `passing_${number}`,
    addresses[number % addresses.length] ?? '',
  ];
  const count = scaled(COUNT, options);
  const before = await readServers(stage.cluster);
  const coming = await pass(stage, 'topic that comes', count, async (number) => {
    const [topic, address] = placeOf(number);
    const commit = { consumerGroup: 'pulling', topic, queueId: '0', commitOffset: '1' };
    await requests.createTopic(address, topic, 4);
    await requests.ask(address, RequestCode.SEND_MESSAGE_V2, sendFields(topic, 0), timedBody(number));
    await requests.ask(address, RequestCode.PULL_MESSAGE, pullFields('pulling', topic, 0, 0));
    await requests.ask(address, RequestCode.UPDATE_CONSUMER_OFFSET, commit);
    await requests.ask(address, RequestCode.LEDGERMQ_RECEIVE_MESSAGES, receiveFields('leasing', topic));
  });
  const going = await pass(stage, 'topic that goes', count, async (number) => {
    const [topic, address] = placeOf(number);
    await requests.ask(address, RequestCode.DELETE_TOPIC_IN_BROKER, { topic });
    await requests.ask(namesrvAddr, RequestCode.DELETE_TOPIC_IN_NAMESRV, { topic });
  });
  return [...coming, ...going, ...(await judgeAftermath(stage, before))];
}

/** The last tenth is reported by itself: it costs more if something has piled up. */
async function pass(
  stage: Stage,
  unit: string,
  count: number,
  visit: (number: number) => Promise<void>,
): Promise<Verdict[]> {
  const late = Math.ceil(count / 10);
  const early = count - late;
  const first = await stage.observe(() => inParallel(early, AT_ONCE, visit));
  const last = await stage.observe(() => inParallel(late, AT_ONCE, (number) => visit(early + number)));
  return [
    costPerUnit(unit, early, first),
    costPerUnit(`${unit}, in the last tenth`, late, last),
    judgeTurns(unit, await readServers(stage.cluster)),
  ];
}
