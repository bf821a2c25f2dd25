import test from 'ava';
import { perSecond } from '../../src/metrics/traffic-history.ts';
import { SAMPLED_PER_TURN, TrafficStats, type TrafficWithin } from '../../src/metrics/traffic-stats.ts';

const SECOND = 1_000;
const HOUR = 3_600 * SECOND;

/** Statistics with a clock and topics that the test controls. The first sample is taken at 0. */
class World {
  now = 0;
  delayedDelivered = 0;
  incarnation = 0;
  readonly laterTurns: (() => void)[] = [];
  readonly topics = new Map<string, { requests: number; messages: number; bytes: number }>();
  readonly stats: TrafficStats = new TrafficStats({
    topics: () => Array.from(this.topics.keys(), (topicName) => ({ topicName })),
    received: (topic) => this.topics.get(topic),
    allReceived: () => {
      const messages = [...this.topics.values()].reduce((sum, topic) => sum + topic.messages, 0);
      return { requests: messages, messages, bytes: messages * 100 };
    },
    incarnationOf: () => this.incarnation,
    delayedDelivered: () => this.delayedDelivered,
    now: () => this.now,
    hour: () => Math.floor(this.now / HOUR) % 24,
    immediate: (fn) => void this.laterTurns.push(fn),
  });

  receive(topic: string, messages: number): void {
    const counter = this.topics.get(topic);
    const after = (counter?.messages ?? 0) + messages;
    this.topics.set(
      topic,
      Object.assign(counter ?? {}, { requests: after, messages: after, bytes: after * 100 }),
    );
  }

  /** Lets time pass with a sample every 10 s, as the server takes them. `each` runs before each sample. */
  pass(ms: number, each: () => void = () => {}): void {
    for (let passed = 0; passed < ms; passed += 10 * SECOND) {
      this.now += 10 * SECOND;
      each();
      this.stats.sample();
    }
  }
}

function rate(within: TrafficWithin | null, ms?: number): number {
  if (within === null) throw new Error('the topic is unknown');
  const period = within('minute', ms);
  return perSecond(period.messages, period);
}

test('rates are known from the first seconds on, and end with the traffic', (t) => {
  const world = new World();
  world.now = 2 * SECOND;
  world.receive('T', 10);
  t.is(rate(world.stats.receivedBy('T')), 5);
  t.is(rate(world.stats.received), 5);
  world.pass(80 * SECOND);
  t.is(rate(world.stats.receivedBy('T')), 0);
  t.is(world.stats.receivedBy('T')?.('hour').messages, 10);
  t.is(world.stats.receivedBy('none'), null);
});

test('many topics are sampled in several turns', (t) => {
  const world = new World();
  for (let i = 0; i < 12_000; i += 1) world.receive(`T${i}`, 1);
  let turns = 0;
  for (let sample = 0; sample < 8; sample += 1) {
    world.pass(10 * SECOND);
    for (; world.laterTurns.length > 0; turns += 1) world.laterTurns.shift()?.();
  }
  t.is(turns, (8 * 12_000) / SAMPLED_PER_TURN);
  t.is(rate(world.stats.receivedBy('T11999')), 0);
});

test('the consumer groups of a topic are sampled in several turns too', (t) => {
  const world = new World();
  const groups = Array.from({ length: 3 * SAMPLED_PER_TURN }, (_, at) => `group_${at}`);
  world.receive('T', 1);
  for (const group of groups) world.stats.addPulled('T', group, 1, 100);
  world.now = 10 * SECOND;
  world.stats.sample();
  let turns = 0;
  for (; world.laterTurns.length > 0; turns += 1) world.laterTurns.shift()?.();
  t.is(turns, 3);
  world.now = 20 * SECOND;
  t.true(groups.every((group) => world.stats.pulledBy('T', group)('minute', 10 * SECOND).messages === 0));
});

test('each window covers its own time', (t) => {
  const world = new World();
  world.pass(2 * HOUR, () => world.receive('T', 10));
  const within = world.stats.receivedBy('T');
  t.is(rate(within, 10 * SECOND), 1);
  t.is(rate(within), 1);
  t.deepEqual(within?.('minute'), { ms: 60 * SECOND, requests: 60, messages: 60, bytes: 6_000 });
  t.is(within?.('hour').messages, 3_600);
  t.is(within?.('day').messages, 7_200);
  world.pass(24 * HOUR);
  t.is(within?.('day').messages, 0);
});

test('a topic that was created again starts from zero', (t) => {
  const world = new World();
  world.receive('T', 100);
  world.pass(20 * SECOND);
  world.stats.addPulled('T', 'g', 100, 1);
  world.pass(80 * SECOND);
  world.topics.delete('T');
  world.incarnation += 1;
  world.receive('T', 3);
  t.is(world.stats.receivedBy('T')?.('minute').messages, 3);
  t.is(world.stats.receivedBy('T')?.('day').messages, 3);
  t.is(world.stats.pulledBy('T', 'g')('day').messages, 0);
  world.stats.addPulled('T', 'g', 2, 1);
  t.is(world.stats.pulledBy('T', 'g')('day').messages, 2);
});

test('pulls are counted by topic and group, until the pair is idle for a day', (t) => {
  const world = new World();
  world.receive('T', 40);
  world.stats.addPulled('T', 'g', 30, 3_000);
  world.stats.addPulled('T', 'g', 10, 1_000);
  world.stats.addPulled('T', 'h', 1, 1);
  world.stats.addMissed();
  world.now = 10 * SECOND;
  t.deepEqual(world.stats.pulledBy('T', 'g')('minute'), {
    ms: 10 * SECOND,
    requests: 2,
    messages: 40,
    bytes: 4_000,
  });
  t.is(world.stats.pulledBy('U', 'g')('minute').messages, 0);
  t.is(world.stats.pulled('minute').messages, 41);
  t.is(world.stats.missed('minute').requests, 1);
  world.pass(26 * HOUR);
  t.is(world.stats.pulledBy('T', 'g')('day').messages, 0);
});

for (const [what, change] of [
  ['deleted', (world: World) => world.topics.delete('old')],
  ['created again', (world: World) => (world.incarnation += 1)],
] as const) {
  test(`the pairs of a topic that was ${what} make room for others`, (t) => {
    const world = new World();
    for (const topic of ['old', 'new']) world.receive(topic, 1);
    const pullNew = (): number => {
      world.pass(10 * SECOND);
      while (world.laterTurns.length > 0) world.laterTurns.shift()?.();
      world.stats.addPulled('new', 'g', 1, 1);
      return world.stats.pulledBy('new', 'g')('minute').messages;
    };
    for (let i = 0; i < 20_000; i += 1) world.stats.addPulled('old', `g${i}`, 1, 1);
    t.is(pullNew(), 0);
    change(world);
    t.is(pullNew(), 1);
  });
}

test('counts at midnight', (t) => {
  const world = new World();
  world.receive('T', 5);
  world.pass(24 * HOUR);
  world.receive('T', 7);
  t.deepEqual(world.stats.days.received, { now: 12, today: 5, yesterday: 0 });
  world.pass(24 * HOUR);
  world.receive('T', 1);
  t.deepEqual(world.stats.days.received, { now: 13, today: 12, yesterday: 5 });
  t.is(world.stats.days.pulled.now, 0);
});
