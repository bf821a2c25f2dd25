import { execFileSync } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { JavaProgram, librariesOf, mavenProject } from '../java/processes.ts';
import { ROCKETMQ_PROJECT } from '../java/rocketmq.ts';
import type { LoadWindow } from '../load.ts';
import { BACKLOG, BODY_BYTES, QUEUES, TOPICS, type Load, type Outcome, type Timing } from './loads.ts';

export const PEERS_PROJECT: string = mavenProject('peers');
export const KAFKA_LOG_LEVEL = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';

export interface Client {
  readonly name: 'RocketMQ Java' | 'Kafka Java' | '@ledgermq/client' | 'BullMQ';
  readonly pid: number;
  /** The settings that it tries for a load, of which the best counts; none if it cannot produce the load. */
  variants(load: Load): readonly string[];
  turn(address: string, load: Load, variant: string, timing: Timing, window: LoadWindow): Promise<Outcome>;
}

/** One process serves all systems of a protocol, so that none has a client that is better compiled. */
export class JavaClient extends JavaProgram implements Client {
  readonly name: 'RocketMQ Java' | 'Kafka Java';

  constructor(directory: string, library: 'RocketMQ' | 'Kafka') {
    const classes = join(directory, `${library}-client`);
    const jars = librariesOf(library === 'Kafka' ? PEERS_PROJECT : ROCKETMQ_PROJECT);
    const sources = ['Turns.java', `${library}Load.java`].map((file) => join(PEERS_PROJECT, file));
    execFileSync('javac', [
      '-J-XX:TieredStopAtLevel=1',
      '-proc:none',
      '-cp',
      jars,
      '-d',
      classes,
      ...sources,
    ]);
    super(classes, [KAFKA_LOG_LEVEL, '-cp', `${classes}${delimiter}${jars}`, `${library}Load`]);
    this.name = `${library} Java`;
  }

  variants(load: Load): readonly string[] {
    if (load.action === 'jobs' || (this.name === 'Kafka Java' && 'pullBatchSize' in load)) return [];
    if (this.name !== 'Kafka Java' || load.action === 'backlog') return ['defaults'];
    if (load.action === 'send' && load.batch > 1) return [];
    // A single send has nothing to wait for.
    const alone = load.action === 'send' ? load.inFlight === 1 : load.rate <= 1_000;
    return alone ? ['linger-0'] : ['linger-0', 'linger-5'];
  }

  turn(address: string, load: Load, variant: string, timing: Timing, window: LoadWindow): Promise<Outcome> {
    const topic = TOPICS[load.action];
    return this.#ask({ address, topic, variant, ...BACKLOG, ...load, title: '', ...timing }, window);
  }

  async createTopic(address: string, topic: string): Promise<void> {
    await this.#ask({ action: 'create', address, topic });
  }

  async fillBacklog(address: string): Promise<void> {
    const sends = { variant: 'linger-5', inFlight: 512, batch: 1, ...BACKLOG };
    await this.#ask({ action: 'fill', address, topic: TOPICS.backlog, ...sends });
  }

  #ask(words: Readonly<Record<string, string | number>>, window?: LoadWindow): Promise<Outcome> {
    const all = Object.entries({ bodyBytes: BODY_BYTES, queues: QUEUES, pullBatchSize: 0, ...words });
    return this.ask(all.map(([name, value]) => `${name}=${value}`).join(' '), (line) => {
      if (line === 'open' || line === 'close') window?.[line]();
    });
  }
}
