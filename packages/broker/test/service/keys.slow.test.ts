import test from 'ava';
import { layoutInRemark, plainTopic, SysFlag, type KeyAnswer } from '@ledgermq/protocol';
import type { KeyEpochs } from '../../src/machine/tables/key-epochs.ts';
import { GUARD_MS } from '../../src/service/keys/key-guard.ts';
import { GONE } from '../../src/service/keys/other-groups.ts';
import type { BatchResult, SendResult } from '../../src/service/send/send-operation.ts';
import { sendHeader } from '../server-fixture.ts';
import { LeaseCluster } from './leases/lease-cluster.ts';

const OURS = SysFlag.UNIQ_KEY_PER_SEND | SysFlag.QUEUE_BY_KEY;
const BY_KEY = { order: 'key', holdMs: 600 } as const;
const BODY = Buffer.from('d:sent');

/** Topic T is guarded. The test speaks for broker-z, which has none of its queues yet. Key "d" has queue 0 of 4, 2 of 7, and 4 of 8. */
class Guarded {
  readonly leases: LeaseCluster;
  partner: Partial<KeyAnswer> | null = {};

  private constructor(leases: LeaseCluster) {
    this.leases = leases;
    leases.otherGroups.names = () => ['broker-z'];
    leases.otherGroups.ask = () =>
      Promise.resolve(this.partner && { ...GONE, guarded: true, ...this.partner });
  }

  static async start(): Promise<Guarded> {
    const guarded = new Guarded(await LeaseCluster.start());
    await guarded.guard();
    return guarded;
  }

  async guard(): Promise<unknown> {
    return this.leases.cluster.finish((await this.leases.master()).keyGuard.guard('T', ['broker-z']));
  }

  async row(): Promise<KeyEpochs | undefined> {
    return (await this.leases.cluster.leader()).live.tables.keyEpochs.get('T');
  }

  /** The partner gets four queues. */
  async spread(progress: KeyAnswer['progress'] = GONE.progress): Promise<void> {
    this.partner = { epoch: 1, share: 4, progress };
    (await this.leases.master()).keyGuard.answer({ topic: 'T', epoch: 1, group: null });
    await this.leases.cluster.pass(500);
  }

  /** Sends key "d" to queue 0. Returns its queue and offset, or why it is refused. */
  async send(id: string, sysFlag: number, form: 'single' | 'batch' | 'one-way' = 'single'): Promise<string> {
    const results: (SendResult | BatchResult)[] = [];
    const settle = (result: SendResult | BatchResult): number => results.push(result);
    const properties = `UNIQ_KEY\u0001${id.repeat(32)}\u0002__SHARDINGKEY\u0001d\u0002`;
    const message = sendHeader({ topic: 'T', queueId: 0, sysFlag, properties });
    const caller = { ...this.leases.caller(), clientWaits: form !== 'one-way' };
    const batch = {
      bytes: 1,
      messages: () => [{ flag: 0, body: BODY, properties: Buffer.from(properties) }],
    };
    const { sends } = await this.leases.master();
    if (form === 'batch') sends.sendBatch(message, batch, caller, settle);
    else sends.send(message, BODY, caller, settle);
    const result = await this.leases.result(results);
    if (result.type === 'refused') return layoutInRemark(result.remark) === null ? result.reason : 'moved';
    if (result.type !== 'stored') return result.type;
    const stored = 'messages' in result ? result.messages[0] : result;
    return `${stored?.queueId}/${stored?.queueOffset}`;
  }
}

for (const [name, sysFlag, form] of [
  ['a send', OURS, 'single'],
  ['a batch', OURS, 'batch'],
  ['a gRPC send', SysFlag.UNIQ_KEY_PER_CLIENT, 'single'],
] as const) {
  test(`the retry of ${name} finds its first attempt after its key has left, and a new one is sent away`, async (t) => {
    const guarded = await Guarded.start();
    t.is(await guarded.send('A', sysFlag, form), '0/0');
    await guarded.spread();
    await guarded.leases.killMaster();
    t.is(await guarded.send('A', sysFlag, form), '0/0');
    t.is(await guarded.send('B', sysFlag, form), 'moved');
  });
}

