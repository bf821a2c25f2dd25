import test from 'ava';
import { silentLogger } from '@ledgermq/platform';
import { Gateway } from '../src/gateway.ts';
import { HeldRequests, type HeldRequest } from '../src/relay/held-requests.ts';

const BYTES = Buffer.alloc(1);

function request(opaque: number, oneway: boolean): HeldRequest {
  return { code: 310, opaque, serializeType: 0, oneway, bytes: BYTES, arrivedAt: 0, link: null };
}

test('one client can have 65,536 requests pending, one-way requests included', (t) => {
  const requests = new HeldRequests();
  for (let opaque = 1; opaque < 65_536; opaque += 1) requests.add(request(opaque, opaque % 2 === 0));
  t.false(requests.full);
  requests.add(request(65_536, false));
  t.true(requests.full);
  requests.take(65_536);
  t.false(requests.full);
});

test('a request keeps its place while thousands of others come and go', (t) => {
  const requests = new HeldRequests();
  for (let opaque = 1; opaque <= 5_000; opaque += 1) {
    requests.add(request(opaque, false));
    if (opaque % 2_000 !== 1) requests.take(opaque);
  }
  t.deepEqual(
    requests.of(null).map(({ opaque }) => opaque),
    [1, 2_001, 4_001],
  );
});

test('clients may use a quarter of the memory budget, within limits', (t) => {
  const MIB = 2 ** 20;
  const limitOf = (mib: number): number =>
    new Gateway([], { logger: silentLogger, memoryBudgetBytes: mib * MIB }).figures.memory.bytesMax / MIB;
  t.deepEqual([256, 512, 1_024, 65_536].map(limitOf), [80, 128, 256, 512]);
});
