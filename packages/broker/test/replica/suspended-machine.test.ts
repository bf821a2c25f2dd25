import { SuspendedTime } from '@ledgermq/platform/program';
import { decodeJourney, decodeNodeReport, RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { TimeKeeper } from '../../src/replica/time-keeper.ts';
import { withTopic } from '../server-fixture.ts';

const HOUR_MS = 3_600_000;
const { machine, proposer } = withTopic().group;

/** The only member of a broker group, on a machine with the three clocks of Linux. */
class Laptop {
  wall = 1_700_000_000_000;
  monotonic = 500;
  uptime = 90_000;
  readonly time: TimeKeeper;

  constructor() {
    const clock = { now: () => this.wall, monotonic: () => this.monotonic };
    // Linux reports hundredths of a second.
    const suspended = new SuspendedTime(clock, () => this.uptime - (this.uptime % 10));
    const suspendedMs = (): number => suspended.totalMs();
    this.time = new TimeKeeper({ machine, proposer, others: () => [], clock: { ...clock, suspendedMs } });
    this.time.begin(1);
  }

  run(ms: number): void {
    this.monotonic += ms;
    this.sleep(ms);
  }

  sleep(ms: number): void {
    this.uptime += ms;
    this.wall += ms;
  }

  setClock(ms: number): void {
    this.wall += ms;
  }
}

test('a message whose time has come during a sleep is due on waking', (t) => {
  const laptop = new Laptop();
  const due = laptop.time.fromWall(laptop.wall + 7 * HOUR_MS);
  const later = laptop.time.fromWall(laptop.wall + 9 * HOUR_MS);
  laptop.sleep(8 * HOUR_MS);
  t.true(laptop.time.now() >= due);
  t.is(later - laptop.time.now(), HOUR_MS + 100);
});

test('whatever sleeps and settings of the clock happen, the group clock gains no time', async (t) => {
  const ms = fc.oneof(fc.nat(300), fc.nat(8 * HOUR_MS));
  const event = fc.tuple(fc.constantFrom('run', 'sleep', 'forward', 'back'), ms);
  await fc.assert(
    fc.property(fc.array(fc.array(event, { maxLength: 3 })), (intervals) => {
      const laptop = new Laptop();
      const start = laptop.time.now() - laptop.uptime;
      let [ahead, awake] = [start, laptop.time.now() - laptop.monotonic];
      const look = (): void => {
        const now = laptop.time.now();
        t.true(now - laptop.uptime <= ahead, 'no more than the true time has passed');
        t.true(now - laptop.monotonic >= awake, 'no less than the time awake has passed');
        [ahead, awake] = [now - laptop.uptime, now - laptop.monotonic];
      };
      for (const events of intervals) {
        for (const [kind, length] of events) {
          if (kind === 'run' || kind === 'sleep') laptop[kind](length);
          else laptop.setClock(kind === 'forward' ? length : -length);
        }
        look();
        // A master reads its clock at every tick.
        laptop.run(1_000);
        look();
      }
    }),
    { seed: 88, numRuns: 200 },
  );
});

test('after a jump of the wall clock alone, the master reports how late a message is', (t) => {
  const fixture = withTopic();
  const { clock } = fixture;
  const sent = fixture.send({ properties: `TIMER_DELIVER_MS\u0001${clock.now() + HOUR_MS}\u0002` });
  const reported = (): unknown[] => {
    const query = { topic: 'T', msgId: sent.extFields['msgId'] ?? '' };
    const { wait } = decodeJourney(fixture.ask(RequestCode.LEDGERMQ_GET_JOURNEY, query).body).copies[0] ?? {};
    const { delaysLateMs } = decodeNodeReport(fixture.ask(RequestCode.LEDGERMQ_GET_NODE_REPORT, {}).body);
    return [wait?.state === 'due' ? wait.lateMs : 'not waiting', delaysLateMs];
  };
  t.deepEqual(reported(), [undefined, undefined]);
  const wall = clock.now() + 8 * HOUR_MS;
  clock.now = () => wall;
  t.deepEqual(reported(), [8 * HOUR_MS + 1, 8 * HOUR_MS + 1]);
});
