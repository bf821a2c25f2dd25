import test from 'ava';
import type { Load } from '../src/scenarios/send-loads.ts';
import { assertLoads, IMPORT, type Variation } from './send-loads.ts';

const GO = { language: 'GO', expects: 'answered' } as const;
const KNOWN = { expects: 'known' } as const;
const STAGGERED = [0, 1, 2, 3, 4].map((at) => ({
  ...IMPORT,
  startMs: 1_500 * at,
  seconds: 3,
  inFlightSeconds: 1,
}));

const CASES: readonly (readonly [string, readonly Load[], Variation?])[] = [
  ['an import of 3,000 messages', [IMPORT], { mibPerSecond: 4 }],
  ['an import with 28 MiB in flight', [{ ...IMPORT, inFlightSeconds: 14, seconds: 20 }]],
  ['an import of small messages', [{ ...IMPORT, seconds: 7 }], { bodyBytes: 2_000 }],
  ['an import of large messages', [IMPORT], { bodyBytes: 250_000 }],
  ['an import to a very slow disk', [{ ...IMPORT, inFlightSeconds: 8, seconds: 20 }], { mibPerSecond: 0.6 }],
  ['an import of a minute', [{ ...IMPORT, seconds: 60 }], { bodyBytes: 64_000 }],
  ['an import that makes its messages at three times the capacity', [{ ...IMPORT, factor: 3 }]],
  ['a hundred importers', [{ ...IMPORT, processes: 100 }]],
  ['importers that begin one after another', STAGGERED],
  ['an import with a slow follower', [IMPORT], { fault: { kind: 'slow-follower', atMs: 3_000 } }],
  ['an import while the disks stall', [IMPORT], { fault: { kind: 'stall-disks', atMs: 6_000 } }],
  ['an import beside light clients', [IMPORT, { seconds: 2, factor: 0.2, processes: 3, expects: 'stored' }]],
  [
    'an import beside an overload with retries',
    [IMPORT, { ...KNOWN, seconds: 12, factor: 1, retries: true }],
  ],
  ['a slight overload', [{ ...KNOWN, seconds: 35, burstSeconds: 1.5, factor: 1.1 }]],
  ['an overload of twenty clients', [{ ...KNOWN, seconds: 40, factor: 2.5, processes: 20 }]],
  [
    'an overload of large messages',
    [{ ...KNOWN, seconds: 100, factor: 10, processes: 20 }],
    { bodyBytes: 64_000 },
  ],
  ['a burst and then 90 % of the capacity', [{ ...KNOWN, seconds: 20, burstSeconds: 5, factor: 0.9 }]],
  ['a burst and then 110 % of the capacity', [{ ...KNOWN, seconds: 25, burstSeconds: 5, factor: 1.1 }]],
  ['a burst of a Go client', [{ ...GO, seconds: 8 }]],
  ['an overload of a Go client', [{ ...KNOWN, language: 'GO', seconds: 30, factor: 2 }]],
];

for (const gateway of [false, true]) {
  const way = gateway ? 'through a gateway' : 'without a gateway';
  for (const [title, loads, variation] of CASES)
    test.serial(`${title}, ${way}`, async (t) => void (await assertLoads(t, gateway, loads, variation)));

  for (const closesAtTimeout of [false, true]) {
    const kind = closesAtTimeout ? 'synchronous' : 'asynchronous';
    test.serial(
      `${kind} senders that keep too much in flight for 3 s time out only at first, ${way}`,
      async (t) => {
        const [figures] = await assertLoads(t, gateway, [
          { seconds: 60, inFlightSeconds: 4, closesAtTimeout },
        ]);
        t.true(figures !== undefined && figures.unknown < 550, `${figures?.unknown}`);
      },
    );
  }
}

test.serial('an import through a gateway survives a handover', async (t) => {
  await assertLoads(t, true, [{ ...IMPORT, isUnordered: true }], {
    fault: { kind: 'hand-over', atMs: 6_000 },
  });
});

test.serial(
  'a Go client behind a gateway gets its responses in time when an overloaded master is killed',
  async (t) => {
    await assertLoads(t, true, [{ ...GO, seconds: 16, factor: 2 }], {
      fault: { kind: 'kill-master', atMs: 4_000 },
    });
  },
);
