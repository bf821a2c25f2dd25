import { RecentChanges, UserStore } from '@ledgermq/access';
import { SystemClock, SystemRandom } from '@ledgermq/platform';
import test from 'ava';
import type { ClusterNews } from '../../../src/node/threads/thread-calls.ts';
import { ThreadedGroups, type ThreadedGroupsPorts } from '../../../src/node/threads/threaded-groups.ts';

/** Two threads of a node in a cluster of three groups. Returns what each is told after the node has hosted these groups in turn. */
function sharesAfter(...steps: string[][]) {
  const told: Record<string, number>[] = [];
  const state = { hosted: [] as { brokerName: string }[] };
  const groups = new ThreadedGroups(2, {
    clock: new SystemClock(),
    cluster: { state, topology: { file: {}, groups: ['a', 'b', 'c'], facts: { all: () => [] } } },
    users: { store: new UserStore({ keys: null, random: new SystemRandom() }) },
    changes: new RecentChanges(),
    peers: { watchVersions: () => undefined },
    spawn: ({ number }: { number: number }) => ({
      port: {
        on: () => undefined,
        postMessage({ m: method, a: [news] }: { m: string; a: [ClusterNews] }) {
          if (method === 'follow') told[number - 1] = Object.fromEntries(news.shares);
        },
      },
    }),
  } as unknown as ThreadedGroupsPorts);
  for (const names of steps) {
    state.hosted = names.map((brokerName) => ({ brokerName }));
    groups.follow();
  }
  return told;
}

test('the groups of the start divide the threads and all memory', (t) => {
  t.deepEqual(sharesAfter(['a', 'b']), [{ a: 1 / 2 }, { b: 1 / 2 }]);
});

test('a node that starts without replicas leaves memory for all groups', (t) => {
  t.deepEqual(sharesAfter([], ['a'], ['a', 'b', 'c']), [{ a: 1 / 3, c: 1 / 3 }, { b: 1 / 3 }]);
});

test('a name keeps its thread when its group is created again', (t) => {
  t.deepEqual(sharesAfter(['a', 'b'], [], ['b']), [{}, { b: 1 / 3 }]);
});
