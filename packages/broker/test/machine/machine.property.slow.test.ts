import test from 'ava';
import * as fc from 'fast-check';
import { defaultSubscriptionGroup, SysFlag } from '@ledgermq/protocol';
import { DedupWindow } from '@ledgermq/store';
import { MemoryDisk } from '@ledgermq/store/testing';
import type { Command } from '../../src/machine/command.ts';
import { BrokerMachine } from '../../src/machine/machine.ts';
import { NEVER_STORED, type RecordSender } from '../../src/machine/retries/senders.ts';
import { EntryChain, type TestMessage } from './entry-chain.ts';
import {
  MachineWorld,
  checkpoint,
  fatesOf,
  putTopic,
  stateOf,
  type MachineLife,
  type MachineMaker,
} from './machine-world.ts';
import { ModelMachine } from './model-machine.ts';

const SEED = 77_001;
const KEYS = ['k0', 'k1', 'k2', '7F00000100002A9F18B4AAC200000001', '7F00000100002A9F18B4AAC200000002'];
const SETTINGS = { uniqKeyCountMax: 4_096, queueCacheBytesMax: 64 * 384, queueDirtyBytesMax: 12 * 384 };

const name = fc.constantFrom('A', 'B', '%RETRY%g');
const command: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.tuple(name, fc.integer({ min: 0, max: 4 })).map(([n, queues]) => putTopic(n, queues)),
  },
  name.map((topicName): Command => ({ type: 'deleteTopic', topicName, timestamp: 5 })),
  name.map((n): Command => putTopic(n, 4, { attributes: { deduplication: 'false' } })),
  fc.boolean().map((on): Command => ({ type: 'putSettings', settings: { enableSendDeduplication: on } })),
  fc.constantFrom('4', '6').map((brokerPermission): Command => ({
    type: 'putSettings',
    settings: { enableSendDeduplication: true, changed: { brokerPermission } },
  })),
  fc.constantFrom('g', 'h').map((group): Command => {
    return {
      type: 'putSubscriptionGroup',
      group: defaultSubscriptionGroup(group),
      autoCreate: true,
      timestamp: 7,
    };
  }),
  fc.tuple(fc.constantFrom('g', 'h'), fc.boolean()).map(([groupName, cleanOffset]): Command => {
    return { type: 'deleteSubscriptionGroup', groupName, cleanOffset, timestamp: 8 };
  }),
  fc.tuple(fc.nat(4_000), fc.boolean()).map(([storedBefore, earlierTerms]): Command => {
    return { type: 'confirmAnswers', storedBefore, earlierTerms };
  }),
  fc
    .tuple(
      fc.constantFrom('lockQueues' as const, 'unlockQueues' as const),
      fc.constantFrom('a', 'b'),
      name,
      fc.array(fc.nat(3), { maxLength: 3 }),
    )
    .map(([type, clientId, topic, queueIds]): Command => {
      return { type, group: 'g', clientId, queues: [{ topic, queueIds }] };
    }),
  {
    weight: 3,
    arbitrary: fc
      .tuple(fc.constantFrom('g', 'h'), name, fc.nat(3), fc.nat(20), fc.boolean())
      .map(([group, topic, queueId, offset, force]): Command => {
        return { type: 'commitOffsets', commits: [{ group, topic, queueId, offset }], force };
      }),
  },
);
const message: fc.Arbitrary<TestMessage> = fc
  .tuple(name, fc.nat(4), fc.nat(KEYS.length), fc.nat(3), fc.nat(9), fc.boolean(), fc.nat(3))
  .map(([topic, queueId, key, tag, optOut, body, vouched]) => {
    const uniqKey = KEYS[key];
    return {
      topic,
      queueId,
      body: body ? 'one' : 'other',
      sysFlag: vouched === 0 ? SysFlag.UNIQ_KEY_PER_SEND : 0,
      tags: `t${tag}`,
      ...(uniqKey === undefined ? {} : { uniqKey }),
      ...(optOut === 0 ? { properties: { DEDUP: 'false' } } : {}),
    };
  });

const sender: fc.Arbitrary<RecordSender> = fc.record({
  producerGroup: fc.constantFrom(1, 2),
  storedFrom: fc.oneof(fc.constant(null), fc.constant(NEVER_STORED), fc.nat(4_000)),
});

type Step =
  | {
      readonly type: 'entry';
      /** One per message; null for an entry of version 1. */
      readonly senders: readonly RecordSender[] | null;
      readonly messages: readonly TestMessage[];
      readonly commands: readonly Command[];
    }
  | { readonly type: 'election' | 'checkpoint' | 'crash' };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('entry' as const),
      messages: fc.array(message, { maxLength: 8 }),
      senders: fc.option(fc.array(sender, { minLength: 8, maxLength: 8 }), { freq: 6 }),
      commands: fc.array(command, { maxLength: 2 }),
    }),
  },
  fc.constantFrom<Step>({ type: 'election' }, { type: 'checkpoint' }, { type: 'crash' }),
);
/** Every run starts with topics and a message, so that there is data to lose. */
const story = fc.array(step, { maxLength: 24 }).map((steps): Step[] => [
  {
    type: 'entry',
    commands: [putTopic('A'), putTopic('B')],
    messages: [{ topic: 'A', uniqKey: 'k0' }],
    senders: null,
  },
  ...steps,
]);

