import { mentions, recentChanges } from '@ledgermq/admin';
import { ledgermq } from '@ledgermq/client/internal';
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
      return { ...pageOf(found, query), completeSince, command: ledgermq('changes', ...flagsOf({ search })) };
    },
  }),
];
