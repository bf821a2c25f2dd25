import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { ManualClock } from '@ledgermq/harness';
import type { Entry, ProposeResult } from '@ledgermq/raft';
import { ENTRY_HEADER_BYTES } from '@ledgermq/raft';
import type { AtomicCommand } from '../../../src/machine/atomic-entry.ts';
import type { Command } from '../../../src/machine/command.ts';
import { locateBody } from '../../../src/machine/entry-body.ts';
import { BrokerMachine } from '../../../src/machine/machine.ts';
import { VOUCHED_SENDER, type RecordSender } from '../../../src/machine/retries/senders.ts';
import type { CommandOutcome, SendOutcome } from '../../../src/replica/outcome.ts';
import { Proposer, proposerDefaults, type ProposerConfig } from '../../../src/replica/propose/proposer.ts';
import { EntryChain, recordOf, type TestMessage } from '../../machine/entry-chain.ts';
import { MachineWorld, putTopic } from '../../machine/machine-world.ts';

type Outcome = SendOutcome | CommandOutcome;

/** A proposer with a consensus that the test controls. */
class Fixture {
  readonly clock: ManualClock = new ManualClock();
  readonly log: EntryChain = new EntryChain();
  readonly proposer: Proposer;
  readonly reported: unknown[] = [];
  /** Number of entries at each call of `startWork`. */
  readonly startedAfter: number[] = [];
  /** Response of the consensus; null accepts the entry. */
  refusal: Extract<ProposeResult, { type: 'refused' }>['reason'] | null = null;
  failure: Error | null = null;
  term = 1;

  constructor(config: Partial<ProposerConfig> = {}) {
    this.proposer = new Proposer(
      { ...proposerDefaults, ...config },
      {
        clock: this.clock,
        complete: (proposal) => proposal as Command,
        time: () => 0,
        propose: (_kind, frame) => this.#propose(frame),
        startWork: (propose) => {
          propose();
          this.startedAfter.push(this.log.entries.length);
        },
        report: (error) => this.reported.push(error),
      },
    );
    this.proposer.setLeader(true, 'n1');
  }

  /** Proposes a message. The result contains every call of its callback. */
  send(message: TestMessage): Outcome[] {
    const told: Outcome[] = [];
    const record = recordOf(message);
    const write = (target: Buffer, at: number): number => record.copy(target, at);
    this.proposer.appendMessage({ size: record.length, write }, (outcome) => told.push(outcome));
    return told;
  }

  sendAll(messages: readonly TestMessage[]): Outcome[][] {
    const told: Outcome[][] = [];
    const records = messages.map(recordOf);
    this.proposer.appendMessages(
      records.map((record) => ({ size: record.length, write: (target, at) => record.copy(target, at) })),
      (outcomes) => told.push([...outcomes]),
    );
    return told;
  }

  command(name = 'T'): Outcome[] {
    const told: Outcome[] = [];
    this.proposer.propose(putTopic(name), (outcome) => told.push(outcome));
    return told;
  }

  /** Applies the entries from position `from` on. */
  async apply(from = 0): Promise<void> {
    const { derived } = await new MachineWorld().open();
    const machine = new BrokerMachine(derived);
    for (const entry of this.log.entries.slice(from)) this.applyOne(machine, entry);
    await derived.close();
  }

  applyOne(machine: BrokerMachine, entry: Entry): void {
    const replies = machine.apply(entry);
    this.proposer.pending.applied(entry.index, entry.term, machine.outcomes, replies, () => 'n2');
  }

  #propose(frame: Buffer): ProposeResult {
    if (this.failure !== null) throw this.failure;
    if (this.refusal !== null) return { type: 'refused', reason: this.refusal, leader: 'n2' };
    const entry = this.log.body(frame.subarray(ENTRY_HEADER_BYTES), this.term);
    return { type: 'appended', index: entry.index, term: entry.term };
  }
}

