import test from 'ava';
import type { RouteLookup, TopicRoute } from '../../src/network/route-cache.ts';
import { RouteFinder, type RouteFinderPorts } from '../../src/producer/route-finder.ts';

const queues = [{ topic: 'Orders', brokerName: 'broker-a', queueId: 0 }];
const route: TopicRoute = {
  topic: 'Orders',
  publishQueues: queues,
  subscribeQueues: queues,
  keyQueues: queues,
};

/** The brokers register just after the first lookup. An attempt to create the topic fails, because the ports for it are missing. */
function findAfter(registered: RouteLookup): Promise<TopicRoute> {
  let known: RouteLookup = { route: null, absent: new Map() };
  const routes = {
    peek: () => null,
    lookUp: () => Promise.resolve(known),
    refreshForCreation: () => {
      known = registered;
      return Promise.resolve({ ...route });
    },
  };
  const core = { routes, heartbeatNew: () => null, search: (find: unknown) => ({ find }) };
  return new RouteFinder({ core } as unknown as RouteFinderPorts).find('Orders', Infinity, null);
}

test('a topic is not created again while a name server learns of the brokers', async (t) => {
  t.is(await findAfter({ route, absent: new Map() }), route);
  await t.throwsAsync(findAfter({ route: null, absent: new Map([['broker-b', 1]]) }), {
    message: /are down: broker-b/,
  });
});
