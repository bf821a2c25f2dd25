import test from 'ava';
import * as fc from 'fast-check';
import type { Random } from '@ledgermq/platform';
import {
  EntryKind,
  allocateFrame,
  configurationOf,
  sealEntry,
  type Entry,
  type LogPosition,
  type Message,
} from '../src/index.ts';
import { Cluster } from './cluster.ts';

const SEED = 4711;
const ids = ['n1', 'n2', 'n3'];

/** A number in a message: either close to the correct value or extremely far from it. */
const offset = fc.oneof(
  fc.integer({ min: -3, max: 3 }),
  fc.constantFrom(
    1000,
    2 ** 31,
    2 ** 32,
    2 ** 40,
    2 ** 48,
    Number.MAX_SAFE_INTEGER,
    -Number.MAX_SAFE_INTEGER,
  ),
);
const types = [
  'pre-vote-request',
  'pre-vote-response',
  'vote-request',
  'vote-response',
  'append-request',
  'append-accepted',
  'append-rejected',
  'heartbeat-request',
  'heartbeat-response',
  'timeout-now',
  'snapshot-chunk',
  'snapshot-answer',
] as const;
const step = fc.record({
  type: fc.constantFrom(...types),
  from: fc.constantFrom('n2', 'n3', 'n9'),
  term: offset,
  numbers: fc.tuple(offset, offset, offset),
  flags: fc.tuple(fc.boolean(), fc.boolean(), fc.boolean()),
  entries: fc.nat(3),
  entryTerm: offset,
  ticks: fc.nat(3),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function near(value: number, by: number): number {
  return Math.min(Number.MAX_SAFE_INTEGER, Math.max(0, value + by));
}

function entriesBehind(position: LogPosition, term: number, count: number): Entry[] {
  const entries: Entry[] = [];
  let { index, address, hash } = position;
  for (let i = 0; i < count; i++) {
    const seal = { index: index + 1, term, kind: EntryKind.Data, address, prevHash: hash };
    const entry = sealEntry(allocateFrame(i), seal);
    entries.push(entry);
    index++;
    address += entry.frame.length;
    hash = entry.hash;
  }
  return entries;
}

/** The message that `step` describes, with numbers close to those of the recipient. */
function messageOf(
  { type, from, term, numbers, flags, entries, entryTerm }: Step,
  cluster: Cluster,
): Message {
  const node = cluster.node('n1');
  const last = node.lastIndex;
  const envelope = { from, to: 'n1', term: near(node.term, term) };
  const [a, b, c] = [near(last, numbers[0]), near(last, numbers[1]), near(node.term, numbers[2])];
  const [one, two, three] = flags;
  switch (type) {
    case 'pre-vote-request':
      return { type, ...envelope, lastIndex: a, lastTerm: c };
    case 'pre-vote-response':
      return { type, ...envelope, granted: one, blank: two, empty: three, life: 0, commit: a, commitTerm: c };
    case 'vote-request':
      return { type, ...envelope, lastIndex: a, lastTerm: c, transfer: one, bootstrap: two, life: 0 };
    case 'vote-response':
      return { type, ...envelope, granted: one };
    case 'append-request': {
      const { log } = cluster.member('n1').disk;
      const position = log.positionAt(Math.min(a, log.lastPosition().index));
      const listed = position === null ? [] : entriesBehind(position, near(node.term, entryTerm), entries);
      const prevIndex = position?.index ?? a;
      return { type, ...envelope, prevIndex, prevTerm: position?.term ?? c, commit: b, entries: listed };
    }
    case 'append-accepted':
      return { type, ...envelope, index: a, repairing: one };
    case 'append-rejected':
      return { type, ...envelope, prevIndex: a, hintIndex: b, hintTerm: c };
    case 'heartbeat-request':
      return { type, ...envelope, commit: a, round: b, ...(one ? { repairTo: c } : {}) };
    case 'heartbeat-response':
      return { type, ...envelope, round: a, repairing: one };
    case 'timeout-now':
      return { type, ...envelope };
    case 'snapshot-chunk': {
      const position = { index: a, term: c, address: b, hash: 1 };
      const snapshot = { position, configuration: configurationOf(ids), bytes: 1, crc: 0 };
      return { type, ...envelope, snapshot, offset: 0, data: Buffer.alloc(0), crc: 0 };
    }
    case 'snapshot-answer':
      return { type, ...envelope, index: a, offset: b, status: one ? 'more' : 'installed' };
  }
}

test('no message with arbitrary numbers stops a member or makes its log inconsistent', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.boolean(), (steps, leads) => {
      const random = (id: string): Random => ({ nextInt: (bound) => (3 * ids.indexOf(id)) % bound });
      const cluster = new Cluster({ ids, random });
      cluster.node(leads ? 'n1' : 'n2').campaign();
      cluster.settle();
      cluster.propose(leads ? 'n1' : 'n2', 'x');
      cluster.settle();
      for (const one of steps) {
        const node = cluster.node('n1');
        for (let i = 0; i < one.ticks; i++) node.tick();
        const message = messageOf(one, cluster);
        if (message.type !== 'snapshot-chunk') node.step(message);
        else node.installSnapshot(message.snapshot, message.from, message.term);
        cluster.ready('n1');
        while (cluster.member('n1').writes.length > 0) cluster.completeWrite('n1');
        node.checkInvariants();
      }
      // A restart from what is on its disk.
      cluster.crash('n1');
      cluster.restart('n1');
    }),
    { seed: SEED, numRuns: 3000 },
  );
  t.pass();
});