function refused(reason: string, leader: string | null = 'n1'): unknown {
  return { type: 'refused', reason, leader };
}

test('all proposals of an iteration share an entry, and each gets its outcome', async (t) => {
  const fixture = new Fixture();
  const first = fixture.send({ topic: 'T', queueId: 1 });
  const command = fixture.command('T');
  const batch = fixture.sendAll([{ topic: 'T', queueId: 1 }, { topic: 'U' }]);
  const last = fixture.send({ topic: 'T', queueId: 1 });
  t.is(fixture.log.entries.length, 0);
  t.is(fixture.proposer.pendingCount, 5);
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 1);
  t.is(fixture.proposer.pendingCount, 5);
  t.deepEqual([first, command, batch, last], [[], [], [], []]);
  await fixture.apply();
  t.deepEqual(command, [{ type: 'applied', changed: true }]);
  t.like(first, [{ type: 'stored', queueOffset: 0 }]);
  t.like(batch[0], [
    { type: 'stored', queueOffset: 1 },
    { type: 'refused', reason: 'topic-missing' },
  ]);
  t.like(last, [{ type: 'stored', queueOffset: 2 }]);
  t.deepEqual([fixture.proposer.pendingCount, fixture.proposer.pendingBytes], [0, 0]);
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 1, 'an empty turn proposes nothing');
});

test('an iteration above batchBytesMax is split, but never a batch', (t) => {
  const size = recordOf({ topic: 'T' }).length;
  const fixture = new Fixture({ batchBytesMax: size * 3 });
  for (let i = 0; i < 7; i += 1) fixture.send({ topic: 'T' });
  fixture.sendAll(Array.from({ length: 5 }, () => ({ topic: 'T' })));
  fixture.clock.endTurn();
  const counts = fixture.log.entries.map(({ frame }) => frame.readUInt32BE(ENTRY_HEADER_BYTES) / size);
  t.deepEqual(counts, [3, 3, 1, 5]);
  t.deepEqual(fixture.startedAfter, [1, 2, 3, 4], 'a full entry does not wait for the end of the turn');
});

test('commands are split by number and size', (t) => {
  const counted = new Fixture({ commandsPerEntryMax: 2 });
  for (let i = 0; i < 5; i += 1) counted.command(`T${i}`);
  counted.clock.endTurn();
  t.is(counted.log.entries.length, 3);
  const sized = new Fixture({ batchBytesMax: 100 });
  for (let i = 0; i < 5; i += 1) sized.command('x'.repeat(80));
  sized.clock.endTurn();
  t.is(sized.log.entries.length, 5);
});

test('a replica that is not master rejects immediately and names the master', (t) => {
  const fixture = new Fixture();
  fixture.proposer.setLeader(false, 'n3');
  t.deepEqual(fixture.send({ topic: 'T' }), [refused('not-leader', 'n3')]);
  t.deepEqual(fixture.sendAll([{ topic: 'T' }, { topic: 'T' }]), [
    [refused('not-leader', 'n3'), refused('not-leader', 'n3')] as Outcome[],
  ]);
  t.deepEqual(fixture.command(), [refused('not-leader', 'n3')]);
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 0);
});

test('a rejection of the consensus is reported with its reason', (t) => {
  const reasons = [
    ['not-leader', 'not-leader'],
    ['too-many-uncommitted', 'overloaded'],
    ['entry-too-large', 'too-large'],
    ['stopped', 'stopping'],
  ] as const;
  for (const [given, told] of reasons) {
    const fixture = new Fixture();
    fixture.refusal = given;
    const outcome = fixture.send({ topic: 'T' });
    fixture.clock.endTurn();
    t.deepEqual(outcome, [refused(told, 'n2')]);
    t.deepEqual([fixture.proposer.pendingCount, fixture.proposer.pendingBytes], [0, 0]);
  }
});

