import type {
  ConsumeContext,
  LeaseOptions,
  MessageExt,
  SimpleConsumer,
  SubscribeOptions,
} from '@ledgermq/client';
import type { Worker, WorkerOptions } from '@ledgermq/client';
import { createSimpleConsumer, createWorker } from '@ledgermq/client/ports';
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
export type TeamOptions = WorkerOptions & SubscribeOptions & { readonly grace?: number };

export const never = (): Promise<never> => new Promise(() => undefined);

/** The workers of one group, each on its own machine, with a record of their handler calls. */
export class Team {
  readonly calls: Call[] = [];
  readonly workers: Worker[] = [];
  readonly #apps: Applications;

  constructor(apps: Applications) {
    this.#apps = apps;
  }

  bodies(): string[] {
    return this.calls.map(({ body }) => body).sort();
  }

  add(handler: Handler, { order, selector, grace, ...options }: TeamOptions = {}): Promise<ProgramHost> {
    return this.#apps.start((environment) => {
      const worker = createWorker(GROUP, { ...environment.options, ...options }, environment.ports);
      const number = this.workers.push(worker) - 1;
      worker.subscribe(TOPIC, { order, selector }, async (message, { signal, stopping }) => {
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
      });
      return { start: () => worker.start(), stop: () => worker.shutdown({ grace }) };
    });
  }

  until(calls: number): Promise<void> {
    return this.#apps.until(`${calls} calls`, () => this.calls.length >= calls);
  }
}

/** Runs a program with a `SimpleConsumer` to its end, and shuts the consumer down. */
export async function withSimpleConsumer(
  apps: Applications,
  options: LeaseOptions,
  program: (consumer: SimpleConsumer<Buffer>, environment: Environment) => Promise<void>,
): Promise<void> {
  const host = await apps.start((environment) => {
    const consumer = createSimpleConsumer(
      GROUP,
      { ...environment.options, ...options },
      environment.ports,
    ).subscribe(TOPIC);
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
