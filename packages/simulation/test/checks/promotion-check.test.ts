import test from 'ava';
import { checkPromotions } from '../../src/checks/promotion-check.ts';
import type { Member } from '../../src/world/member.ts';
import type { SimWorld } from '../../src/world/sim-world.ts';

/** The violations if a message that `node` confirmed at this time is missing. */
function violationsOf(node: string, atMs: number, pauses: readonly object[] = []): string[] {
  const master = { id: 'n2', group: 'broker-a', replica: null } as Member;
  const history = [{ f: 'send', type: 'ok', value: ['broker-a/T/0', 'p1-1', 0], time: atMs * 1e6, node }];
  const checkers: string[] = [];
  const report = (checker: string): void => void checkers.push(checker);
  const clients = { layout: { producers: ['p1'] }, client: () => ({ pauses }) };
  const world = {
    ...clients,
    members: () => [master],
    history,
    count: () => undefined,
    report,
  } as unknown as SimWorld;
  const windows = [{ address: '10.0.0.1', fromMs: 100, toMs: 200 }];
  checkPromotions({ world, master, windows, deleted: true });
  return checkers;
}

test('only what a lost ASYNC_MASTER confirmed last may be missing, and nothing that its successor confirmed', (t) => {
  t.deepEqual(violationsOf('10.0.0.1', 150), []);
  t.deepEqual(violationsOf('10.0.0.1', 50), ['confirmed-lost']);
  t.deepEqual(violationsOf('10.0.0.2', 150), ['confirmed-lost']);
});

test('a late response counts as timely only if it is read at the end of a pause that began in time', (t) => {
  const pauses = [
    { fromMs: 150, toMs: 300 },
    { fromMs: 400, toMs: 500 },
  ];
  t.deepEqual(violationsOf('10.0.0.1', 300, pauses), []);
  for (const atMs of [250, 301, 500]) t.deepEqual(violationsOf('10.0.0.1', atMs, pauses), ['confirmed-lost']);
  t.deepEqual(violationsOf('10.0.0.2', 300, pauses), ['confirmed-lost']);
});
