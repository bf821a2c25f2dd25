import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import type { LeaseSource } from '../../src/leases/lease-source.ts';
import { Standby } from '../../src/leases/standby.ts';

/** A source for each broker group in the list. They add what they send to `sent`. */
function sourcesIn(brokerNames: readonly string[], confirms: boolean, sent: string[]): LeaseSource[] {
  return brokerNames.map((brokerName) => {
    const source: Pick<LeaseSource, 'brokerName' | 'waitsAt' | 'cancel' | 'setStandby'> = {
      brokerName,
      waitsAt: [brokerName],
      cancel: () => void sent.push(`${brokerName} cancel`),
      setStandby: (isOn) => {
        sent.push(`${brokerName} ${isOn ? 'on' : 'off'}`);
        return Promise.resolve(confirms);
      },
    };
    return source as LeaseSource;
  });
}

test('a broker group is told once about all waiting requests, and a single one is cancelled', async (t) => {
  const sent: string[] = [];
  const sources = sourcesIn(['a', 'a', 'a', 'b'], true, sent);
  const standby = new Standby();
  standby.begin(sources);
  await turn();
  t.deepEqual(
    sources.map((source) => standby.covers(source)),
    [true, true, true, false],
  );
  standby.end();
  t.deepEqual(sent, ['a on', 'b cancel', 'a off']);
});

test('requests are cancelled if their broker does not confirm the standby', async (t) => {
  const sent: string[] = [];
  const standby = new Standby();
  standby.begin(sourcesIn(['a', 'a'], false, sent));
  await turn();
  t.false(standby.isOn);
  t.deepEqual(sent, ['a on', 'a cancel', 'a cancel']);
});
