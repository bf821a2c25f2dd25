import test from 'ava';
import { ServedCluster } from './served-cluster.ts';

const KEYED = { properties: 'UNIQ_KEY\u0001AC110001000118B4AAC27C1E2B3C0000\u0002' };
const KEYLESS = { properties: '' };

test('a client that closes its connection while a send waits before the log may retry its last sends', async (t) => {
  const served = await ServedCluster.start();
  const [client, other] = [served.connect('n1'), served.connect('n1')];
  await served.send(client, KEYED);
  for (let i = 0; i < 8; i += 1) served.post(other, { ...KEYLESS, queueId: 1 }, 'x'.repeat(500_000));
  served.post(client, KEYLESS);
  served.end(client);
  await served.cluster.pass(500);
  t.is(await served.send(served.connect('n1'), KEYED), 0);
});