test('above a limit proposals are rejected as overloaded, below it they succeed again', async (t) => {
  const size = recordOf({ topic: 'T' }).length;
  for (const config of [{ pendingCountMax: 2 }, { pendingBytesMax: size * 2 }]) {
    const fixture = new Fixture(config);
    const taken = [fixture.send({ topic: 'T' }), fixture.send({ topic: 'T' })];
    t.deepEqual(fixture.send({ topic: 'T' }), [refused('overloaded')]);
    fixture.clock.endTurn();
    t.deepEqual(
      fixture.send({ topic: 'T' }),
      [refused('overloaded')],
      'what is proposed counts until it is applied',
    );
    t.deepEqual(fixture.command('x'.repeat(200)), [refused('overloaded')]);
    await fixture.apply();
    t.deepEqual(taken.flat().length, 2);
    t.deepEqual(fixture.send({ topic: 'T' }), []);
  }
});

test('a full disk, a record that is too large, and a stop have their own reasons', (t) => {
  const size = recordOf({ topic: 'T' }).length;
  const fixture = new Fixture({ recordBytesMax: size });
  t.deepEqual(fixture.sendAll([{ topic: 'T' }, { topic: 'T' }])[0], [
    refused('too-large'),
    refused('too-large'),
  ]);
  fixture.proposer.setDiskFull(true);
  t.deepEqual(fixture.send({ topic: 'T' }), [refused('disk-full')]);
  fixture.proposer.setDiskFull(false);
  const proposed = fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  const gathered = fixture.send({ topic: 'T' });
  fixture.proposer.stop();
  fixture.proposer.stop();
  t.is(proposed[0]?.type, 'unknown');
  t.deepEqual(gathered, [refused('stopping')]);
  t.deepEqual(fixture.send({ topic: 'T' }), [refused('stopping')]);
  fixture.clock.endTurn();
  t.deepEqual([proposed.length, gathered.length, fixture.log.entries.length], [1, 1, 1]);
  t.is(fixture.clock.timerCount, 0);
});

test('if write throws or writes no valid record, nothing is added', async (t) => {
  const fixture = new Fixture();
  const record = recordOf({ topic: 'T' });
  const fault = new Error('a fault of the caller');
  const write = (target: Buffer, at: number): number => record.copy(target, at);
  const never = (): void => t.fail();
  const faulty: ((target: Buffer, at: number) => number)[] = [
    () => {
      throw fault;
    },
    () => 0,
    (target, at) => write(target, at) + 1,
    (target, at) => write(target, at) - 1,
    (target, at) => {
      const written = write(target, at);
      target.fill(7, at + 4, at + 8);
      return written;
    },
  ];
  fixture.clock.endTurn();
  for (const one of faulty)
    t.throws(() => fixture.proposer.appendMessage({ size: record.length, write: one }, never));
  const secondFails = [write, faulty[0] as () => number].map((one) => ({ size: record.length, write: one }));
  t.throws(() => fixture.proposer.appendMessages(secondFails, never), {
    is: fault,
  });
  fixture.clock.endTurn();
  fixture.proposer.flush();
  t.is(fixture.log.entries.length, 0, 'an entry of nothing is not proposed');
  t.deepEqual([fixture.proposer.pendingCount, fixture.proposer.pendingBytes], [0, 0]);
  fixture.command();
  const good = fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  await fixture.apply();
  t.like(good, [{ type: 'stored', queueOffset: 0 }]);
});

test('an empty batch is settled immediately', (t) => {
  const fixture = new Fixture();
  t.deepEqual(fixture.sendAll([]), [[]]);
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 0);
});

test('if the consensus throws, the outcome is unknown', (t) => {
  const fixture = new Fixture();
  fixture.failure = new Error('broken');
  const outcome = fixture.send({ topic: 'T' });
  t.throws(() => fixture.clock.endTurn(), { message: 'broken' });
  t.is(outcome[0]?.type, 'unknown');
  t.is(outcome.length, 1);
});

