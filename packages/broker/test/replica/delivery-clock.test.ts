import test from 'ava';
import { DeliveryClock } from '../../src/replica/delivery-clock.ts';
import type { MemberReport } from '../../src/replica/peers/member-report.ts';

/** A machine whose two clocks a test sets. */
class Machine {
  wall = 1_000_000;
  elapsed = 500;

  now(): number {
    return this.wall;
  }

  monotonic(): number {
    return this.elapsed;
  }

  pass(ms: number): void {
    this.wall += ms;
    this.elapsed += ms;
  }
}

function clockOf(machine: Machine, now = 0, wallAhead = 0): DeliveryClock {
  return new DeliveryClock(machine, { now, wallAhead, index: 0 });
}

function report(deliveryTime: number | null, wallTime = 1_000_000): MemberReport {
  return { deliveryTime, wallTime, logHeldTo: 0, logNeededFrom: 0, logKeptFrom: 0, supportedVersion: 3 };
}

test('the first master takes its wall clock, and does not follow its jumps', (t) => {
  const machine = new Machine();
  const clock = clockOf(machine);
  t.is(clock.known(), null);
  t.is(clock.now(), 1_000_000);
  machine.pass(10);
  machine.wall += 3_600_000;
  t.is(clock.now(), 1_000_010);
  machine.wall -= 7_200_000;
  t.is(clock.known(), 1_000_010);
});

test('a replica that heard its master goes on with the time of that one, whatever its own wall clock says', (t) => {
  const machine = new Machine();
  const clock = clockOf(machine);
  machine.wall += 3_600_000;
  clock.heard('n2', report(1_000_000), true);
  machine.pass(250);
  t.is(clock.now(), 1_000_250);
  // The local clock runs too fast, so the master's time takes precedence.
  clock.heard('n2', report(1_000_200), true);
  machine.pass(10);
  t.is(clock.now(), 1_000_210);
  t.false(clock.byWallClocks);
});

test('a restarted replica that becomes master hears the time from a member that voted for it', (t) => {
  const machine = new Machine();
  machine.wall += 3_600_000;
  const clock = clockOf(machine, 900_000);
  clock.heard('n3', report(1_000_000), false);
  t.is(clock.now(), 1_000_000);
  t.false(clock.byWallClocks);
  // The replica now knows the time, and only its master may correct it.
  clock.heard('n2', report(5_000_000), false);
  t.is(clock.now(), 1_000_000);
});

// Wall clocks of this machine and of others that do not know the time either, the time in the log, and the resulting time.
const restarts: readonly [what: string, walls: number[], last: number, wallAhead: number, time: number][] = [
  ['one clock is ahead', [4_600_000, 1_000_000], 900_000, 0, 1_000_000],
  ['the clock of another one is ahead', [1_000_000, 4_600_000], 900_000, 0, 1_000_000],
  ['one clock is behind the log', [5_000, 1_000_000], 900_000, 0, 1_000_000],
  ['all are behind the log', [5_000, 6_000], 900_000, 0, 900_000],
  ['the last master was ahead of the group', [1_000_000, 1_000_020], 5_000, 990_000, 10_000],
  ['there is nobody else', [1_000_000], 900_000, 0, 1_000_000],
];
for (const [what, [own = 0, ...others], last, wallAhead, time] of restarts) {
  test(`after a restart of all members the time is that of the clock furthest behind: ${what}`, (t) => {
    const machine = new Machine();
    const clock = clockOf(machine);
    clock.told({ now: last, wallAhead, index: 7 });
    others.forEach((wall, i) => {
      clock.heard(`n${i + 2}`, report(null, wall), false);
    });
    machine.wall = own;
    t.is(clock.now(), time);
    t.true(clock.byWallClocks);
    machine.pass(5);
    t.is(clock.now(), time + 5);
    t.is(clock.wallAhead(), own - time);
  });
}

test('a fixed master that was restarted waits for its slaves, but not for long', (t) => {
  const machine = new Machine();
  const alone = clockOf(machine);
  t.true(alone.mayBegin(0));
  t.false(alone.mayBegin(2));
  machine.pass(999);
  t.false(alone.mayBegin(2));
  machine.pass(1);
  t.true(alone.mayBegin(2));
  const heard = clockOf(machine);
  t.false(heard.mayBegin(2));
  heard.heard('n2', report(null), false);
  t.true(heard.mayBegin(2));
  t.false(heard.mayBegin(4));
  heard.heard('n3', report(1_000_000), false);
  t.true(heard.mayBegin(4));
});