/** Few different messages and many masters, so that most sends have an equal predecessor. */
const repetitions = fc
  .array(
    fc.oneof(
      {
        weight: 3,
        arbitrary: fc.record({
          type: fc.constant('entry' as const),
          messages: fc.array(
            fc
              .tuple(fc.constantFrom('k0', 'k1'), fc.constantFrom('one', 'other'))
              .map(([uniqKey, body]): TestMessage => ({ topic: 'A', uniqKey, body })),
            { minLength: 1, maxLength: 4 },
          ),
          senders: fc.array(sender, { minLength: 4, maxLength: 4 }),
          commands: fc.constant([]),
        }),
      },
      fc.constantFrom<Step>({ type: 'election' }, { type: 'checkpoint' }, { type: 'crash' }),
    ),
    { maxLength: 16 },
  )
  .map((steps): Step[] => [
    { type: 'entry', commands: [putTopic('A')], messages: [], senders: null },
    ...steps,
  ]);

/** A replica that writes checkpoints, has power failures, and replays the log. */
class CrashingReplica {
  readonly world: MachineWorld;
  life: MachineLife;

  private constructor(world: MachineWorld, life: MachineLife) {
    this.world = world;
    this.life = life;
  }

  static async start(make?: MachineMaker): Promise<CrashingReplica> {
    const world = new MachineWorld(SETTINGS, make);
    return new CrashingReplica(world, await world.open());
  }

  async crash(log: EntryChain): Promise<void> {
    this.world.crash();
    this.life = await this.world.open();
    for (const entry of log.read(this.life.derived.appliedIndex + 1, log.entries.length + 1)) {
      this.life.machine.apply(entry);
    }
  }
}

async function tellsTheSame(steps: readonly Step[], make?: MachineMaker): Promise<void> {
  const log = new EntryChain();
  const model = new ModelMachine();
  const straight = await new MachineWorld(SETTINGS).open();
  const crashing = await CrashingReplica.start(make);
  let term = 1;
  for (const next of steps) {
    switch (next.type) {
      case 'checkpoint':
        await checkpoint(crashing.life, log.entries.length);
        break;
      case 'crash':
        await crashing.crash(log);
        break;
      case 'election': {
        term += 1;
        const entry = log.noOp(term);
        model.apply(entry);
        for (const { machine } of [straight, crashing.life]) machine.apply(entry);
        break;
      }
      case 'entry': {
        const senders = next.senders?.slice(0, next.messages.length) ?? null;
        const entry = log.data(next.messages, next.commands, term, senders);
        const expected = model.apply(entry, next.messages, next.commands, senders);
        const replies = straight.machine.apply(entry);
        equal(fatesOf(straight.machine.outcomes), expected, 'the machine does not do what the model does');
        equal(crashing.life.machine.apply(entry), replies, 'the replies differ');
        equal(fatesOf(crashing.life.machine.outcomes), expected, 'the crashing replica decides otherwise');
        break;
      }
    }
  }
  await crashing.crash(log);
  equal(stateOf(crashing.life, KEYS), stateOf(straight, KEYS), 'the states differ');
}

function equal(actual: unknown, expected: unknown, what: string): void {
  const [left, right] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (left !== right) throw new Error(`${what}:\n${left}\n${right}`);
}

test('replicas match each other and the model after any data loss and replay', async (t) => {
  await fc.assert(
    fc.property(story, (steps) => tellsTheSame(steps)),
    { seed: SEED, numRuns: 200 },
  );
  t.pass();
});

test('replicas agree on which sends are retries, over many masters', async (t) => {
  await fc.assert(
    fc.property(repetitions, (steps) => tellsTheSame(steps)),
    { seed: SEED, numRuns: 200 },
  );
  t.pass();
});

test('the checker detects a state machine that loses its deduplication window at a restart', async (t) => {
  const forgetful: MachineMaker = ({ consumeQueues, timers }) => {
    const config = { windowCountMax: 4_096, windowMs: 600_000, hashSeed: 1 };
    return new BrokerMachine({
      consumeQueues,
      timers,
      dedupWindow: DedupWindow.open(freshDisk(), '/keys', config, null),
    });
  };
  await t.throwsAsync(
    fc.assert(
      fc.property(story, (steps) => tellsTheSame(steps, forgetful)),
      { seed: SEED, numRuns: 200 },
    ),
    { message: /^Property failed/ },
  );
});

test('the checker detects a checkpoint that claims too many applied entries', async (t) => {
  const steps: Step[] = [
    { type: 'entry', commands: [putTopic('A')], messages: [{ topic: 'A' }], senders: null },
    { type: 'entry', commands: [], messages: [{ topic: 'A' }], senders: null },
  ];
  const log = new EntryChain();
  const straight = await new MachineWorld(SETTINGS).open();
  const ahead = await CrashingReplica.start();
  for (const next of steps) {
    if (next.type !== 'entry') continue;
    const entry = log.data(next.messages, next.commands);
    straight.machine.apply(entry);
    if (entry.index === 1) {
      ahead.life.machine.apply(entry);
      await checkpoint(ahead.life, 2);
    }
  }
  await ahead.crash(log);
  t.throws(() => {
    equal(stateOf(ahead.life), stateOf(straight), 'the states differ');
  });
});

function freshDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.mkdir('/keys');
  return disk;
}
