import { Admin, Producer, Worker } from '@ledgermq/client';

const JOBS = 'BenchJobs';

export interface BystanderResult {
  readonly sent: number;
  readonly failed: number;
  /** From a send to its handler. A job that still waits counts with its age. */
  readonly slowestMs: number;
}

/** Another application, which sends one job a second to its worker. It runs until the process ends. */
export class Bystander {
  readonly #producer: Producer;
  /** The times at which the jobs were sent, by body. */
  readonly #waiting: Map<string, number> = new Map();
  #sent = 0;
  #failed = 0;
  #slowestMs = 0;

  private constructor(producer: Producer) {
    this.#producer = producer;
  }

  static async connect(namesrvAddr: string): Promise<Bystander> {
    const options = { namesrvAddr, logger: false } as const;
    await using admin = new Admin(options);
    await admin.ensureTopic(JOBS);
    const bystander = new Bystander(new Producer('bench_bystander', options));
    const worker = new Worker('bench_bystander', options);
    worker.subscribe(JOBS, ({ body }) => bystander.#handle(body.toString()));
    await worker.start();
    await bystander.#producer.send({ topic: JOBS, body: 'warm-up' });
    return bystander;
  }

  start(): void {
    setInterval(() => {
      const body = String(this.#sent++);
      this.#waiting.set(body, performance.now());
      this.#producer.send({ topic: JOBS, body }).catch(() => (this.#failed += 1));
    }, 1_000);
  }

  result(): BystanderResult {
    const ages = [...this.#waiting.values()].map((sentAt) => performance.now() - sentAt);
    return { sent: this.#sent, failed: this.#failed, slowestMs: Math.max(this.#slowestMs, ...ages) };
  }

  #handle(body: string): void {
    this.#slowestMs = Math.max(this.#slowestMs, performance.now() - (this.#waiting.get(body) ?? Infinity));
    this.#waiting.delete(body);
  }
}
