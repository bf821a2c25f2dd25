import test from 'ava';
import * as fc from 'fast-check';
import { locateRecord, SysFlag } from '@ledgermq/protocol';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import { TransactionTable } from '../../src/machine/tables/transactions.ts';
import { EntryChain, recordOf, type TestMessage } from './entry-chain.ts';
import { MachineWorld, checkpoint, fatesOf, putTopic, stateOf, type MachineLife } from './machine-world.ts';

const SEED = 41_037;
const HALF = 'RMQ_SYS_TRANS_HALF_TOPIC';
const PARKING = 'TRANS_CHECK_MAX_TIME_TOPIC';
const { STORED, TRANSACTION_ENDED, TOPIC_MISSING } = RecordFate;

/** `which` selects one of the half messages sent so far, open or not. */
type Step =
  | { readonly type: 'begin' | 'delete topic' | 'create topic' | 'checkpoint' | 'crash' }
  | { readonly type: 'commit' | 'roll back' | 'park' | 'resume' | 'move' | 'check'; readonly which: number };

/** A half message is open or parked until it is committed or rolled back. After that its state never changes. */
interface ModelTransaction {
  readonly address: number;
  readonly state: 'open' | 'parked';
  readonly checks: number;
  /** The current address of the half message, which changes when it is rewritten. */
  readonly storedAt: number;
}

const which = fc.nat(9);
const story = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.constant<Step>({ type: 'begin' }) },
    ...(['commit', 'roll back', 'park', 'resume', 'move', 'check'] as const).map((type) => ({
      weight: type === 'commit' ? 5 : 3,
      arbitrary: which.map((at): Step => ({ type, which: at })),
    })),
    fc.constantFrom<Step>(
      { type: 'delete topic' },
      { type: 'create topic' },
      { type: 'checkpoint' },
      { type: 'crash' },
    ),
  ),
  { minLength: 30, maxLength: 50, size: 'max' },
);

const begin: TestMessage = {
  topic: HALF,
  sysFlag: SysFlag.TRANSACTION_PREPARED,
  properties: { PGROUP: 'p', REAL_TOPIC: 'T' },
};
const successor = (topic: string, address: number): TestMessage => ({
  ...begin,
  topic,
  sysFlag: SysFlag.TRANSACTION_COMMIT,
  preparedTransactionOffset: address,
});

const moved = (address: number): TestMessage => ({ ...begin, preparedTransactionOffset: address });

function messagesIn({ machine, derived }: MachineLife, topic: string): number {
  const queue = machine.queue(topic, 0);
  return queue === undefined ? 0 : derived.consumeQueues.nextOffset(queue.number);
}

class Story {
  readonly #log = new EntryChain();
  readonly #straight: MachineLife;
  readonly #world: MachineWorld;
  #crashing: MachineLife;
  /** All addresses that have ever held a half message. */
  readonly #addresses: number[] = [];
  readonly #open = new Map<number, ModelTransaction>();
  #hasTopic = true;
  #delivered = 0;
  readonly seen = { stored: 0, ended: 0 };

  constructor(straight: MachineLife, world: MachineWorld, crashing: MachineLife) {
    this.#straight = straight;
    this.#world = world;
    this.#crashing = crashing;
    const topics = [putTopic('T', 1), putTopic(HALF, 1), putTopic(PARKING, 1)];
    const entry = this.#log.data([], topics);
    for (const { machine } of [straight, crashing]) machine.apply(entry);
  }

