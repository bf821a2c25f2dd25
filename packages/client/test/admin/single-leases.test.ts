import test from 'ava';
import { ManualClock, settle } from '@ledgermq/harness';
import { createRequest, ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { Cluster, type RequestOptions } from '../../src/admin/cluster.ts';
import { NoResponseError } from '../../src/admin/errors.ts';
import { receiveFrom } from '../../src/admin/groups/single-leases.ts';
import { nodeClientPorts } from '../../src/options/node-ports.ts';

const REFUSALS = {
  busy: { code: ResponseCode.SYSTEM_BUSY },
  'in doubt': { code: ResponseCode.SYSTEM_ERROR, remark: '[UNKNOWN_OUTCOME] the master has changed' },
};
const SOURCE = { brokerName: 'broker-a', group: 'g', topic: 'T' };
const WANTED = { count: 1, maxBytes: 1, leaseMs: 1_000, tags: '*', start: 'first' } as const;

/** Finds no messages. Each request is sent in a number of copies, gets no response, or is refused. */
class ScriptedCluster extends Cluster {
  readonly asked: Readonly<Record<string, string>>[] = [];
  script: (number | 'unknown' | 'unavailable' | 'unsent' | keyof typeof REFUSALS)[] = [];

  override askBroker(
    _name: string,
    _code: number,
    header: Readonly<Record<string, string>> = {},
    { onSend }: RequestOptions = {},
  ): Promise<RemotingCommand> {
    this.asked.push(header);
    const step = this.script.shift() ?? 1;
    if (step === 'unsent') return Promise.reject(new NoResponseError(step, { outcome: 'unavailable' }));
    for (let sent = 0; sent < (typeof step === 'number' ? step : 1); sent += 1) onSend?.();
    if (step === 'unknown' || step === 'unavailable')
      return Promise.reject(new NoResponseError(step, { outcome: step }));
    const empty = createRequest(ResponseCode.SUCCESS, { count: '0' });
    return Promise.resolve(typeof step === 'number' ? empty : { ...empty, ...REFUSALS[step] });
  }
}

async function receiveWith(...script: ScriptedCluster['script']) {
  const clock = new ManualClock();
  using cluster = new ScriptedCluster([], { ...nodeClientPorts, clock });
  cluster.script = script;
  const results: unknown[] = [];
  receiveFrom(cluster, SOURCE, WANTED).then(
    (messages) => results.push(messages),
    () => results.push('failed'),
  );
  for (; results.length === 0; await settle()) clock.advance(500);
  return { result: results[0], asked: cluster.asked, requests: cluster.asked.length };
}

test('a receive is repeated with a higher number until no copy of it can still take messages', async (t) => {
  const { result, asked } = await receiveWith(2, 'unknown', 'in doubt', 'unavailable', 'unsent', 'busy', 1);
  t.deepEqual(result, []);
  t.is(asked.map((header) => header['repetition']).join(''), '0123456');
  t.is(new Set(asked.map((header) => header['attemptId'])).size, 1);
});

test('a receive fails at once if it has taken nothing, and in the end if the fault lasts', async (t) => {
  for (const step of ['unsent', 'busy'] as const)
    t.like(await receiveWith(step), { result: 'failed', requests: 1 });
  for (const step of ['unknown', 'busy'] as const)
    t.like(await receiveWith(2, ...Array<typeof step>(1_000).fill(step)), { result: 'failed' });
});
