import { MessageChannel } from 'node:worker_threads';
import { CredentialKeys, UserStore } from '@ledgermq/access';
import { SystemRandom } from '@ledgermq/platform';
import { encodePeerFrame, type Message } from '@ledgermq/raft';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { BrokerError } from '../../../src/errors.ts';
import { FramePipe, PIPE_BYTES_MAX, pipeMemory } from '../../../src/node/threads/frame-pipe.ts';
import { ThreadLink } from '../../../src/node/threads/thread-link.ts';
import { UserFeed } from '../../../src/node/threads/user-feed.ts';

function heartbeat(round: number): Message {
  return { type: 'heartbeat-request', from: 'n1', to: 'n2', term: 1, commit: 0, round };
}

function linkTo<Remote extends object>(
  t: ExecutionContext,
  functions: Remote,
  onMessage = (_: Message): unknown => null,
) {
  const { port1, port2 } = new MessageChannel();
  t.teardown(() => port1.close());
  const memory = pipeMemory();
  new ThreadLink({
    port: port2,
    memory,
    end: 1,
    functions,
    onFrame: ({ messages }) => messages().forEach(onMessage),
  });
  return new ThreadLink<Remote, object>({
    port: port1,
    memory,
    end: 0,
    functions: {},
    onFrame: () => undefined,
  });
}

test('calls and Raft messages arrive in the order in which they were made', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom('call', 'message', 'message after a pause')), async (steps) => {
      const arrived: number[] = [];
      const link = linkTo(t, { note: (at: number) => arrived.push(at) }, (message) =>
        arrived.push('round' in message ? message.round : NaN),
      );
      for (const [at, step] of steps.entries()) {
        if (step === 'message after a pause') await Promise.resolve();
        if (step === 'call') void link.remote.note(at);
        else link.send(encodePeerFrame('broker-a', 'n1', 'n2', [heartbeat(at)]));
      }
      await link.remote.note(steps.length);
      t.deepEqual(arrived, [...steps.keys(), steps.length]);
    }),
    { numRuns: 50 },
  );
});

test('an error keeps its code and its cause, even one that cannot be cloned', async (t) => {
  const cause = Object.assign(new Error('no space'), { name: 'StoreError', retry: () => 1 });
  const link = linkTo(t, {
    open(): void {
      throw new BrokerError('REPLICA_FAILED', 'cannot open', { cause });
    },
  });
  const error = await t.throwsAsync(link.remote.open(), { instanceOf: BrokerError, code: 'REPLICA_FAILED' });
  t.like(error.cause, { name: 'StoreError', message: 'no space', stack: cause.stack });
});

test('messages for a thread that does not read are dropped at the limit, until it has read', (t) => {
  const memory = pipeMemory();
  const posted: ArrayBuffer[] = [];
  const sender = new FramePipe(memory, 0, (frames) => posted.push(frames));
  const send = (): void => {
    sender.send(encodePeerFrame('broker-a', 'n1', 'n2', [heartbeat(1)]));
    sender.flush();
  };
  new Int32Array(memory)[0] = PIPE_BYTES_MAX;
  send();
  send();
  t.is(posted.length, 1);
  const [frame] = new FramePipe(memory, 1, () => undefined).receive(posted[0]!);
  t.deepEqual(frame?.messages(), [heartbeat(1)]);
  send();
  t.is(posted.length, 2);
});

test('many users go to another thread page by page, and only the last page says that they are complete', async (t) => {
  const ports = { keys: new CredentialKeys('the secret of this cluster'), random: new SystemRandom() };
  const [source, copy] = [new UserStore(ports), new UserStore(ports)];
  const add = (name: string) => source.seed({ name, secret: 'a-long-secret', type: 'Normal' }, 1);
  for (let i = 0; i < 1_500; i += 1) add(`user-${i}`);
  const lasts: boolean[] = [];
  const feed = new UserFeed(source, async (records, last) => {
    lasts.push(last);
    await new Promise(setImmediate);
    for (const record of records) copy.merge(record);
  });
  await feed.delivered();
  t.is(copy.records.size, 1_500);
  t.is(lasts.indexOf(true), lasts.length - 1);
  t.true(lasts.length > 1);
  add('late');
  await feed.delivered();
  t.deepEqual(copy.find('late')?.secrets, ['a-long-secret']);
});
