import test from 'ava';
import { RouteFinder, type RouteFinderPorts } from '../../src/producer/route-finder.ts';

test('the topic of a stopped broker group is not created while a name server learns of the brokers', async (t) => {
  const absent = new Map<string, number>();
  const routes = {
    peek: () => null,
    lookUp: () => Promise.resolve({ route: null, absent: new Map(absent) }),
    refreshForCreation: () => {
      absent.set('broker-b', 1);
      return Promise.resolve({ publishQueues: [{ topic: 'Orders', brokerName: 'broker-a', queueId: 0 }] });
    },
  };
  const core = { routes, config: { credentials: null }, search: (find: unknown) => ({ find }) };
  const requests = { request: () => t.fail('the topic is created') };
  const finder = new RouteFinder({ core, requests } as unknown as RouteFinderPorts);
  await t.throwsAsync(finder.find('Orders', Infinity, null), { message: /are down: broker-b/ });
});
