import { mentions, recentChanges, type ClusterChange } from '@ledgermq/admin';
import { ledgermq } from '@ledgermq/client/internal';
import { createOffsetMsgId, type ClusterInfo } from '@ledgermq/protocol';
import { isIP } from 'node:net';
import { flagsOf } from '../messages/summary.ts';
import { pageOf } from '../paging.ts';
import { route, type Route } from '../route.ts';
import { Changes, ChangesQuery } from '../schemas/changes.ts';

export const changeRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/changes',
    id: 'listChanges',
    summary: 'The latest administrative changes in the audit logs of all nodes, the newest first',
    query: ChangesQuery,
    answer: Changes,
    async handle({ query, caller, gaps }) {
      const { search } = query;
      const { changes, completeSince, missing } = await recentChanges(caller.cluster);
      gaps.add(...missing);
      const found = search === undefined ? changes : changes.filter((change) => mentions(change, search));
      const { items, total } = pageOf(found, query);
      const { brokerAddrTable } = await caller.cluster.info();
      return {
        items: items.map((change) => ({ ...change, messageId: messageIdOf(change, brokerAddrTable) })),
        total,
        completeSince,
        command: ledgermq('changes', ...flagsOf({ search })),
      };
    },
  }),
];

/** An id has the log address, and an address of the broker group. */
function messageIdOf(
  { resource, brokerName }: ClusterChange,
  brokers: ClusterInfo['brokerAddrTable'],
): string | null {
  const [, offset] = /^(?:Timer|Transaction):(\d+)$/.exec(resource ?? '') ?? [];
  const [address = ''] = brokers.get(brokerName ?? '')?.brokerAddrs.values() ?? [];
  const [, host = '', port] = /^\[?(.*?)]?:(\d+)$/.exec(address) ?? [];
  return offset === undefined || isIP(host) === 0
    ? null
    : createOffsetMsgId(host, Number(port), Number(offset));
}
