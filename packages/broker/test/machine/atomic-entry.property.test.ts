import type { Buffer } from 'node:buffer';
import { Readable } from 'node:stream';
import test from 'ava';
import * as fc from 'fast-check';
import { ENTRY_HEADER_BYTES } from '@ledgermq/raft';
import type { DerivedState } from '@ledgermq/store';
import { atomicRefusal } from '../../src/machine/atomic-entry.ts';
import { decodeCommandBatch, type Command } from '../../src/machine/command.ts';
import { locateBody } from '../../src/machine/entry-body.ts';
import { BrokerMachine } from '../../src/machine/machine.ts';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { RecordFate } from '../../src/machine/record-outcomes.ts';
import { TopicTable } from '../../src/machine/tables/topics.ts';
import { TransactionTable } from '../../src/machine/tables/transactions.ts';
import { EntryChain, type TestMessage } from './entry-chain.ts';
import { MachineWorld, checkpoint, fatesOf, putTopic, stateOf, type MachineLife } from './machine-world.ts';

const SEED = 41_008;
const SETTINGS = { uniqKeyCountMax: 4_096, queueCacheBytesMax: 64 * 384, queueDirtyBytesMax: 12 * 384 };

type Step =
  | { readonly type: 'create'; readonly command: Command; readonly messages: readonly TestMessage[] }
  | { readonly type: 'delete'; readonly topicName: string }
  | { readonly type: 'checkpoint' | 'crash' | 'snapshot' };

const create = fc
  .record({
    topic: fc.constantFrom('A', 'B', 'C'),
    /** 0 queues are invalid, and a message may belong to a queue that the topic does not have. */
    queues: fc.constantFrom(0, 2, 3, 4),
    queueIds: fc.array(fc.nat(2), { minLength: 1, maxLength: 4 }),
    key: fc.constantFrom('k0', 'k1'),
    elsewhere: fc.nat(7),
  })
  .map(({ topic, queues, queueIds, key, elsewhere }): Step => ({
    type: 'create',
    command: { ...putTopic(topic, queues), autoCreate: true } as Command,
    messages: queueIds.map((queueId, i) => ({
      topic: elsewhere === 0 && i > 0 ? 'missing' : topic,
      queueId,
      ...(i === 0 ? { uniqKey: key } : {}),
    })),
  }));
const story = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: create },
    fc.constantFrom('A', 'B').map((topicName): Step => ({ type: 'delete', topicName })),
    fc.constantFrom<Step>({ type: 'checkpoint' }, { type: 'crash' }, { type: 'snapshot' }),
  ),
  { maxLength: 24 },
);

/** The part of the state that a snapshot contains: the end of each queue, not the addresses of its messages. */
function outlineOf({ machine, derived }: MachineLife): string {
  const topics = [...machine.topics.all()].map(({ topicName }) => {
    const topic = machine.topics.topic(topicName);
    const queues = [...(topic?.queues.all() ?? [])];
    return [
      topicName,
      topic?.number,
      ...queues.map(({ number }) => derived.consumeQueues.nextOffset(number)),
    ];
  });
  return JSON.stringify([machine.queueCount, machine.topics.dataVersion, topics.sort()]);
}

/** In these tests every topic is created with a message. */
function requireMessages({ machine, derived }: MachineLife): void {
  for (const { topicName } of machine.topics.all()) {
    const queues = [...(machine.topics.topic(topicName)?.queues.all() ?? [])];
    if (!queues.some(({ number }) => derived.consumeQueues.nextOffset(number) > 0))
      throw new Error(`${topicName} has no message`);
  }
}

async function restored(derived: DerivedState, index: number): Promise<MachineLife> {
  const parts: Buffer[] = [];
  for await (const part of derived.exportSnapshot(index)) parts.push(part);
  const empty = await new MachineWorld(SETTINGS).open();
  const next = await empty.derived.importSnapshot({ index, content: Readable.from(parts) });
  const machine = new BrokerMachine(next);
  machine.restore(next.takeEntries());
  return { machine, derived: next };
}

