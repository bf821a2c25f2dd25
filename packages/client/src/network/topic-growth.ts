import {
  SystemTopic,
  createRequest,
  encodeCreateTopicHeader,
  RequestCode,
  ResponseCode,
  TopicPerm,
} from '@ledgermq/protocol';
import { reasonOf } from './failure-reason.ts';
import { requireSuccess, type BrokerRequests } from './broker-requests.ts';

const TIMEOUT_MS = 5000;

interface GrowthOptions {
  /** Default: as many as are writable. */
  readonly readQueues?: number;
  /** Those to set. Others stay as they are. */
  readonly attributes?: Readonly<Record<string, string>>;
}

/**
 * Creates a topic on a broker group, or adds queues to it. LedgerMQ brokers never remove queues
 * with this request, so a concurrent change is safe.
 */
export async function growTopic(
  requests: Pick<BrokerRequests, 'request'>,
  brokerName: string,
  topic: string,
  queues: number,
  { readQueues = queues, attributes = {} }: GrowthOptions = {},
): Promise<void> {
  const header = encodeCreateTopicHeader({
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    readQueueNums: readQueues,
    writeQueueNums: queues,
    perm: TopicPerm.read | TopicPerm.write,
    topicFilterType: 'SINGLE_TAG',
    order: false,
    topicSysFlag: 0,
    attributes:
      Object.entries(attributes)
        .map(([name, value]) => `+${name}=${value}`)
        .join(',') || null,
    force: null,
    growOnly: true,
  });
  const command = createRequest(RequestCode.UPDATE_AND_CREATE_TOPIC, header);
  requireSuccess(await requests.request(brokerName, command, { timeoutMs: TIMEOUT_MS }));
}

/** Creates a topic as a send would. On LedgerMQ brokers that needs only the permission to send. */
export async function createOnFirstUse(
  requests: Pick<BrokerRequests, 'request'>,
  brokerName: string,
  topic: string,
  queues: number,
): Promise<void> {
  const command = createRequest(RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC, { topic, queueNums: String(queues) });
  const response = await requests.request(brokerName, command, { timeoutMs: TIMEOUT_MS });
  if (response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
    await growTopic(requests, brokerName, topic, queues);
  else requireSuccess(response);
}

/**
 * Creates a topic on several broker groups, and leaves out those that are retiring. Resolves to the others. All are tried before
 * an error is reported.
 */
export async function unlessRetiring(
  brokerNames: readonly string[],
  create: (brokerName: string) => Promise<unknown>,
): Promise<string[]> {
  const results = await Promise.allSettled(brokerNames.map(create));
  const created = brokerNames.filter((_, i) => results[i]?.status === 'fulfilled');
  for (const result of results) {
    if (result.status === 'rejected' && (created.length === 0 || !isRetiring(result.reason)))
      throw result.reason;
  }
  return created;
}

export function isRetiring(error: unknown): boolean {
  return reasonOf(error)?.type === 'retiring';
}
