import type { LitePullConsumerOptions, PushConsumerOptions } from '@ledgermq/client';
import { createLitePullConsumer, createPushConsumer } from '@ledgermq/client/ports';
import type { Program } from '../../src/machines/program-host.ts';
import { TOPIC, type Environment } from './applications.ts';

export type Handle = (body: string, environment: Environment) => Promise<void>;
export type ConsumerKind = (
  handle: Handle,
  options?: PushConsumerOptions & LitePullConsumerOptions,
) => (environment: Environment) => Program;

function push(order: 'none' | 'key' | 'queue'): ConsumerKind {
  return (handle, options) => (environment) => {
    const consumer = createPushConsumer('billing', { ...environment.options, ...options }, environment.ports);
    consumer.subscribe(TOPIC, { order }, ({ body }) => handle(body.toString(), environment));
    return { start: () => consumer.start(), stop: () => consumer.shutdown() };
  };
}

const iterating: ConsumerKind = (handle, options) => (environment) => {
  const consumer = createLitePullConsumer(
    'billing',
    { ...environment.options, ...options },
    environment.ports,
  );
  const consume = async (): Promise<void> => {
    for await (const { body } of consumer) await handle(body.toString(), environment);
  };
  return {
    start: async () => {
      await consumer.subscribe(TOPIC).start();
      void consume();
    },
    stop: () => consumer.shutdown(),
  };
};

const committing: ConsumerKind = (handle, options) => (environment) => {
  const all = { ...environment.options, ...options, autoCommit: false };
  const consumer = createLitePullConsumer('billing', all, environment.ports);
  const stopping = new AbortController();
  let consuming = Promise.resolve();
  const consume = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      const messages = await consumer.poll(100);
      for (const { body } of messages) await handle(body.toString(), environment);
      if (messages.length > 0) await consumer.commit();
    }
  };
  return {
    start: async () => {
      await consumer.subscribe(TOPIC).start();
      consuming = consume();
    },
    stop: async () => {
      stopping.abort();
      await consuming;
      await consumer.shutdown();
    },
  };
};

type KindName =
  | `push consumers${'' | ' in order of keys' | ' in order of queues'}`
  | `lite pull consumers ${'in a loop' | 'that commit'}`;

/** The ways in which an application can consume as a member of a group. */
export const consumers: Readonly<Record<KindName, ConsumerKind>> = {
  'push consumers': push('none'),
  'push consumers in order of keys': push('key'),
  'push consumers in order of queues': push('queue'),
  'lite pull consumers in a loop': iterating,
  'lite pull consumers that commit': committing,
};