  async take(step: Step): Promise<void> {
    switch (step.type) {
      case 'begin':
        this.#store(begin, STORED, 'open');
        break;
      case 'commit':
      case 'park':
      case 'resume':
        this.#replace(step.type, this.#addresses[step.which]);
        break;
      case 'move':
        this.#move(this.#addresses[step.which]);
        break;
      case 'roll back':
      case 'check':
        this.#command(step.type, this.#addresses[step.which]);
        break;
      case 'delete topic':
        this.#apply([], [{ type: 'deleteTopic', topicName: 'T', timestamp: 1 }]);
        this.#hasTopic = false;
        this.#delivered = 0;
        break;
      case 'create topic':
        this.#apply([], [putTopic('T', 1)]);
        this.#hasTopic = true;
        break;
      case 'checkpoint':
        await checkpoint(this.#crashing, this.#log.entries.length);
        break;
      case 'crash':
        this.#world.crash();
        this.#crashing = await this.#world.open();
        for (const entry of this.#log.read(this.#crashing.derived.appliedIndex + 1, Infinity)) {
          this.#crashing.machine.apply(entry);
        }
    }
    this.compare();
  }

  compare(): void {
    for (const life of [this.#straight, this.#crashing]) {
      const { transactions } = life.machine;
      const held = [...transactions.open(), ...transactions.parked()].map(
        ({ address, checks, parked, storedAt }): ModelTransaction => ({
          address,
          state: parked ? 'parked' : 'open',
          checks,
          storedAt,
        }),
      );
      const byPlace = (one: ModelTransaction, other: ModelTransaction): number => one.address - other.address;
      const expected = [...this.#open.values()].sort(byPlace);
      if (JSON.stringify(held.sort(byPlace)) !== JSON.stringify(expected))
        throw new Error(`open are ${JSON.stringify(held)}, not ${JSON.stringify(expected)}`);
      const places = expected.filter(({ state }) => state === 'open').map(({ storedAt }) => storedAt);
      if (transactions.firstAddress !== Math.min(...places))
        throw new Error('another half message is the first');
      if (messagesIn(life, 'T') !== this.#delivered)
        throw new Error(`${messagesIn(life, 'T')} messages were delivered, not ${this.#delivered}`);
    }
    if (JSON.stringify(stateOf(this.#crashing)) !== JSON.stringify(stateOf(this.#straight)))
      throw new Error('the replicas differ');
  }

  #replace(type: 'commit' | 'park' | 'resume', address: number | undefined): void {
    if (address === undefined) return;
    const isOpen = this.#open.has(address);
    if (type !== 'commit') {
      const [topic, state] = type === 'park' ? [PARKING, 'parked' as const] : [HALF, 'open' as const];
      this.#store(successor(topic, address), isOpen ? STORED : TRANSACTION_ENDED, state);
    } else {
      const fate = !this.#hasTopic ? TOPIC_MISSING : isOpen ? STORED : TRANSACTION_ENDED;
      this.#store(successor('T', address), fate, null);
      if (fate === STORED) this.#delivered += 1;
      if (fate !== STORED) return;
    }
    this.#open.delete(address);
  }

  #store(message: TestMessage, fate: RecordFate, state: 'open' | 'parked' | null): void {
    this.#apply([message]);
    const [outcome] = fatesOf(this.#straight.machine.outcomes);
    if (outcome?.fate !== fate) throw new Error(`the fate is ${outcome?.fate}, not ${fate}`);
    this.seen[fate === STORED ? 'stored' : 'ended'] += 1;
    if (fate !== STORED || state === null) return;
    const address = outcome.physicalOffset;
    this.#addresses.push(address);
    this.#open.set(address, { address, state, checks: 0, storedAt: address });
  }

  /** Rewrites the half message. Its producer still identifies it by the original address. */
  #move(address: number | undefined): void {
    if (address === undefined) return;
    const transaction = this.#open.get(address);
    this.#apply([moved(address)]);
    const [outcome] = fatesOf(this.#straight.machine.outcomes);
    const waits = transaction?.state === 'open';
    if (outcome?.fate !== (waits ? STORED : TRANSACTION_ENDED))
      throw new Error(`the fate is ${outcome?.fate}`);
    if (waits) this.#open.set(address, { ...transaction, storedAt: outcome.physicalOffset });
  }

  #command(type: 'roll back' | 'check', address: number | undefined): void {
    if (address === undefined) return;
    const transaction = this.#open.get(address);
    const addresses = [address];
    const [reply] =
      type === 'check'
        ? this.#apply([], [{ type: 'countTransactionChecks', addresses }])
        : this.#apply([], [{ type: 'endTransactions', addresses, fromCheck: false }]);
    const changes = type === 'check' ? transaction?.state === 'open' : transaction !== undefined;
    if (reply !== (changes ? 'changed' : 'unchanged')) throw new Error(`${type} was answered with ${reply}`);
    if (transaction === undefined || !changes) return;
    if (type === 'roll back') this.#open.delete(address);
    else this.#open.set(address, { ...transaction, checks: transaction.checks + 1 });
  }

  #apply(
    messages: readonly TestMessage[],
    commands: Parameters<EntryChain['data']>[1] = [],
  ): readonly string[] {
    const entry = this.#log.data(messages, commands);
    this.#crashing.machine.apply(entry);
    return this.#straight.machine.apply(entry);
  }
}

test('transactions follow their state diagram, over crashes too', async (t) => {
  const total = { stored: 0, ended: 0 };
  await fc.assert(
    fc.property(story, async (steps) => {
      const world = new MachineWorld();
      const told = new Story(await new MachineWorld().open(), world, await world.open());
      for (const step of steps) await told.take(step);
      total.stored += told.seen.stored;
      total.ended += told.seen.ended;
    }),
    { seed: SEED, numRuns: 60 },
  );
  t.true(total.stored > 500 && total.ended > 50, JSON.stringify(total));
});

test('so many half messages may wait, and no more', async (t) => {
  const { machine, derived } = await new MachineWorld().open();
  const log = new EntryChain();
  machine.apply(log.data([], [putTopic(HALF, 1), putTopic('T', 1)]));
  const PER_ENTRY = 10_000;
  const records = Array.from({ length: PER_ENTRY }, () => recordOf(begin));
  const { openTransactionsMax } = machineLimits;
  for (let count = 0; count < openTransactionsMax; count += PER_ENTRY) machine.apply(log.raw(records));
  t.is(machine.transactions.openCount, openTransactionsMax);
  t.true(machine.transactions.full);
  machine.apply(log.data([begin]));
  t.is(machine.outcomes.fate(0), RecordFate.TOO_MANY_TRANSACTIONS);
  machine.apply(log.data([successor('T', machine.transactions.firstAddress), begin]));
  t.deepEqual([machine.outcomes.fate(0), machine.outcomes.fate(1)], [STORED, STORED]);
  await derived.close();
});

test('half messages together may have so many bytes, and no more', (t) => {
  const table = new TransactionTable();
  const record = recordOf(begin);
  const parts = locateRecord(record, 0);
  const step = { ends: null, moves: null };
  // The size of a transaction is read from its record.
  record.writeInt32BE(machineLimits.openTransactionBytesMax / 2, 0);
  table.stored(step, HALF, record, 0, parts, 100, 0);
  t.is(table.refusalOf(step, HALF), null);
  table.stored(step, HALF, record, 0, parts, 200, 1);
  t.is(table.refusalOf(step, HALF), RecordFate.TOO_MANY_TRANSACTIONS);
  t.is(table.refusalOf({ ends: null, moves: 100 }, HALF), null);
  table.stored({ ends: null, moves: 100 }, HALF, record, 0, parts, 300, 2);
  t.is(table.refusalOf(step, HALF), RecordFate.TOO_MANY_TRANSACTIONS);
  table.end(100, false);
  t.is(table.refusalOf(step, HALF), null);
});

test('of messages that wait for an operator the oldest are forgotten first', (t) => {
  const table = new TransactionTable();
  const record = recordOf({ ...begin, topic: PARKING });
  const parts = { topicAt: 0, topicBytes: 0, bodyAt: 0, bodyBytes: 0, propertiesAt: 0, propertiesBytes: 0 };
  const { parkedTransactionsMax } = machineLimits;
  for (let address = 1; address <= parkedTransactionsMax + 2; address += 1) {
    table.stored({ ends: null, moves: null }, PARKING, record, 0, parts, address, 0);
  }
  t.is(table.parkedCount, parkedTransactionsMax);
  t.deepEqual(
    [2, 3].map((address) => table.get(address)?.address),
    [undefined, 3],
  );
});
