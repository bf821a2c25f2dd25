import { KEY_INDEX_BUILDING, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import type { Cluster } from '../../src/admin/cluster.ts';
import { refusalBy } from '../../src/admin/errors.ts';
import { Gaps } from '../../src/admin/gaps.ts';
import { Messages } from '../../src/admin/messages/messages.ts';

test('a search in several topics returns what an incomplete index has, and names the gap', async (t) => {
  const refusal = refusalBy('broker-a', { code: ResponseCode.SYSTEM_ERROR, remark: KEY_INDEX_BUILDING });
  const query = (_brokers: unknown, { header }: { header: Record<string, string> }): Promise<string[]> =>
    header['topic'] === 'orders' ? Promise.resolve(['found']) : Promise.reject(refusal);
  const cluster = { query } as unknown as Cluster;
  const gaps = new Gaps(cluster);
  const search = {
    topics: ['other', 'orders'],
    key: 'k',
    uniqueKey: true,
    itemOf: String,
    onDenied: () => t.fail(),
  };
  t.deepEqual(await new Messages(cluster, null as never).search(search, gaps, ['broker-a']), ['found']);
  t.deepEqual(gaps.list, [{ source: 'broker-a', reason: refusal.message }]);
});
