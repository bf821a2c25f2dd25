import test from 'ava';
import type { Lease } from '../../src/leases/lease.ts';
import { OutputIds, type Output } from '../../src/leases/output-ids.ts';

const ORIGIN = '7F00000100002A9F0000000000001000';
const OUTPUT = { topic: 'T', flag: 0, sysFlag: 0, properties: '', uniqKey: 'X', body: Buffer.from('x') };

/** The id of an output of one message, as it comes from its topic or, with properties, from the retry topic. */
function idOf(resetAt: number, copy: Record<string, string> | null = null, place = 'F'): string {
  const properties = new Map(copy === null ? [] : Object.entries({ ORIGIN_MESSAGE_ID: ORIGIN, ...copy }));
  const offsetMsgId = copy === null ? ORIGIN : place.repeat(32);
  const message = { topic: 'orders', msgId: 'A', bornTimestamp: 1, bornHost: 'h', offsetMsgId, properties };
  const lease = { message, resetAt, isFromRetryTopic: copy !== null } as unknown as Lease;
  return new OutputIds('g', lease).lasting(OUTPUT as unknown as Output).uniqKey;
}

test('the attempts of one delivery give an output one id, and each reset, resend or replay another', (t) => {
  const passes = (): string[] => [
    ...[0, 1, 2].map((resetAt) => idOf(resetAt)),
    ...['a', 'b'].flatMap((id) => [idOf(0, { DLQ_RESENT_ID: ORIGIN }, id), idOf(0, { LEDGERMQ_REPLAY: id })]),
  ];
  t.is(new Set(passes()).size, 7);
  t.deepEqual(passes(), passes());
  t.is(idOf(0, {}), idOf(0), 'a retry that has moved to the retry topic');
});
