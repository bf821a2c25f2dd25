import type { HistoryRecorder } from '@ledgermq/checker';
import { DefaultMQProducer, type MessageQueue } from '@ledgermq/client';
import { ensureTopic } from '@ledgermq/harness/cluster';
import type { SeededRandom } from '@ledgermq/simulation';
import type { ClientLibrary } from '../clients/client-library.ts';
import type { ChaosCluster } from '../run/chaos-cluster.ts';

export interface WorkloadPorts {
  readonly cluster: ChaosCluster;
  readonly clients: ClientLibrary;
  readonly recorder: HistoryRecorder;
  readonly random: SeededRandom;
  /** Multiplier for all pauses between operations. */
  readonly pace: number;
  /** Whether no other workload runs. */
  readonly isAlone: boolean;
  /** Whether the workload `log` also sends to every node without retries. */
  readonly singleAttempts: boolean;
  /** Called when an error shows a defect of the workload itself. */
  readonly onError: (error: unknown) => void;
}

/** Clients that use the cluster in one way, and record what they see. */
export interface Workload {
  /** Topics whose queues are read from each replica at the end. */
  readonly topics: readonly string[];
  /** Consumer groups whose offsets are read at the end, with their topics. */
  readonly consumers: readonly { readonly group: string; readonly topic: string }[];
  /** Number of acknowledged operations. */
  readonly acknowledged: number;
  start(): Promise<void>;
  /** Starts no new operations. Resolves when no operation of a producer is pending. */
  stopSending(): Promise<void>;
  /** Resolves when the consumers have received everything, or nothing has arrived for a long time, and all clients are closed. */
  finish(): Promise<void>;
}

/** Creates a topic, and returns its queues in all broker groups. */
export async function openTopic(
  { cluster }: Pick<WorkloadPorts, 'cluster'>,
  topic: string,
  queuesPerGroup: number,
): Promise<readonly MessageQueue[]> {
  const { namesrvAddr, layout } = cluster;
  await ensureTopic(namesrvAddr, topic, queuesPerGroup * layout.groups.length);
  await using producer = new DefaultMQProducer(`${topic}-queues`, { namesrvAddr, logger: false });
  return await producer.fetchPublishMessageQueues(topic);
}