test('after the timeout the outcome is unknown, once', async (t) => {
  const fixture = new Fixture({ proposalTimeoutMs: 100 });
  const first = fixture.send({ topic: 'T' });
  fixture.clock.advance(60);
  const second = fixture.send({ topic: 'T' });
  fixture.clock.advance(39);
  t.deepEqual([first, second], [[], []]);
  fixture.clock.advance(1);
  t.is(first[0]?.type, 'unknown');
  t.deepEqual(second, []);
  fixture.clock.advance(60);
  t.is(second[0]?.type, 'unknown');
  t.is(fixture.clock.timerCount, 0, 'no timer runs for nothing');
  await fixture.apply();
  t.deepEqual([first.length, second.length], [1, 1]);
  t.is(fixture.proposer.pendingCount, 0);
});

test('the timeout follows commits that take longer, up to six times its length, and returns with a quick one', async (t) => {
  const fixture = new Fixture({ proposalTimeoutMs: 100 });
  const outcomeAfter = async (ms: number): Promise<string | undefined> => {
    const from = fixture.log.entries.length;
    const told = fixture.command();
    for (let passed = 0; passed < ms; passed += 10) fixture.clock.advance(10);
    await fixture.apply(from);
    return told[0]?.type;
  };
  const outcomes = [];
  for (const ms of [150, 400, 700, 500, 10, 150]) outcomes.push(await outcomeAfter(ms));
  t.deepEqual(outcomes, ['unknown', 'applied', 'unknown', 'applied', 'applied', 'unknown']);
});

test('an entry replaced by one of another term is rejected, so that it can be sent to the new master', async (t) => {
  const fixture = new Fixture();
  const lost = fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  fixture.proposer.setLeader(false, 'n2');
  const replaced = new EntryChain();
  replaced.data([], [putTopic('T')], 2);
  const { derived } = await new MachineWorld().open();
  fixture.applyOne(new BrokerMachine(derived), replaced.entries[0] as Entry);
  t.deepEqual(lost, [refused('not-leader', 'n2')]);
});

test('records are unchanged, regardless of their sizes and the size of the frame', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(fc.nat(9_000), { maxLength: 12 }), { maxLength: 6 }),
      fc.integer({ min: 1, max: 30_000 }),
      (turns, batchBytesMax) => {
        const fixture = new Fixture({ batchBytesMax, batchBytesMin: 64 });
        const expected: string[] = [];
        for (const sizes of turns) {
          for (const [i, bytes] of sizes.entries()) {
            const message = { topic: 'T', body: String.fromCharCode(97 + (i % 26)).repeat(bytes) };
            expected.push(recordOf(message).toString('latin1'));
            fixture.send(message);
            if (i % 3 === 0) fixture.command(`T${i}`);
          }
          fixture.clock.endTurn();
        }
        const stored = fixture.log.entries.map(({ frame }) => {
          const end = ENTRY_HEADER_BYTES + 4 + frame.readUInt32BE(ENTRY_HEADER_BYTES);
          return frame.toString('latin1', ENTRY_HEADER_BYTES + 4, end);
        });
        return stored.join('') === expected.join('');
      },
    ),
    { seed: 31_337, numRuns: 100 },
  );
  t.pass();
});

test('an atomic proposal has an entry of its own', async (t) => {
  const fixture = new Fixture();
  const told: Outcome[] = [];
  const create = (queueId: number): void => {
    const record = recordOf({ topic: 'T', queueId });
    fixture.proposer.proposeWith(
      putTopic('T') as AtomicCommand,
      [{ size: record.length, write: (target, at) => record.copy(target, at) }],
      (outcome) => told.push(outcome),
      (outcomes) => told.push(...outcomes),
    );
  };
  const before = fixture.send({ topic: 'T' });
  create(9);
  create(1);
  const after = fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 4);
  await fixture.apply();
  t.like(before[0], { type: 'refused', reason: 'topic-missing' });
  t.like(told[0], { type: 'refused' });
  t.like(told[1], { type: 'refused', reason: 'topic-missing' });
  t.like(told[2], { type: 'applied', changed: true });
  t.like(told[3], { type: 'stored', queueId: 1 });
  t.like(after[0], { type: 'stored' });
});

