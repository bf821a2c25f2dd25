import test from 'ava';
import { SendHistory } from '../../src/producer/send-history.ts';

const queueAt = (brokerName: string) => ({ topic: 'T', brokerName, queueId: 0 });

test('the error of a rerouted send names the broker group at which it failed last', (t) => {
  const fail = (history: SendHistory, address: string): void =>
    void history.unanswered(new Error(`cannot reach ${address}`), { address } as never, false);
  const first = new SendHistory();
  fail(first, 'a');
  const third = first.rerouted(queueAt('broker-a')).rerouted(queueAt('broker-b'));
  t.regex(third.error(queueAt('broker-c'), false).message, /^send to broker-a .*cannot reach a$/);
  fail(third, 'c');
  t.regex(third.error(queueAt('broker-c'), false).message, /^send to broker-c .*cannot reach c$/);
});
