import {
  Inject,
  Module,
  type DynamicModule,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, MetadataScanner } from '@nestjs/core';
import { Producer, Worker, type ClientOptions, type MessageHandler, type Topic } from '@ledgermq/client';

export interface Subscription {
  readonly topic: Topic<unknown>;
  readonly group: string;
}

/** Marks a provider method as the handler for the messages of a topic. */
export const Subscribe = DiscoveryService.createDecorator<Subscription>();

const OPTIONS = Symbol('LedgerMQ options');

/** Provides a `Producer`, and runs a worker for each method that is marked with `@Subscribe`. */
@Module({ imports: [DiscoveryModule] })
export class LedgerMQModule implements OnApplicationBootstrap, OnApplicationShutdown {
  readonly #workers: Worker[] = [];

  static forRoot(producerGroup: string, options: ClientOptions = {}): DynamicModule {
    return {
      module: LedgerMQModule,
      global: true,
      providers: [
        { provide: OPTIONS, useValue: options },
        { provide: Producer, useFactory: () => new Producer(producerGroup, options) },
      ],
      exports: [Producer],
    };
  }

  constructor(
    @Inject(OPTIONS) private readonly options: ClientOptions,
    private readonly producer: Producer,
    private readonly discovery: DiscoveryService,
    private readonly scanner: MetadataScanner,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    for (const wrapper of this.discovery.getProviders()) {
      const provider = wrapper.instance as Record<string, MessageHandler<unknown>> | undefined;
      if (typeof provider !== 'object' || provider === null) continue;
      for (const name of this.scanner.getAllMethodNames(Object.getPrototypeOf(provider) as object)) {
        const subscription = this.discovery.getMetadataByDecorator(Subscribe, wrapper, name);
        if (subscription === undefined) continue;
        const worker = new Worker(subscription.group, this.options);
        worker.subscribe(subscription.topic, (message, context) => provider[name]?.(message, context));
        this.#workers.push(worker);
      }
    }
    await Promise.all(this.#workers.map((worker) => worker.start({ timeout: Infinity })));
  }

  async onApplicationShutdown(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.shutdown()));
    await this.producer.shutdown();
  }
}
