import type {
  ConsumeContext,
  LeaseOptions,
  MessageExt,
  SimpleConsumer,
  SubscribeOptions,
} from '@ledgermq/client';
import type { Worker, WorkerHandler, WorkerOptions } from '@ledgermq/client';
import { createSimpleConsumer, createWorker, type ClientPorts } from '@ledgermq/client/ports';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import { TOPIC, type Applications, type Environment } from './applications.ts';

export const GROUP = 'billing';

export interface Call {
  readonly body: string;
  /** Number of the worker, from 0. */
  readonly worker: number;
  readonly attempt: number;
  readonly at: number;
  /** Null while it runs. */
  endedAt: number | null;
}

export type Handler = (
  message: MessageExt,
  context: Environment & Pick<ConsumeContext, 'signal' | 'stopping'>,
) => unknown;
export interface TeamOptions extends WorkerOptions, SubscribeOptions {
  readonly grace?: number;
  /** Default: `TOPIC`. */
  readonly topics?: readonly string[];
}

export const never = (): Promise<never> => new Promise(() => undefined);

/** The workers of one group, each on its own machine, with a record of their handler calls. */
export class Team {
  readonly calls: Call[] = [];
  readonly workers: Worker[] = [];
  /** What all workers have written to their sockets. */
  bytesWritten = 0;
  readonly #apps: Applications;

  constructor(apps: Applications) {
    this.#apps = apps;
  }

  bodies(): string[] {
    return this.calls.map(({ body }) => body).sort();
  }

  add(
    handler: Handler,
    { order, selector, grace, topics = [TOPIC], ...options }: TeamOptions = {},
  ): Promise<ProgramHost> {
    return this.#apps.start((environment) => {
      const worker = createWorker(
        GROUP,
        { ...environment.options, ...options },
        this.#counted(environment.ports),
      );
      const number = this.workers.push(worker) - 1;
      const handle: WorkerHandler = async (message, { signal, stopping }) => {
        const body = message.body.toString();
        const call: Call = {
          body,
          worker: number,
          attempt: message.reconsumeTimes + 1,
          at: this.#apps.now,
          endedAt: null,
        };
        this.calls.push(call);
        try {
          return await handler(message, { ...environment, signal, stopping });
        } finally {
          call.endedAt = this.#apps.now;
        }
      };
      for (const topic of topics) worker.subscribe(topic, { order, selector }, handle);
      return { start: () => worker.start(), stop: () => worker.shutdown({ grace }) };
    });
  }

  until(calls: number): Promise<void> {
    return this.#apps.until(`${calls} calls`, () => this.calls.length >= calls);
  }

  /** Calls that begin per second, and bytes written for each, during the next `ms`. */
  async measure(ms: number): Promise<{ rate: number; bytesPerJob: number }> {
    const [calls, bytes] = [this.calls.length, this.bytesWritten];
    await this.#apps.pass(ms);
    const jobs = this.calls.length - calls;
    return { rate: (jobs * 1000) / ms, bytesPerJob: (this.bytesWritten - bytes) / jobs };
  }

  #counted(ports: ClientPorts): ClientPorts {
    const { network } = ports.net;
    const connect: typeof network.connect = (host, port) => {
      const socket = network.connect(host, port);
      const write = socket.write.bind(socket);
      socket.write = (bytes, done) => {
        this.bytesWritten += bytes.length;
        return write(bytes, done);
      };
      return socket;
    };
    return { ...ports, net: { ...ports.net, network: { ...network, connect } } };
  }
}

/** Runs a program with a `SimpleConsumer` to its end, and shuts the consumer down. */
export async function withSimpleConsumer(
  apps: Applications,
  { selector, ...options }: LeaseOptions & Pick<SubscribeOptions, 'selector'>,
  program: (consumer: SimpleConsumer<Buffer>, environment: Environment) => Promise<void>,
): Promise<void> {
  const host = await apps.start((environment) => {
    const consumer = createSimpleConsumer(
      GROUP,
      { ...environment.options, ...options },
      environment.ports,
    ).subscribe(TOPIC, { selector });
    return { start: () => program(consumer, environment), stop: () => consumer.shutdown() };
  });
  if (host.failure !== null) throw host.failure;
  await apps.stop(host);
}

export async function lagOf(apps: Applications): Promise<number> {
  let lag = Number.NaN;
  await apps.administer(async (admin) => ({ lag } = await admin.lag(GROUP)));
  return lag;
}
