import test from 'ava';
import { entriesAfter } from '../../testing/log-storage-suite.ts';
import { encodeConfiguration, configurationOf } from '../../src/wire/configuration-state.ts';
import { allocateFrame, ENTRY_HEADER_BYTES, EntryKind, sealEntry, type Entry } from '../../src/wire/entry.ts';
import type { AppendRequest } from '../../src/wire/message.ts';
import { DriverFixture } from '../driver-fixture.ts';

const START = { index: 0, term: 0, address: 0, hash: 0 };
const FROM_LEADER = { from: 'n1', to: 'n2', term: 1 } as const;

function entriesOf(count: number, bytes = 10, after = START): readonly Entry[] {
  return entriesAfter(
    after,
    Array.from({ length: count }, () => ({ term: 1, bytes })),
  );
}

/** Also commits the entry before it. */
function appendOf(entry: Entry): AppendRequest {
  const prevIndex = entry.index - 1;
  const before = { prevIndex, prevTerm: Math.min(prevIndex, 1), commit: prevIndex };
  return { type: 'append-request', ...FROM_LEADER, ...before, entries: [entry] };
}

async function streamed(entries: readonly Entry[], appliesInBatches = true): Promise<DriverFixture> {
  const follower = new DriverFixture({ id: 'n2', appliesInBatches });
  follower.follow();
  for (const entry of entries) {
    follower.receive(appendOf(entry));
    await follower.endSync();
  }
  return follower;
}

const appliesOf = ({ journal }: DriverFixture) => journal.filter((line) => line.startsWith('apply'));

test('a follower that applies in batches acknowledges and commits as early as any other', async (t) => {
  const [batching, plain] = [await streamed(entriesOf(4)), await streamed(entriesOf(4), false)];
  t.deepEqual(batching.sent, plain.sent);
  t.deepEqual([batching.driver.commitIndex, plain.driver.commitIndex], [3, 3]);
  t.deepEqual([appliesOf(batching).length, appliesOf(plain).length], [0, 3]);
});

const BATCH_ENDS: Record<string, (follower: DriverFixture) => void> = {
  'a tick': ({ clock, config }) => clock.step(config.tickMs),
  'a heartbeat': (one) => one.receive({ type: 'heartbeat-request', ...FROM_LEADER, commit: 3, round: 2 }),
  'a leadership transfer': (one) => one.receive({ type: 'timeout-now', ...FROM_LEADER }),
  'the loss of the leader': ({ driver, clock }) => {
    driver.peerClosed('n1');
    clock.turn();
  },
};
for (const [name, happen] of Object.entries(BATCH_ENDS)) {
  test(`${name} makes a follower apply its batch`, async (t) => {
    const follower = await streamed(entriesOf(4));
    happen(follower);
    t.deepEqual(appliesOf(follower), ['apply 1..3']);
  });
}

test('the batch of a follower is limited in entries and bytes', async (t) => {
  t.deepEqual(appliesOf(await streamed(entriesOf(40))), ['apply 1..32']);
  t.deepEqual(appliesOf(await streamed(entriesOf(6, 40_000))), ['apply 1..2', 'apply 3..4']);
});

test('a membership entry waits for no batch', async (t) => {
  const body = encodeConfiguration(configurationOf(['n1', 'n2']));
  const frame = allocateFrame(body.length);
  frame.set(body, ENTRY_HEADER_BYTES);
  const change = sealEntry(frame, { index: 1, term: 1, kind: EntryKind.Membership, address: 0, prevHash: 0 });
  const end = { index: 1, term: 1, address: frame.length, hash: change.hash };
  const { driver } = await streamed([change, ...entriesOf(1, 10, end)]);
  t.deepEqual(driver.configuration.voters, ['n1', 'n2']);
});

test('a leader takes an entry from proposal to application without the end of an iteration', async (t) => {
  const leader = new DriverFixture({ appliesInBatches: true });
  await leader.lead();
  leader.clock.immediate = () => t.fail('a cycle was scheduled');
  leader.driver.flush(() => leader.proposeText('a'));
  leader.driver.receiveNow('n2', [{ type: 'append-accepted', from: 'n2', to: 'n1', term: 1, index: 2 }]);
  t.deepEqual(leader.appliedTexts, []);
  await leader.log.release();
  t.deepEqual(leader.appliedTexts, ['a']);
});

test('a follower writes an entry at once, and those that arrive during its sync together', async (t) => {
  const follower = await streamed([]);
  for (const entry of entriesOf(4)) follower.driver.receiveNow('n1', [appendOf(entry)]);
  t.deepEqual(follower.journal, ['append 1..1', 'sync']);
  follower.clock.turn();
  t.deepEqual(follower.journal, ['append 1..1', 'sync', 'append 2..4']);
});

test('messages do not give a long replay further cycles in one iteration', (t) => {
  const entries = entriesOf(100);
  const follower = new DriverFixture({
    ...{ id: 'n2', entries, config: { committedBytesMax: 10 * entries[0]!.frame.length } },
    hardState: { term: 1, votedFor: null, commit: 100, memberState: 'full' },
  });
  follower.driver.start();
  follower.clock.turn();
  const before = follower.machine.appliedIndex;
  follower.driver.receiveNow('n1', [{ type: 'heartbeat-request', ...FROM_LEADER, commit: 100, round: 1 }]);
  t.true(before < 100);
  t.is(follower.machine.appliedIndex, before);
});

test('a leader whose entry has waited answers its clients only after the other sockets were read', async (t) => {
  const leader = new DriverFixture();
  await leader.lead();
  leader.driver.flush(() => leader.proposeText('a'));
  await leader.endSync();
  leader.clock.step(200);
  leader.driver.flush(() => leader.proposeText('b'));
  leader.driver.receiveNow('n2', [{ type: 'append-accepted', from: 'n2', to: 'n1', term: 1, index: 2 }]);
  t.deepEqual(leader.appliedTexts, []);
  leader.clock.turn();
  t.deepEqual(leader.appliedTexts, ['a']);
});