test('an entry contains senders only if not all clients guarantee unique ids', (t) => {
  const fixture = new Fixture();
  const record = recordOf({ topic: 'T' });
  const write = (target: Buffer, at: number): number => record.copy(target, at);
  const sendFrom = (...senders: readonly (RecordSender | undefined)[]): boolean => {
    for (const sender of senders) {
      const from = sender === undefined ? {} : { sender };
      fixture.proposer.appendMessage({ size: record.length, write, ...from }, () => undefined);
    }
    fixture.clock.endTurn();
    const frame = fixture.log.entries.at(-1)?.frame ?? Buffer.alloc(0);
    return locateBody(frame, ENTRY_HEADER_BYTES).commandsAt < frame.length;
  };
  t.false(sendFrom(VOUCHED_SENDER, VOUCHED_SENDER));
  t.true(sendFrom(VOUCHED_SENDER, { producerGroup: 5, storedFrom: null }));
  t.true(sendFrom(undefined), 'the broker itself vouches for nothing');
});

test('a proposal within a callback is part of the next entry', async (t) => {
  const fixture = new Fixture();
  let second: Outcome[] = [];
  const record = recordOf({ topic: 'T' });
  const write = (target: Buffer, at: number): number => record.copy(target, at);
  fixture.proposer.appendMessage({ size: record.length, write }, () => {
    second = fixture.send({ topic: 'T' });
  });
  fixture.clock.endTurn();
  await fixture.apply();
  fixture.clock.endTurn();
  t.is(fixture.log.entries.length, 2);
  t.deepEqual(second, []);
});

/** Sends in one iteration, and returns the number of entries that this has added. */
function entriesAfterSending(fixture: Fixture, count: number): number {
  const before = fixture.log.entries.length;
  for (let i = 0; i < count; i += 1) fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  return fixture.log.entries.length - before;
}

async function commitAfter(fixture: Fixture, ms: number): Promise<void> {
  fixture.clock.advance(ms);
  await fixture.apply();
  fixture.proposer.entriesApplied();
  fixture.clock.endTurn();
}

/** After lone sends that took `unloadedMs`, and then some of `senders` each that took `loadedMs`. */
async function pacedFixture(unloadedMs: number, loadedMs = 0, senders = 4): Promise<Fixture> {
  const fixture = new Fixture();
  entriesAfterSending(fixture, 1);
  await commitAfter(fixture, unloadedMs);
  for (let i = 0; i < (loadedMs === 0 ? 0 : 12); i += 1) {
    // Their number changes, as that of independent senders does.
    entriesAfterSending(fixture, senders * (1 + (i % 2)));
    await commitAfter(fixture, loadedMs);
    fixture.clock.advance(10);
  }
  return fixture;
}

/** The master syncs its log after this time. Returns the number of entries that this has added. */
function entriesAfterSync(fixture: Fixture, ms: number): number {
  const before = fixture.log.entries.length;
  fixture.clock.advance(ms);
  fixture.proposer.logSynced();
  fixture.clock.endTurn();
  return fixture.log.entries.length - before;
}

test('under load one entry is in flight, and the next waits 10 ms at most', async (t) => {
  const fixture = await pacedFixture(1, 9);
  const before = fixture.log.entries.length;
  t.deepEqual(
    [entriesAfterSending(fixture, 1), entriesAfterSending(fixture, 1), entriesAfterSync(fixture, 1)],
    [1, 0, 0],
  );
  await commitAfter(fixture, 0);
  t.is(fixture.log.entries.length, before + 2, 'proposed once the earlier entry is applied');
  entriesAfterSending(fixture, 1);
  fixture.clock.advance(9);
  t.is(fixture.log.entries.length, before + 2);
  fixture.clock.advance(1);
  t.is(fixture.log.entries.length, before + 3, 'the earlier entry is not applied, but time is up');
});

