import { MQError, type MessageInit } from '@ledgermq/client';
import {
  createProducer,
  createPushConsumer,
  createTransactionProducer,
  createWorker,
} from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Program } from '../machines/program-host.ts';
import type { ClientPorts } from './client-ports.ts';
import { clientPortsOf } from './client-process.ts';
import { GroupRequests, type Answer } from './group-requests.ts';
import { putTopicRequest } from './raw-requests.ts';

export const SERVICES = ['sends', 'pulls', 'leases', 'timers', 'transaction checks'] as const;
export type Service = (typeof SERVICES)[number];

export const PROBE_GAP_MS = 500;
/** Of delayed messages, and of transactions. */
export const DEFERRED_GAP_MS = 1_500;
export const PROBE_DELAY_MS = 1_000;
const CREATE_MS = 1_500;

/** Collects the results of the probes of one broker group. A probe is identified by the time of its send. */
export interface ProbeObserver {
  readonly group: string;
  now(): number;
  isOver(): boolean;
  served(service: Service, sentAt: number): void;
  failed(sentAt: number, error: MQError): void;
}

export function probeTopicOf(group: string): string {
  return `probes-of-${group}`;
}

/** An application that uses each service of a broker group at a steady rate, with the default settings of the production client. */
export function probeClient(ports: ClientPorts, observer: ProbeObserver): Program {
  const topic = probeTopicOf(observer.group);
  const messageQueue = { topic, brokerName: observer.group, queueId: 0 };
  const options = {
    namesrvAddr: ports.topology.namesrvAddresses,
    instanceName: ports.id,
    logger: false,
  } as const;
  const clientPorts = clientPortsOf(ports);
  const producer = createProducer(`${topic}-sends`, options, clientPorts);
  const undecided = createTransactionProducer(
    `${topic}-transactions`,
    { executeLocalTransaction: () => 'UNKNOW', checkLocalTransaction: () => 'COMMIT_MESSAGE' },
    options,
    clientPorts,
  );
  const puller = createPushConsumer(`${topic}-pulls`, options, clientPorts);
  const worker = createWorker(`${topic}-leases`, options, clientPorts);
  puller.subscribe(topic, ({ body }) => {
    const [service, sentAt] = probeOf(body);
    observer.served(service === 'sends' ? 'pulls' : service, sentAt);
  });
  worker.subscribe(topic, ({ body }) => observer.served('leases', probeOf(body)[1]));

  const topicExists = { resolve: (): void => undefined };
  const repeat = async (
    service: Service,
    gapMs: number,
    send: (message: MessageInit) => Promise<unknown>,
  ): Promise<void> => {
    for (; !observer.isOver(); await sleep(ports.clock, gapMs)) {
      const sentAt = Math.floor(observer.now());
      void send({ topic, messageQueue, body: JSON.stringify([service, sentAt]) }).then(
        () => {
          if (service !== 'sends') return;
          observer.served(service, sentAt);
          topicExists.resolve();
        },
        (error: unknown) => {
          if (!(error instanceof MQError)) throw error;
          observer.failed(sentAt, error);
        },
      );
    }
  };
  return {
    async start() {
      void createTopics(ports, observer.group, [topic, ...ports.topology.topics]);
      // Consumers would commit offsets after the cluster has come to rest. The last transactions still need their producer.
      void repeat('sends', PROBE_GAP_MS, (message) => producer.send(message)).then(() =>
        Promise.all([puller.shutdown(), worker.shutdown()]),
      );
      await new Promise<void>((resolve) => (topicExists.resolve = resolve));
      void repeat('timers', DEFERRED_GAP_MS, (message) =>
        producer.send({ ...message, delayTimeMs: PROBE_DELAY_MS }),
      );
      void repeat('transaction checks', DEFERRED_GAP_MS, (message) =>
        undecided.sendMessageInTransaction(message),
      );
      await Promise.all([puller, worker].map((consumer) => consumer.start({ timeout: Infinity })));
    },
    stop: () => Promise.all([producer, undecided, puller, worker].map((client) => client.shutdown())),
  };
}

/** A first send creates its topic only in the broker groups that have a master at that moment. */
async function createTopics(ports: ClientPorts, group: string, topics: readonly string[]): Promise<void> {
  const requests = new GroupRequests(ports);
  for (const topic of topics) {
    const put = (): Promise<Answer> =>
      requests.ask(group, putTopicRequest(topic, ports.topology.queuesPerTopic), CREATE_MS);
    while ((await put()).type !== 'answered') await sleep(ports.clock, PROBE_GAP_MS);
  }
  requests.stop();
}

function probeOf(body: Buffer): [service: Service, sentAt: number] {
  return JSON.parse(body.toString()) as [Service, number];
}