test('sends with a key wait until the partner has entered the epoch, and no others do', async (t) => {
  const guarded = await Guarded.start();
  const { leases } = guarded;
  await leases.change({ type: 'putTopic', topic: plainTopic('T', 7, 6), autoCreate: false });
  t.is(await guarded.send('A', OURS), 'keys-switching');
  await leases.restartAll();
  await leases.cluster.pass(3_000);
  t.is(await guarded.send('A', OURS), 'keys-switching');
  t.is(await guarded.send('B', 0), '0/0');
  t.is(await guarded.send('C', SysFlag.UNIQ_KEY_PER_SEND | SysFlag.QUEUE_BY_CALLER), '0/1');
  t.is(await guarded.send('D', OURS, 'one-way'), '0/2');
  guarded.partner = null;
  await leases.cluster.pass(500);
  t.like([...(await leases.master()).keyGuard.waits()], [{ topic: 'T', group: null, silent: ['broker-z'] }]);
  guarded.partner = { epoch: 1 };
  await leases.cluster.pass(500);
  t.is(await guarded.send('A', OURS), '2/0');
  t.is(
    await guarded.send('E', SysFlag.UNIQ_KEY_PER_SEND, 'batch'),
    '0/3',
    'an earlier client keeps its choice',
  );
  t.is(await guarded.send('F', SysFlag.UNIQ_KEY_PER_SEND), '0/4');
});

test('a group that has passed an epoch needs the partner again only after a reset', async (t) => {
  const guarded = await Guarded.start();
  const { leases } = guarded;
  await leases.send(['a:old']);
  await guarded.spread({ epoch: 0, keys: [] });
  await leases.send(['b:new']);
  t.deepEqual(await leases.drain(BY_KEY), ['a:old']);
  t.deepEqual(await leases.bodies({ group: 'unordered' }), ['a:old', 'b:new']);
  await guarded.spread();
  t.deepEqual(await leases.drain(BY_KEY), ['b:new']);
  guarded.partner = null;
  await leases.restartAll();
  await leases.send(['c:later']);
  t.deepEqual(await leases.drain(BY_KEY), ['c:later']);
  const commit = { group: 'g', topic: 'T', queueId: 0, offset: 0, timestamp: 1, by: 'operator' };
  await leases.change({ type: 'commitOffsets', commits: [commit], force: true });
  t.deepEqual(await leases.drain(BY_KEY), ['a:old']);
});

test('a guard ends by itself, and the epochs are forgotten when their messages have expired', async (t) => {
  const guarded = await Guarded.start();
  const { leases } = guarded;
  await leases.send(['a:old']);
  await guarded.spread();
  guarded.partner = { ...guarded.partner, guarded: false };
  await leases.cluster.pass(GUARD_MS + 31_000);
  t.like(await guarded.row(), { guarded: false, ended: [{ epoch: 0, ends: [1] }] });
  await leases.expireAll();
  await leases.killMaster();
  await leases.cluster.pass(500);
  t.is(await guarded.row(), undefined);
});

test('a guard needs a partner that responds', async (t) => {
  const guarded = await Guarded.start();
  guarded.partner = null;
  t.like(await guarded.guard(), { type: 'refused', remark: 'broker-a gets no response from broker-z' });
});

test('a group that is restored in the middle of a switch takes sends without its partner', async (t) => {
  const guarded = await Guarded.start();
  guarded.partner = null;
  await guarded.leases.change({ type: 'putTopic', topic: plainTopic('T', 7, 6), autoCreate: false });
  await guarded.leases.cluster.pass(500);
  t.is(await guarded.send('A', OURS), 'keys-switching');
  await guarded.leases.change({ type: 'restoreGroup' });
  t.is(await guarded.send('A', OURS), '0/0');
});
