import { Consumer } from './consumer.ts';
import { Leaser } from './leaser.ts';
import { Operator } from './operator.ts';
import { Producer, type Emission } from './producer.ts';
import { ReferenceModel } from './reference-model.ts';
import { Scheduler } from './scheduler.ts';
import { GROUPS, type Draft, type Mishap, type LeaseStep, type Step, type Story } from './steps.ts';
import { Team } from './team.ts';
import { NO_MISHAP, UnreliableCluster } from './unreliable-cluster.ts';

/** Ends a property that hangs or shrinks for long, before ava does. It is real time, in which a busy machine may give a test little CPU. */
export const WALL_MS_MAX = 500_000;
const SLICE_MS = 250;
/** Time after the last due time in which everything must appear, including the commits that the broker has to ask for. */
const GRACE_MS = 30_000;
/** Time in which a message that must not appear would. */
const AFTERMATH_MS = 16_000;

/** Runs the steps against a real broker group. Throws a `Violation` if it departs from the reference model. */
export async function tell({ retained, fixedMaster = false, steps }: Story): Promise<void> {
  const run = new Run(await UnreliableCluster.start(retained, fixedMaster));
  for (const step of steps) await run.take(step);
  await run.finish();
}

class Run {
  readonly #cluster: UnreliableCluster;
  readonly #model = new ReferenceModel();
  readonly #operator: Operator;
  readonly #producer: Producer;
  readonly #leaser: Leaser;
  readonly #team: Team;
  readonly #scheduler: Scheduler;
  readonly #consumers = new Map<string, Consumer>();

  constructor(cluster: UnreliableCluster) {
    this.#cluster = cluster;
    this.#operator = new Operator(cluster, this.#model);
    this.#producer = new Producer(cluster, this.#model, this.#operator);
    this.#leaser = new Leaser(cluster, this.#model, this.#operator);
    this.#team = new Team(cluster, this.#model, this.#operator, this.#producer);
    this.#scheduler = new Scheduler(cluster, this.#model, this.#operator, this.#producer);
    const ports = { cluster, model: this.#model, operator: this.#operator, producer: this.#producer };
    for (const group of GROUPS) this.#consumers.set(group, new Consumer(group, ports));
  }

  async take(step: Step): Promise<void> {
    await this.#take(step);
    await this.#look();
  }

  async finish(): Promise<void> {
    await this.#cluster.heal();
    this.#producer.commitAll();
    const until = Math.max(this.#cluster.now, this.#model.lastDue) + GRACE_MS;
    const healedAt = this.#cluster.now;
    await this.#pass(AFTERMATH_MS);
    await this.#operator.checkExpiry(healedAt);
    await this.#scheduler.finish();
    await this.#look();
    while (!this.#model.complete && this.#cluster.now < until) await this.#pass(SLICE_MS);
    this.#model.ended();
    await this.#operator.checkLetters();
    await this.#cluster.checkInheritance();
    for (const consumer of this.#consumers.values())
      await consumer.consume({ fails: 0, level: 1, mishap: NO_MISHAP });
    await this.#leaser.finish();
    await this.#team.finish();
  }

  #take(step: Step): Promise<void> {
    const { mishap } = step;
    const consumer = this.#consumers.get('group' in step ? step.group : '') as Consumer;
    switch (step.type) {
      case 'send':
        return this.#producer.send(step.draft, step.count, mishap);
      case 'batch':
        return this.#producer.sendBatch(step.topic, step.drafts, mishap);
      case 'recall':
        return this.#producer.recall(step.pick, mishap);
      case 'begin':
        return this.#producer.begin(step.draft, step.immunitySec, mishap);
      case 'end':
        return this.#producer.end(step.pick, step.commit, step.silent, mishap);
      case 'begin again':
        return this.#producer.beginAgain(step.pick, mishap);
      case 'consume':
        return consumer.consume({ fails: step.fails, level: step.level, mishap });
      case 'take':
        return this.#leaser.take(step.topic, step.count, step.ms, mishap).then(() => undefined);
      case 'settle':
        return this.#leaser.settle(step.pick, step.action, step.ms, mishap);
      case 'reset leases':
        return this.#leaser.reset(step.pick, mishap);
      case 'emit':
        return this.#emit(step.pick, step.drafts, mishap);
      case 'limit':
        return this.#leaser.limit(step.topic, step.limit, mishap);
      case 'schedule':
        return this.#scheduler.act(step.topic, step.action, step.everyMs, mishap);
      case 'configure':
        return this.#operator.configure(step.topic, step.priorities, step.windowSec, mishap);
      case 'work':
        return this.#team.work(step.ms, step.retries, mishap);
      case 'restart consumer':
        return consumer.restart(step.outage);
      case 'resubscribe':
        return consumer.resubscribe();
      case 'rewind':
        return consumer.rewind(step.topic, mishap);
      case 'skip':
        return consumer.skip(step.topic, mishap);
      case 'delete group':
        return this.#operator.deleteGroup(step.group, mishap);
      case 'put topic':
        return this.#operator.putTopic(step.topic, step.queues, mishap);
      case 'retain':
        return this.#operator.retain(step.topic, step.seconds, mishap);
      case 'hand over':
        return this.#operator.handOver(mishap);
      case 'delete topic':
        this.#scheduler.topicEnds(step.topic);
        return this.#operator.deleteTopic(step.topic, mishap);
      case 'delete letter':
        return this.#operator.deleteLetter(step.group, step.pick, mishap);
      case 'set':
        return this.#operator.set(step.setting, mishap);
      case 'pass':
        return this.#pass(step.ms);
      case 'back up':
        return this.#cluster.backUp();
      case 'restore':
        return this.#cluster.restore(step.mistake).then(() => this.#model.restored(this.#cluster.now));
      case 'promote':
        return this.#promote(step.lost);
      case 'kill master':
        return this.#cluster.killMaster();
      case 'replace master':
        return this.#cluster.replaceMaster();
      case 'restart all':
        return this.#cluster.restartAll();
    }
  }

  async #emit(pick: number, drafts: readonly Draft[], mishap: Mishap): Promise<void> {
    const emissions: Emission[] = [];
    for (const draft of drafts) emissions.push(await this.#producer.emission(draft));
    await this.#leaser.emit(pick, emissions, mishap);
  }

  async #promote(lost: readonly LeaseStep[]): Promise<void> {
    const undo = this.#leaser.mark();
    await this.#cluster.promote(async () => {
      for (const step of lost) await this.#take({ ...step, mishap: NO_MISHAP });
    });
    await undo();
  }

  async #pass(ms: number): Promise<void> {
    for (const until = this.#cluster.now + ms; this.#cluster.now < until;) {
      await this.#cluster.pass(SLICE_MS);
      await this.#look();
    }
  }

  async #look(): Promise<void> {
    await this.#producer.answerChecks();
    for (const parked of await this.#operator.watch()) await this.#producer.resume(parked);
  }
}
