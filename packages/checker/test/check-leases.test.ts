import test from 'ava';
import { checkHistory, HistoryRecorder } from '../src/index.ts';

const QUEUE = 'broker-a/T/0';

/** The deliveries and settlements of one group, in virtual time. Message `mN` has the offset N. */
class Story {
  #now = 0;
  readonly #recorder = new HistoryRecorder({ clock: () => this.#now * 1e6 });

  wait(ms: number): this {
    this.#now += ms;
    return this;
  }

  deliver(offset: number, times: number, outcome: 'ok' | 'fail' = 'ok', key: string | null = null): this {
    const message = { group: 'g', client: 'c', queue: QUEUE, offset, id: `m${offset}`, times, key };
    this.#recorder.invoke('deliver', message)[outcome]([]);
    return this;
  }

  settle(times: number, action: string, ms = 0, outcome: 'ok' | 'fail' | 'info' = 'ok'): this {
    this.#recorder.invoke('settle', { group: 'g', topic: 'T', id: 'm0', times, action, ms })[outcome]([]);
    return this;
  }

  /** The request takes 100 ms. */
  receive(times: number, leaseMs = 0, more: object = {}): this {
    const lease = {
      group: 'g',
      id: 'm0',
      times,
      askedAt: this.#now + 1,
      until: this.#now + leaseMs,
      ...more,
    };
    this.wait(100).#recorder.invoke('receive', lease).ok(null);
    return this;
  }

  acknowledgeLate(): this {
    this.#recorder.invoke('settle', { group: 'g', topic: 'T', id: 'm0', times: 0, action: 'ack' }).ok('late');
    return this;
  }

  changeOver(offset: number): this {
    this.#recorder.mark('checker', 'changeover', { group: 'g', queue: QUEUE, offset });
    return this;
  }

  fill(id: string, outcome: 'ok' | 'info' = 'ok'): this {
    this.#recorder.invoke('fill', { topic: 'D', id })[outcome]([]);
    return this;
  }

  /** The message is the first of its incarnation. */
  take(id: string): this {
    this.#recorder.invoke('take', { topic: 'D' }).ok([[0, id]]);
    return this;
  }

  acknowledgeDeleted(result: 'done' | 'stale'): this {
    this.#recorder.invoke('ack-deleted', { topic: 'D' }).ok([[0, result]]);
    return this;
  }

  drop(outcome: 'ok' | 'fail' | 'info' = 'ok'): this {
    this.#recorder.invoke('drop', { topic: 'D' })[outcome]([]);
    return this;
  }

