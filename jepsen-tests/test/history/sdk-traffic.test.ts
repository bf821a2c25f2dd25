import test from 'ava';
import { SdkTraffic, type Outcome } from '../../src/grpc/sdk-traffic.ts';

/** Each letter is a message. `a` and `b` were sent with one message group. */
function typesOf(stored: string, consumed: string, more: Partial<Outcome> = {}): string[] {
  const traffic = new SdkTraffic('T');
  for (const body of 'ab') traffic.sent(body, 'key', true);
  const entries = stored.split('').map((id, offset) => [offset, id] as const);
  const anomalies = traffic.anomalies({
    stored: [{ queue: 'broker-a/T/0', node: 'master', logStart: 0, entries }],
    consumed: { G: consumed.split('') },
    keepsMessages: true,
    isOrdered: true,
    ...more,
  });
  return anomalies.map(({ type }) => type);
}

test('the checker finds loss, duplicates and disorder in the traffic of an SDK', (t) => {
  t.deepEqual(typesOf('ab', 'ab'), []);
  t.deepEqual(typesOf('a', 'ab'), ['lost-suffix']);
  t.true(typesOf('abb', 'ab').includes('duplicate'));
  t.deepEqual(typesOf('ab', 'a'), ['unseen']);
  t.deepEqual(typesOf('ab', ''), ['unseen']);
  t.deepEqual(typesOf('ab', 'abb'), ['redelivered']);
  t.deepEqual(typesOf('ab', 'ba'), ['key-overtaken']);
  t.deepEqual(typesOf('ab', 'ba', { isOrdered: false }), []);
});

test('the messages of a retired broker group must reach an SDK once and in order', (t) => {
  const retired = { keepsMessages: false };
  t.deepEqual(typesOf('b', 'ab', retired), []);
  t.deepEqual(typesOf('', 'a', retired), ['unseen']);
  t.deepEqual(typesOf('', 'aab', retired), ['redelivered']);
  t.deepEqual(typesOf('b', 'ba', retired), ['key-overtaken']);
});
