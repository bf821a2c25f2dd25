import { createRequest, createResponse, RequestCode, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { SuggestedSlave, type SlavePorts } from '../../src/consumer/suggested-slave.ts';

const SUGGESTION = createResponse(createRequest(RequestCode.PULL_MESSAGE, {}), ResponseCode.SUCCESS, {
  extFields: { suggestWhichBrokerId: '1' },
});

/** How many of these pulls the slave answers before one times out. */
function answeredOf(masterMs: number, slaveMs: readonly number[]): number {
  const slave = new SuggestedSlave({ clock: { monotonic: () => 0 } } as SlavePorts, 'broker-a');
  slave.masterAnswered(SUGGESTION, masterMs);
  const late = slaveMs.findIndex((ms) => ms > slave.timeoutMs || !slave.answered(SUGGESTION, ms));
  return late < 0 ? slaveMs.length : late;
}

const pulls = (ms: number): number[] => Array<number>(1_000).fill(ms);

test('a slave that many queues share is kept, although each pull takes longer than the one at the master', (t) => {
  t.is(answeredOf(10, pulls(80)), 1_000);
  t.is(answeredOf(10, pulls(220)), 1_000);
});

test('a slave is kept if the client stalls for a second now and then', (t) => {
  const withStalls = pulls(80).map((ms, at) => (at % 20 === 0 ? ms + 1_000 : ms));
  t.is(answeredOf(10, withStalls), 1_000);
});

test('a slave is left if it is much slower than the master, but not if both are slow', (t) => {
  t.is(answeredOf(10, pulls(500)), 3);
  t.is(answeredOf(400, pulls(500)), 1_000);
  t.is(answeredOf(4_000, pulls(5_001)), 0);
});
