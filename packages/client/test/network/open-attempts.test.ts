import { ManualClock } from '@ledgermq/harness';
import type { Connection } from '@ledgermq/protocol/net';
import test from 'ava';
import { OpenAttempts, type OpenAttempt } from '../../src/network/open-attempts.ts';
import { HedgePolicy } from '../../src/network/hedge-policy.ts';

const TIMEOUT_MS = 3000;

/** A broker group whose master is initially "a", and the attempts sent to it. */
class Scene {
  readonly clock: ManualClock = new ManualClock();
  readonly hedging: HedgePolicy = new HedgePolicy();
  readonly silent: string[] = [];
  readonly unconnected: string[] = [];
  readonly doubled: number[] = [];
  readonly attempts: OpenAttempts;
  master: string = 'a';
  receivedAt = 0;
  looks = 0;

  constructor() {
    const connection = (address: string): Connection | null =>
      this.unconnected.includes(address) ? null : ({ lastReceivedMs: this.receivedAt } as Connection);
    this.attempts = new OpenAttempts({
      connections: {
        peek: connection,
        noteSilence: (address) => this.silent.push(address),
        isSilent: (address) => this.silent.includes(address),
      },
      routes: {
        masterOf: () => this.master,
        refresh: async () => {
          this.looks += 1;
          return null;
        },
      },
      hedging: this.hedging,
      clock: this.clock,
      timeoutMs: TIMEOUT_MS,
    });
  }

  add(count: number, address: string = 'a'): OpenAttempt[] {
    const startedAt = this.clock.monotonic();
    const place = { topic: 'T', brokerName: 'b', address, master: this.master, startedAt };
    return Array.from({ length: count }, (_, i) => {
      const attempt = { ...place, onSilence: () => this.doubled.push(i) };
      this.attempts.add(attempt);
      return attempt;
    });
  }
}

test('some requests to an unresponsive master are duplicated, and the route is queried', (t) => {
  const scene = new Scene();
  scene.add(100);
  scene.clock.advance(199);
  t.deepEqual([scene.doubled, scene.looks], [[], 0]);
  scene.clock.advance(1000);
  t.deepEqual(
    scene.doubled,
    Array.from({ length: 10 }, (_, i) => i),
  );
  t.true(scene.silent.includes('a'));
  t.true(scene.looks >= 10 && scene.looks <= 25, `${scene.looks} looks`);
  scene.master = 'b';
  scene.clock.advance(100);
  t.is(scene.doubled.length, 100, 'a failover is no overload');
});

test('a slow master that answers other requests gets no duplicates', (t) => {
  const scene = new Scene();
  scene.add(100);
  for (let ms = 0; ms < TIMEOUT_MS; ms += 100) {
    scene.clock.advance(100);
    scene.receivedAt = scene.clock.monotonic();
  }
  t.deepEqual([scene.doubled, scene.silent, scene.looks], [[], [], 0]);
});

test('requests that usually take long are duplicated later, at the latest after half the timeout', (t) => {
  const scene = new Scene();
  for (let i = 0; i < 50; i += 1) scene.hedging.answered(600);
  scene.add(1);
  scene.clock.advance(590);
  t.is(scene.doubled.length, 0);
  scene.clock.advance(200);
  t.is(scene.doubled.length, 1);
  for (let i = 0; i < 50; i += 1) scene.hedging.answered(60_000);
  t.is(scene.hedging.limitMs(TIMEOUT_MS), TIMEOUT_MS / 2);
});

test('on average one request in twenty is duplicated', (t) => {
  const hedging = new HedgePolicy();
  let doubled = 0;
  for (let i = 0; i < 10_000; i += 1) {
    hedging.answered(1);
    if (hedging.tryHedge()) doubled += 1;
  }
  t.true(doubled > 450 && doubled < 550, `${doubled}`);
});

test('another replica may wait for a master as long as an election takes', (t) => {
  const scene = new Scene();
  scene.add(1, 'b');
  scene.clock.advance(TIMEOUT_MS / 2 - 10);
  t.is(scene.doubled.length, 0);
  scene.clock.advance(100);
  t.is(scene.doubled.length, 1);
  t.deepEqual(scene.silent, []);
});

test('all sends leave an unresponsive replica that the route did not name as master', (t) => {
  const scene = new Scene();
  scene.unconnected.push('c');
  scene.add(100, 'b');
  scene.master = 'b';
  scene.clock.advance(TIMEOUT_MS / 2 + 200);
  t.is(scene.doubled.length, 10);
  t.true(scene.looks > 1, 'the route is queried');
  scene.master = 'c';
  scene.clock.advance(100);
  t.is(scene.doubled.length, 100);
});

test('few sends go back from another replica to a master that does not respond either', (t) => {
  const scene = new Scene();
  scene.silent.push('a');
  scene.add(100, 'b');
  scene.clock.advance(TIMEOUT_MS);
  t.is(scene.doubled.length, 10);
});

test('all sends go back from an unresponsive replica to a master that is connected', (t) => {
  const scene = new Scene();
  scene.add(100, 'b');
  scene.clock.advance(TIMEOUT_MS);
  t.is(scene.doubled.length, 100);
});

test('few sends leave a replica that holds them while the route names an unreachable master', (t) => {
  const scene = new Scene();
  scene.unconnected.push('a');
  scene.add(100, 'b');
  scene.clock.advance(TIMEOUT_MS);
  t.is(scene.doubled.length, 10);
});

test('without open attempts no timer runs', (t) => {
  const scene = new Scene();
  const [attempt] = scene.add(1);
  scene.attempts.delete(attempt!);
  scene.clock.advance(1000);
  t.is(scene.clock.timerCount, 0);
  scene.add(1);
  scene.attempts.stop();
  t.is(scene.clock.timerCount, 0);
});