async function holds(steps: readonly Step[]): Promise<{ stored: number; refused: number }> {
  const log = new EntryChain();
  const straight = await new MachineWorld(SETTINGS).open();
  const world = new MachineWorld(SETTINGS);
  let crashing = await world.open();
  const seen = { stored: 0, refused: 0 };
  for (const step of steps) {
    const end = log.entries.length;
    if (step.type === 'create') {
      const entry = log.atomic(step.messages, step.command);
      const before = JSON.stringify(stateOf(straight));
      const [reply] = straight.machine.apply(entry);
      const fates = fatesOf(straight.machine.outcomes);
      const stored = fates.filter(({ fate }) => fate === RecordFate.STORED || fate === RecordFate.DUPLICATE);
      const accepted = reply === 'changed' || reply === 'unchanged';
      if (fates.length !== step.messages.length || stored.length !== (accepted ? fates.length : 0))
        throw new Error(`${reply} with ${stored.length} of ${fates.length} messages stored`);
      if (!accepted && JSON.stringify(stateOf(straight)) !== before) throw new Error('a refusal left traces');
      seen[accepted ? 'stored' : 'refused'] += 1;
      crashing.machine.apply(entry);
    } else if (step.type === 'delete') {
      const entry = log.data([], [{ type: 'deleteTopic', topicName: step.topicName, timestamp: 5 }]);
      for (const { machine } of [straight, crashing]) machine.apply(entry);
    } else if (step.type === 'crash') {
      world.crash();
      crashing = await world.open();
      requireMessages(crashing);
      for (const entry of log.read(crashing.derived.appliedIndex + 1, end + 1)) {
        crashing.machine.apply(entry);
        requireMessages(crashing);
      }
    } else if (end > 0) {
      await checkpoint(crashing, end);
      if (
        step.type === 'snapshot' &&
        outlineOf(await restored(crashing.derived, end)) !== outlineOf(straight)
      )
        throw new Error('a restored snapshot differs');
    }
    for (const life of [straight, crashing]) requireMessages(life);
  }
  if (JSON.stringify(stateOf(crashing)) !== JSON.stringify(stateOf(straight)))
    throw new Error('the replicas differ');
  return seen;
}

test('a topic and its first messages are stored atomically, across crashes and snapshots', async (t) => {
  const total = { stored: 0, refused: 0 };
  await fc.assert(
    fc.property(story, async (steps) => {
      const { stored, refused } = await holds(steps);
      total.stored += stored;
      total.refused += refused;
    }),
    { seed: SEED, numRuns: 200 },
  );
  t.true(total.stored > 200 && total.refused > 200, JSON.stringify(total));
});

test('an entry that exceeds a limit is rejected as a whole', (t) => {
  const { frame } = new EntryChain().atomic([{ topic: 'T', queueId: 1 }], putTopic('T'));
  const body = locateBody(frame, ENTRY_HEADER_BYTES);
  const batch = decodeCommandBatch(frame.subarray(body.commandsAt));
  t.true(batch.atomic);
  const topics = new TopicTable();
  const state = {
    configuration: { rules: { incarnations: true } },
    topics,
    transactions: new TransactionTable(),
    waiting: { has: () => false, full: false, size: 0 },
    leases: { has: () => true },
    retirement: { hasAccepted: () => false },
  };
  const { queuesMax, topicsMax } = machineLimits;
  t.is(atomicRefusal(batch, frame, body, state, queuesMax - 1), null);
  t.deepEqual(atomicRefusal(batch, frame, body, state, queuesMax), {
    reply: 'invalid',
    fate: RecordFate.INVALID,
  });
  for (let i = 0; i < topicsMax; i += 1) {
    const command = putTopic(`t${i}`);
    if (command.type === 'putTopic') topics.put(command.topic, command);
  }
  t.deepEqual(atomicRefusal(batch, frame, body, state, 0), {
    reply: 'limit-exceeded',
    fate: RecordFate.TOPIC_MISSING,
  });
});

test('an atomic entry with unknown commands is fatal', async (t) => {
  const { machine, derived } = await new MachineWorld(SETTINGS).open();
  const entry = new EntryChain().atomic([], { type: 'deleteTopic', topicName: 'T', timestamp: 1 });
  t.throws(() => machine.apply(entry), { code: 'ENTRY_INVALID' });
  await derived.close();
});
