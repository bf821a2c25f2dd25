import { Admin, MQError, type MessageQueue } from '@ledgermq/client';
import { queueName } from '../../history/queue-requests.ts';
import type { Producer } from '../clients/client-library.ts';
import { LeaseClients } from '../clients/lease-clients.ts';
import { LedgerMqLibrary } from '../clients/ledgermq-library.ts';
import { ClientLoops } from './client-loops.ts';
import { recordDelayedSend } from './delay-workload.ts';
import { DeletedTopic } from './deleted-topic.ts';
import { JobGroups } from './job-groups.ts';
import { RecordedConsumers } from './recorded-consumers.ts';
import { recordSend } from './recorded-send.ts';
import { RecordedTransactions } from './recorded-transactions.ts';
import { openTopic, type Workload, type WorkloadPorts } from './workload.ts';

const TOPIC = 'ChaosLeases';
const GROUP = 'chaos_leases';
const QUEUES_PER_GROUP = 1;
const MEMBERS = 3;
const KEYS_PER_QUEUE = 8;
const SEND_PAUSE_MS = 50;
const DEFERRED_PAUSE_MS = 200;
/** The listener rejects the first delivery of every nth message. */
const FAILS_EACH = 15;
const PULLING_MS = 1_000;
const MEMBER_STAYS_MS = 10_000;

/**
 * A group with more members than queues consumes keyed, delayed and transactional messages. It pulls at first, and changes over to
 * leases as soon as a probe gets one. It always uses our client. If no other workload runs,
 * each broker group also has a `DeletedTopic` from then on, and the cluster has `JobGroups`.
 */
export class LeaseWorkload implements Workload {
  readonly topics: readonly string[];
  readonly consumers: Workload['consumers'] = [{ group: GROUP, topic: TOPIC }];
  readonly #ports: WorkloadPorts;
  readonly #loops: ClientLoops;
  readonly #clients: LeaseClients;
  readonly #members: RecordedConsumers;
  readonly #producer: Producer;
  readonly #transactions: RecordedTransactions;
  readonly #deleted: readonly DeletedTopic[];
  readonly #jobs: JobGroups | null;
  #ids = 0;
  #acknowledged = 0;
  #changedAt = 0;

  constructor(ports: WorkloadPorts) {
    const { recorder, onError, cluster } = ports;
    const { namesrvAddr } = cluster;
    const library = new LedgerMqLibrary(namesrvAddr);
    this.#ports = ports;
    this.#loops = new ClientLoops(ports);
    this.#producer = library.producer(`${TOPIC}-producers`);
    this.#transactions = new RecordedTransactions({ recorder, clients: library }, `${GROUP}_producers`);
    this.#clients = new LeaseClients({ namesrvAddr, recorder, onError });
    this.#deleted = ports.isAlone ? cluster.groups.map((name) => new DeletedTopic(ports, name)) : [];
    this.#jobs = ports.isAlone ? new JobGroups(ports, this.#producer) : null;
    this.topics = [TOPIC, ...(this.#jobs?.topics ?? [])];
    this.#members = new RecordedConsumers({
      ...{ recorder, clients: this.#clients, group: GROUP, topic: TOPIC, members: MEMBERS },
      fails: (id, times) =>
        this.#clients.leasing && times === 0 && Number(id.split('-')[1]) % FAILS_EACH === 0,
    });
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  async start(): Promise<void> {
    const queues = await openTopic(this.#ports, TOPIC, QUEUES_PER_GROUP);
    await this.#members.start();
    await this.#jobs?.start(this.#loops);
    for (const queue of queues) this.#loops.add(SEND_PAUSE_MS, () => this.#sendKeyed(queue));
    this.#loops.add(DEFERRED_PAUSE_MS, async () => {
      const id = `leasedlater-${++this.#ids}`;
      if (await recordDelayedSend(this.#ports, this.#producer, TOPIC, id)) this.#expect(id);
    });
    let transactions = 0;
    this.#loops.add(DEFERRED_PAUSE_MS, async () => {
      const id = `leasedtransaction-${++transactions}`;
      if ((await this.#transactions.send(TOPIC, id)) === 'commit') this.#expect(id);
    });
    for (const topic of this.#deleted)
      this.#loops.add(SEND_PAUSE_MS, async () => {
        if (this.#clients.leasing) await topic.round();
      });
    this.#changedAt = performance.now();
    this.#loops.add(SEND_PAUSE_MS, () => this.#changeMembers());
  }

  async stopSending(): Promise<void> {
    await this.#loops.stop();
  }

  async finish(): Promise<void> {
    for (const topic of this.#deleted) topic.close();
    await Promise.all([this.#members.finish(), this.#jobs?.finish()]);
    await Promise.all([this.#producer.shutdown(), this.#transactions.shutdown()]);
  }

  async #sendKeyed(queue: MessageQueue): Promise<void> {
    const id = `leased-${++this.#ids}`;
    const shardingKey = `key${this.#ports.random.between(1, KEYS_PER_QUEUE)}`;
    const keyed: Pick<Producer, 'send'> = {
      send: (message) => this.#producer.send({ ...message, shardingKey }),
    };
    if (await recordSend(this.#ports.recorder, keyed, queue, id)) this.#expect(id);
  }

  #expect(id: string): void {
    this.#acknowledged += 1;
    this.#members.expect(id);
  }

  async #changeMembers(): Promise<void> {
    const { leasing } = this.#clients;
    if (performance.now() - this.#changedAt < (leasing ? MEMBER_STAYS_MS : PULLING_MS)) return;
    if (leasing) await this.#members.replaceMember();
    else if (await this.#clients.hasLeases(TOPIC)) await this.#members.replaceAll(() => this.#changeOver());
    this.#changedAt = performance.now();
  }

  /** If a fault hides the offsets, the group pulls on until the next attempt. */
  async #changeOver(): Promise<void> {
    await using admin = new Admin({ namesrvAddr: this.#ports.cluster.namesrvAddr, logger: false });
    try {
      for (const { messageQueue, consumerOffset: offset } of (await admin.lag(GROUP, TOPIC)).queues)
        this.#ports.recorder.mark('checker', 'changeover', {
          group: GROUP,
          queue: queueName(messageQueue),
          offset,
        });
      this.#clients.changeOver();
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
    }
  }
}