  anomalies(): string[] {
    return [...checkHistory(this.#recorder.records).leases.counts.keys()];
  }
}

test('only an acknowledgement that succeeded forbids later deliveries', (t) => {
  const after = (outcome: 'ok' | 'fail' | 'info'): string[] =>
    new Story().deliver(0, 0).settle(0, 'ack', 0, outcome).deliver(0, 1).anomalies();
  t.deepEqual([after('ok'), after('fail'), after('info')], [['acknowledged-redelivered'], [], []]);
});

test('one delivery may be under way at a late acknowledgement', (t) => {
  const story = new Story().deliver(0, 0).acknowledgeLate().deliver(0, 1);
  t.deepEqual(story.anomalies(), []);
  t.deepEqual(story.deliver(0, 2).anomalies(), ['acknowledged-redelivered']);
});

test('an earlier delivery may reach its client after the acknowledgement of a later one', (t) => {
  t.deepEqual(new Story().deliver(0, 1).settle(1, 'ack').deliver(0, 0).anomalies(), []);
});

test('a retry may be late, but not early', (t) => {
  const after = (ms: number): string[] =>
    new Story().deliver(0, 0, 'fail').settle(0, 'retry', 1000).wait(ms).deliver(0, 1).anomalies();
  t.deepEqual([after(900), after(1000), after(60_000)], [['leased-early'], [], []]);
});

test('a lease must not be extended when the message has its next one', (t) => {
  const story = (outcome: 'ok' | 'fail'): string[] =>
    new Story().deliver(0, 0).deliver(0, 1).wait(5000).settle(0, 'extend', 1000, outcome).anomalies();
  t.deepEqual([story('ok'), story('fail')], [['leased-early'], []]);
});

test('a lease hides its message until it ends or is given back', (t) => {
  const leased = (): Story => new Story().receive(0, 1000);
  t.deepEqual(leased().receive(1).anomalies(), ['leased-early']);
  t.deepEqual(leased().wait(900).receive(1).anomalies(), []);
  t.deepEqual(leased().settle(0, 'extend', 5000).settle(0, 'retry', 0, 'info').receive(1).anomalies(), []);
});

test('a handle may be rejected only after its lease', (t) => {
  const after = (ms: number): string[] =>
    new Story().receive(0, 1000).wait(ms).settle(0, 'ack', 0, 'fail').anomalies();
  t.deepEqual([after(500), after(900)], [['lease-refused'], []]);
});

test('only a released delivery is not counted', (t) => {
  const after = (action: string): string[] =>
    new Story().receive(0).settle(0, action).receive(0, 0, { lease: 1 }).anomalies();
  t.deepEqual([after('retry'), after('release')], [['miscounted-delivery'], []]);
});

test('only a request from before an acknowledgement may get the message', (t) => {
  const after = (askedAt: number): string[] =>
    new Story().receive(0).acknowledgeLate().receive(1, 0, { askedAt }).anomalies();
  t.deepEqual([after(100), after(101)], [[], ['acknowledged-redelivered']]);
});

test('a key does not return to a message that it has passed', (t) => {
  const story = new Story()
    .receive(0)
    .deliver(0, 0, 'ok', 'a')
    .receive(0, 0, { id: 'm1' })
    .deliver(1, 0, 'ok', 'a');
  t.deepEqual(story.anomalies(), []);
  t.deepEqual(story.receive(1).deliver(0, 1, 'ok', 'a').anomalies(), ['key-overtaken']);
});

test('after a changeover only messages from the offset on are delivered', (t) => {
  const next = (offset: number): string[] =>
    new Story().deliver(0, 0).deliver(1, 0).changeOver(1).deliver(offset, 0).anomalies();
  t.deepEqual([next(0), next(1)], [['acknowledged-redelivered'], []]);
});

test('a failed message holds back those of its key only', (t) => {
  const next = (key: string): string[] =>
    new Story().deliver(0, 0, 'fail', 'a').deliver(1, 0, 'ok', key).deliver(0, 1, 'ok', 'a').anomalies();
  t.deepEqual([next('a'), next('b')], [['key-overtaken'], []]);
});

test('only a deletion that succeeded forbids handing out the messages of its topic', (t) => {
  const after = (outcome: 'ok' | 'fail' | 'info'): string[] =>
    new Story().fill('old').take('old').drop(outcome).take('old').anomalies();
  t.deepEqual([after('ok'), after('fail'), after('info')], [['outlived-deletion'], [], []]);
});

test('a send with an unknown outcome may arrive in a later incarnation, but only in one', (t) => {
  const story = new Story().fill('late', 'info').drop().take('late').drop();
  t.deepEqual(story.anomalies(), []);
  t.deepEqual(story.take('late').anomalies(), ['outlived-deletion']);
});

test('a handle of a deleted topic must not settle a new message, whatever the broker answers', (t) => {
  const after = (result: 'done' | 'stale'): Story =>
    new Story().fill('old').take('old').drop().fill('new').take('new').acknowledgeDeleted(result);
  t.deepEqual(after('stale').take('new').drop().anomalies(), []);
  t.deepEqual(after('done').anomalies(), ['outlived-deletion']);
  t.deepEqual(after('stale').drop().anomalies(), ['unseen']);
});

test('a new topic must hand out its messages, unless an earlier deletion may have arrived late', (t) => {
  const after = (outcome: 'fail' | 'info'): string[] =>
    new Story().drop(outcome).drop().fill('new').drop().anomalies();
  t.deepEqual([after('fail'), after('info')], [['unseen'], []]);
});
