import test, { type ExecutionContext } from 'ava';
import {
  createRequest,
  decodeCommand,
  encodeCommand,
  FrameDecoder,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import type { HostPort } from '@ledgermq/settings';
import { ClientSession } from '../src/relay/client-session.ts';
import { answer, FakeNode } from './fake-node.ts';
import { TestClock } from './test-clock.ts';

/** One client of a gateway that knows no master at first. */
class Client {
  readonly clock = new TestClock();
  readonly responses: RemotingCommand[] = [];
  readonly session: ClientSession;
  #target: HostPort | null = null;
  #onResponse = (): void => undefined;

  constructor(t: ExecutionContext) {
    const write = (bytes: Buffer): void => {
      this.responses.push(...new FrameDecoder({ frameBytesMax: 1_000 }).push(bytes).map(decodeCommand));
      this.#onResponse();
    };
    this.session = new ClientSession({ write } as unknown as Connection, {
      net: this.clock.net,
      memory: { take: () => true, give: () => undefined },
      backlog: { add: () => undefined, remove: () => undefined },
      target: () => this.#target,
      stillAnswers: () => Promise.resolve(true),
      isFollower: () => false,
      headerWriter: () => null,
      whenThereIsTime: (task) => task(),
    });
    t.teardown(() => this.session.end(null));
  }

  request(code: number, opaque: number): void {
    const fields = { consumerGroup: 'g', topic: 'T', queueId: '0' };
    const bytes = encodeCommand(createRequest(code, fields, Buffer.alloc(0), opaque));
    this.session.onFrames(new FrameDecoder({ frameBytesMax: 1_000 }).push(bytes));
  }

  /** Starts a master that answers each request with the code that `codeOf` returns for its opaque. */
  async findMaster(t: ExecutionContext, codeOf: (opaque: number) => number): Promise<void> {
    const node = await new FakeNode().start();
    t.teardown(() => node.stop());
    node.onRequest = (received) => answer(received, codeOf(received.command.opaque));
    this.#target = { host: '127.0.0.1', port: node.port };
    this.session.followMaster();
  }

  /** Opaque and code of all responses, once there are this many. */
  async first(count: number): Promise<number[][]> {
    while (this.responses.length < count) {
      await new Promise<void>((resolve) => {
        this.#onResponse = resolve;
      });
    }
    return this.responses.map(({ opaque, code }) => [opaque, code]);
  }
}

test('an offset query waits for a master as long as its client does', async (t) => {
  const client = new Client(t);
  client.request(14, 1);
  client.clock.advance(4_900);
  await client.findMaster(t, () => 0);
  t.deepEqual(await client.first(1), [[1, 0]]);
});

test('an offset query that finds no master is forgotten without a response', (t) => {
  const client = new Client(t);
  client.request(14, 1);
  client.clock.advance(11_000);
  t.deepEqual(client.responses, []);
  t.false(client.session.waits);
});

test('offset queries that were answered or abandoned leave no timers', async (t) => {
  const client = new Client(t);
  await client.findMaster(t, () => 0);
  for (let i = 0; i < 400; i += 1) client.request(14, i % 200);
  await client.first(200);
  t.true(client.clock.timerCount < 10, `${client.clock.timerCount} timers`);
});

test('an error of a node in response to an offset query does not reach the client', async (t) => {
  const client = new Client(t);
  await client.findMaster(t, (opaque) => opaque);
  for (const opaque of [1, 2, 14, 22]) client.request(14, opaque);
  t.deepEqual(await client.first(1), [[22, 22]]);
});

test('a client that gives up its offset query does not get the end of the queue instead', async (t) => {
  const client = new Client(t);
  client.request(14, 1);
  client.clock.advance(5_000);
  client.request(30, 2);
  await client.findMaster(t, () => 0);
  t.deepEqual(await client.first(2), [
    [2, 1],
    [1, 0],
  ]);
});