test('with a slow disk the next entry follows as soon as the master has synced', async (t) => {
  const fixture = await pacedFixture(6);
  t.deepEqual(
    [entriesAfterSending(fixture, 1), entriesAfterSending(fixture, 100), entriesAfterSync(fixture, 4)],
    [1, 0, 1],
  );
  t.deepEqual([entriesAfterSync(fixture, 4), entriesAfterSending(fixture, 1)], [0, 1]);
});

test('between distant members an entry waits only for the sync of the master', async (t) => {
  const fixture = await pacedFixture(200);
  t.deepEqual(
    [entriesAfterSending(fixture, 1), entriesAfterSending(fixture, 1), entriesAfterSync(fixture, 1)],
    [1, 0, 1],
  );
});

test('entries do not overlap if load explains the slow commits', async (t) => {
  for (const [unloadedMs, senders, entries] of [
    [1, 1, 1],
    [1, 4, 0],
    [3, 4, 0],
  ] as const) {
    const fixture = await pacedFixture(unloadedMs, 9, senders);
    entriesAfterSending(fixture, senders);
    entriesAfterSending(fixture, 1);
    t.is(entriesAfterSync(fixture, 4), entries);
  }
});

test('no entry waits for callers while commits take about as long as without load', async (t) => {
  for (const unloadedMs of [1, 6]) {
    const fixture = await pacedFixture(unloadedMs, 1.5 * unloadedMs);
    entriesAfterSending(fixture, 64);
    await commitAfter(fixture, 1.5 * unloadedMs);
    t.is(entriesAfterSending(fixture, 1), 1);
  }
});

test('under load an entry waits for the callers of the last one, for 1.5 times its commit', async (t) => {
  const fixture = await pacedFixture(1, 4);
  const before = fixture.log.entries.length;
  entriesAfterSending(fixture, 6);
  await commitAfter(fixture, 4);
  t.deepEqual([entriesAfterSending(fixture, 5), entriesAfterSending(fixture, 1)], [0, 1]);
  entriesAfterSending(fixture, 2);
  await commitAfter(fixture, 4);
  t.is(entriesAfterSending(fixture, 5), 0, 'the two that waited do not replace any of the six');
  fixture.clock.advance(5);
  t.is(fixture.log.entries.length, before + 2);
  fixture.clock.advance(1);
  t.is(fixture.log.entries.length, before + 3);
  await commitAfter(fixture, 4);
  fixture.clock.advance(6);
  t.is(entriesAfterSending(fixture, 1), 1, 'a later send does not wait');
  await commitAfter(fixture, 4);
  t.is(entriesAfterSending(fixture, 1), 1, 'nor does a lone caller');
});

test('an entry waits for 256 callers at most', async (t) => {
  const fixture = await pacedFixture(1, 4);
  entriesAfterSending(fixture, 300);
  await commitAfter(fixture, 8);
  t.deepEqual([entriesAfterSending(fixture, 255), entriesAfterSending(fixture, 1)], [0, 1]);
});

test('the time until messages are applied is counted by minute', async (t) => {
  const fixture = new Fixture();
  fixture.command('T');
  fixture.sendAll([{ topic: 'T' }, { topic: 'T' }]);
  fixture.clock.endTurn();
  fixture.clock.advance(70);
  await fixture.apply();
  fixture.send({ topic: 'T' });
  fixture.clock.endTurn();
  fixture.clock.advance(60_000);
  const timedOut = proposerDefaults.proposalTimeoutMs;
  const lastMinute = new Map([
    [70, 2],
    [timedOut, 1],
  ]);
  t.deepEqual(fixture.proposer.latency.times(), { lastMinute, msMax: timedOut });
  fixture.clock.advance(60_000);
  t.deepEqual(fixture.proposer.latency.times(), { lastMinute: new Map(), msMax: timedOut });
});
