import { MQError, type SendResult } from '@ledgermq/client';
import test from 'ava';
import { sendIdOf, sendOnce } from '../src/api/messages/sending.ts';

type Send = NonNullable<Parameters<typeof sendOnce>[3]>;

/** A form whose dry run has chosen broker-a. The topic is in `group`, and sends fail as `failures` say. */
function form(msgId: string, shardingKey?: string) {
  const state = { group: 'broker-a', failures: [] as MQError['outcome'][], sentTo: [] as string[] };
  const queues = () => [{ topic: 'T', brokerName: state.group, queueId: 0 }];
  const routes = { refresh: () => Promise.resolve({ keyQueues: queues() }) };
  const call = {
    ...{ params: { topic: 'T' }, body: { body: 'x' }, signal: AbortSignal.abort() },
    caller: { user: 'u', cluster: { routes } },
  } as unknown as Parameters<typeof sendOnce>[0];
  const send: Send = async (_producer, _id, message, { signal, messageQueueSelector }) => {
    state.sentTo.push(messageQueueSelector?.(queues(), message).brokerName ?? state.group);
    await Promise.resolve();
    const outcome = signal?.aborted === true ? 'unknown' : state.failures.shift();
    if (outcome !== undefined) throw new MQError('ERR_MQ_TIMEOUT', outcome, { outcome });
    return { msgId } as SendResult;
  };
  const sendId = sendIdOf(call, msgId, 'broker-a');
  return { state, submit: () => sendOnce(call, sendId, { topic: 'T', body: 'x', shardingKey }, send) };
}

test('a send outlives its connection, and a repetition meanwhile shares it', async (t) => {
  const { state, submit } = form('shared');
  await Promise.all([submit(), submit()]);
  await submit();
  t.deepEqual(state.sentTo, ['broker-a']);
});

test('a repetition follows a topic that has moved only if nothing can have been stored', async (t) => {
  for (const key of [undefined, 'k']) {
    const refused = form(`refused-${key}`, key);
    const doubtful = form(`doubtful-${key}`, key);
    refused.state.failures.push('unavailable');
    doubtful.state.failures.push('unknown');
    for (const { state, submit } of [refused, doubtful]) {
      await t.throwsAsync(submit, { instanceOf: MQError });
      state.group = 'broker-b';
    }
    await refused.submit();
    t.deepEqual(refused.state.sentTo, ['broker-a', 'broker-b']);
    await t.throwsAsync(doubtful.submit, { message: /no writable queue in broker-a/ });
    doubtful.state.group = 'broker-a';
    await doubtful.submit();
    t.deepEqual(doubtful.state.sentTo, ['broker-a', 'broker-a']);
  }
});
