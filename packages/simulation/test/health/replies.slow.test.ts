import { tracingChannel } from 'node:diagnostics_channel';
import type { MessageExt, Producer } from '@ledgermq/client';
import { createProducer, createPushConsumer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import test from 'ava';
import { Terminal } from '../../src/world/terminal.ts';
import { Fleet, TOPIC } from './fleet.ts';

interface Seen {
  readonly group: string;
  readonly caught: unknown[];
  runs: number;
  /** The runs that got past `reply`. */
  completed: number;
  letters: number;
  warnings: number;
}

type Respond = (producer: Producer, request: MessageExt, seen: Seen) => Promise<void>;

const KINDS = ['worker', 'push', 'orderly'];
const PRICE = { body: '7 EUR' };
const RESPONDERS = {
  returning: (producer, request) => producer.reply(request, PRICE),
  awaiting: async (producer, request, seen) => {
    await producer.reply(request, PRICE);
    seen.completed += 1;
  },
  catching: (producer, request, { caught }) =>
    producer.reply(request, PRICE).catch((error) => void caught.push(error)),
} satisfies Record<string, Respond>;

function startResponder({ cluster }: Fleet, kind: string, style: keyof typeof RESPONDERS): Seen {
  const group = `${kind}-${style}`;
  const seen: Seen = { group, runs: 0, completed: 0, letters: 0, warnings: 0, caught: [] };
  const ignore = (): void => undefined;
  const warn = (): void => void (seen.warnings += 1);
  new Terminal(cluster.world, group).serve(({ options, client }) => {
    const producer = createProducer('responder', options, client);
    const logger = { debug: ignore, info: ignore, warn, error: warn };
    const all = { ...options, logger, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    const handler = (request: MessageExt): Promise<void> => {
      seen.runs += 1;
      return RESPONDERS[style](producer, request, seen);
    };
    const count = (): void => void (seen.letters += 1);
    if (kind === 'worker')
      return createWorker(group, all, client).on('dead-letter', count).subscribe(TOPIC, handler).start();
    const consumer = createPushConsumer(group, { ...all, orderly: kind === 'orderly' }, client);
    return consumer.on('dead-letter', count).subscribe(TOPIC, handler).start();
  });
  return seen;
}

for (const isTraced of [false, true]) {
  test.serial(
    `a request whose requester has ended is handled once${isTraced ? ', also when traced' : ''}`,
    (t) =>
      Fleet.run(async (fleet) => {
        const { cluster } = fleet;
        const subscriber = { start: () => undefined } as never;
        if (isTraced) tracingChannel('ledgermq:process').subscribe(subscriber);
        t.teardown(() => void tracingChannel('ledgermq:process').unsubscribe(subscriber));
        await cluster.command(async ({ options, client }) => {
          createProducer('shop', options, client)
            .request({ topic: TOPIC, body: 'tea' })
            .catch(() => null);
          await sleep(client.clock, 500);
        });
        const [returning = [], awaiting = [], catching = []] = (
          ['returning', 'awaiting', 'catching'] as const
        ).map((style) => KINDS.map((kind) => startResponder(fleet, kind, style)));
        await cluster.pass(120_000);
        for (const seen of [...returning, ...catching])
          t.like(seen, { runs: 1, letters: 0, warnings: 0 }, seen.group);
        for (const seen of awaiting) t.like(seen, { runs: 1, letters: 1 }, seen.group);
        for (const { caught } of catching)
          t.like(caught[0], {
            name: 'MQBrokerException',
            code: 'ERR_MQ_BROKER',
            outcome: 'rejected',
            responseCode: 1,
          });
      }),
  );
}

test.serial('a requester that had only lost its connections gets its reply', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const requester = new Terminal(cluster.world, 'requester');
    const asking = requester.start(({ options, client }) =>
      createProducer('shop', options, client).request({ topic: TOPIC, body: 'tea' }, { timeout: 60_000 }),
    );
    await cluster.pass(1_000);
    for (const { id } of cluster.world.usedNodes) cluster.world.network.reset('requester', id);
    const seen = startResponder(fleet, 'worker', 'returning');
    await cluster.pass(3_000);
    t.deepEqual([seen.runs, asking.outcome.type], [1, 'running']);
    t.is(String((await cluster.finish(asking)).body), PRICE.body);
    t.like(seen, { runs: 1, letters: 0, warnings: 0 });
  }),
);

for (const timeout of [2_000, 60_000]) {
  for (const fault of ['cut off', 'frozen'] as const) {
    test.serial(
      `the work after a reply is done when a ${fault} requester returns (timeout ${timeout})`,
      (t) =>
        Fleet.run(async (fleet) => {
          const { cluster } = fleet;
          const { network } = cluster.world;
          const requester = new Terminal(cluster.world, 'requester');
          requester.serve(({ options, client }) =>
            createProducer('shop', options, client)
              .request({ topic: TOPIC, body: 'tea' }, { timeout })
              .catch(() => null),
          );
          await cluster.pass(1_000);
          if (fault === 'frozen') requester.host.pause();
          else network.separate(['requester'], ['n1', 'n2', 'n3']);
          const responders = KINDS.map((kind) => startResponder(fleet, kind, 'awaiting'));
          await cluster.pass(20_000);
          if (fault === 'frozen') requester.host.resume();
          else network.heal();
          await cluster.pass(120_000);
          for (const seen of responders) t.like(seen, { runs: 2, completed: 1, letters: 0 }, seen.group);
        }),
    );
  }
}

test.serial('the reply of a handler that has not completed is not sent behind its back', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const replies: string[] = [];
    new Terminal(cluster.world, 'requester').serve(async ({ options, client }) => {
      const producer = createProducer('shop', options, client);
      const { body } = await producer.request({ topic: TOPIC, body: 'tea' }, { timeout: 120_000 });
      replies.push(String(body));
    });
    await cluster.pass(1_000);
    for (const { id } of cluster.world.usedNodes) cluster.world.network.reset('requester', id);
    const seen = startResponder(fleet, 'worker', 'awaiting');
    await cluster.until('the reply has arrived', () => replies.length > 0, 120_000);
    await cluster.pass(1_000);
    t.deepEqual(replies, [PRICE.body]);
    t.like(seen, { runs: 2, completed: 1, letters: 0 });
  }),
);

for (const gateway of [false, true]) {
  test.serial(
    `the work after a reply is done across a restart of the nodes${gateway ? ', behind a gateway' : ''}`,
    (t) =>
      Fleet.run(
        async (fleet) => {
          const { cluster } = fleet;
          const { world } = cluster;
          new Terminal(world, 'requester').serve(({ options, client }) =>
            createProducer('shop', options, client)
              .request({ topic: TOPIC, body: 'tea' }, { timeout: 2_000 })
              .catch(() => null),
          );
          await cluster.pass(1_000);
          for (const node of world.usedNodes) node.kill('kill');
          await cluster.pass(5_000);
          await cluster.start('n1', 'n2', 'n3');
          const responders = KINDS.map((kind) => startResponder(fleet, kind, 'awaiting'));
          await cluster.pass(120_000);
          for (const seen of responders) t.like(seen, { completed: 1, letters: 0 }, seen.group);
        },
        { gateway },
      ),
  );
}
