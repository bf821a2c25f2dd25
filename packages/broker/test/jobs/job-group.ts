import { Buffer } from 'node:buffer';
import {
  decodeProperties,
  decodeReceivedMessages,
  decodeSettleResults,
  decodeStepResults,
  encodeBatch,
  encodeSendHeaderV2,
  readRecord,
  RequestCode,
  type MessageRecord,
  type ReceivedMessage,
  type ReceiveHeader,
  type RemotingCommand,
  type SendHeader,
  type Settlement,
  type Step,
  type StepResult,
} from '@ledgermq/protocol';
import type { Tables } from '../../src/machine/tables.ts';
import type { Proposer } from '../../src/replica/propose/proposer.ts';
import { ask, done, post, putTopic, type Request } from '../conformance/changing-requests.ts';
import { pairsOf, steps } from '../conformance/job-samples.ts';
import { receive, settle } from '../conformance/lease-samples.ts';
import { ServedCluster } from '../conformance/served-cluster.ts';
import { sendHeader } from '../server-fixture.ts';

type Texts = Readonly<Record<string, string>>;

export const PRIORITIES = '+message.type=PRIORITY';

export function message(body: string, properties: Texts = {}, change: Partial<SendHeader> = {}): Request {
  const fields = encodeSendHeaderV2(sendHeader({ properties: pairsOf(properties), ...change }));
  return { code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from(body) };
}

/** @param messages their properties by their bodies */
export function batch(messages: Readonly<Record<string, Texts>>): Request {
  const items = Object.entries(messages).map(([body, properties]) => ({
    flag: 0,
    body: Buffer.from(body),
    properties: pairsOf(properties),
  }));
  return {
    ...message('', {}, { batch: true }),
    code: RequestCode.SEND_BATCH_MESSAGE,
    body: encodeBatch(items),
  };
}

export function bodiesOf(messages: readonly ReceivedMessage[]): string[] {
  return messages.map(({ record }) => record.body.toString());
}

export function propertyOf({ properties }: MessageRecord, name: string): string | undefined {
  return decodeProperties(properties.toString()).get(name);
}

/** Three nodes as their clients see them. By default, requests concern the group g and the topic T, which has four queues. */
export class JobGroup {
  readonly served: ServedCluster;

  constructor(served: ServedCluster) {
    this.served = served;
  }

  /** @param attributes of T */
  static async start(attributes = ''): Promise<JobGroup> {
    const group = new JobGroup(await ServedCluster.start());
    if (attributes !== '') await group.done(putTopic('T', attributes));
    return group;
  }

  get now(): number {
    return this.served.cluster.clock.now();
  }

  ask(request: Request): Promise<RemotingCommand> {
    return ask(this.served, request);
  }

  done(request: Request): Promise<RemotingCommand> {
    return done(this.served, request);
  }

  /** The remark of a refusal; empty if the request succeeds. */
  async refusal(request: Request): Promise<string> {
    const { code, remark } = await this.ask(request);
    return code === 0 ? '' : (remark ?? '');
  }

  /** They reach the master in one event-loop iteration. */
  async together(requests: readonly Request[]): Promise<RemotingCommand[]> {
    const { served } = this;
    const client = served.connect((await served.cluster.leader()).id);
    const answers: RemotingCommand[] = [];
    for (const opaque of requests.map((request) => post(served, client, request)))
      answers.push(await served.answer(client, opaque));
    return answers;
  }

  /** Like `together`. An earlier entry is in flight, so what they propose in the next iterations shares an entry too. */
  async inOneEntry(requests: readonly Request[]): Promise<RemotingCommand[]> {
    const { replica } = await this.served.cluster.leader();
    replica?.proposer.propose({ type: 'confirmAnswers', storedBefore: 0, earlierTerms: false });
    (replica?.proposer as Proposer | undefined)?.flush();
    return this.together(requests);
  }

  async fill(count: number): Promise<void> {
    await this.together(Array.from({ length: count }, (_, i) => message(String(i))));
  }

  async receive(change: Partial<ReceiveHeader> = {}): Promise<ReceivedMessage[]> {
    return decodeReceivedMessages(await this.done(receive(change)));
  }

  async settle(
    messages: readonly ReceivedMessage[],
    action: Settlement['action'],
    ms = 0,
  ): Promise<string[]> {
    const { body } = await this.done(settle(messages.map((one) => ({ ...one, action, ms }))));
    return decodeSettleResults(body, messages.length);
  }

  async step(...all: readonly Step[]): Promise<StepResult[]> {
    return decodeStepResults((await this.done(steps(all))).body, all.length);
  }

  /** As the master has them. */
  async records(topic = 'T', queueId = 0): Promise<MessageRecord[]> {
    const { served } = this;
    const { queues } = (await served.cluster.leader()).live;
    const records: MessageRecord[] = [];
    for (const { address } of queues.entries(topic, queueId, 0, 10_000)) {
      const fields = { offset: String(address) };
      records.push(readRecord((await this.done({ code: RequestCode.VIEW_MESSAGE_BY_ID, fields })).body, 0));
    }
    return records;
  }

  async bodies(topic = 'T', queueId = 0): Promise<string[]> {
    return (await this.records(topic, queueId)).map(({ body }) => body.toString());
  }

  async tables(): Promise<Pick<Tables, 'leases' | 'schedules' | 'deduplicationKeys'>> {
    return (await this.served.cluster.leader()).live.tables;
  }

  pass(ms: number): Promise<void> {
    return this.served.cluster.pass(ms);
  }

  /** The master is killed, and starts again when another one is elected. */
  async failOver(): Promise<void> {
    const { served } = this;
    const { id } = await served.cluster.leader();
    served.kill(id);
    await served.cluster.leader();
    await served.open(id);
  }

  /** All nodes are down for this time. */
  async outage(ms: number): Promise<void> {
    const { served } = this;
    const { cluster } = served;
    for (const { id } of cluster.members) served.kill(id);
    cluster.clock.advance(ms);
    for (const { id } of cluster.members) await served.open(id);
    await cluster.leader();
  }
}
