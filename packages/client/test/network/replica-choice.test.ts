import test from 'ava';
import type { BrokerConnections } from '../../src/network/broker-connections.ts';
import type { NameServers } from '../../src/network/name-servers.ts';
import { ReplicaChoice, replicasInOrder } from '../../src/network/replica-choice.ts';
import { RouteCache } from '../../src/network/route-cache.ts';

test('a master that is cut off is doubted, and avoided until it is connected or no other replica is', (t) => {
  const doubted: string[] = [];
  const connected = new Set(['follower']);
  const routes = new RouteCache({ doubtMaster: (_, address) => void doubted.push(address) } as NameServers);
  const connections = {
    isSilent: () => false,
    peek: (address: string) => (connected.has(address) ? {} : null),
  };
  const choice = new ReplicaChoice(routes, connections as unknown as BrokerConnections, 'a');
  const afterRefresh = (): string | null => {
    const brokerAddrs = new Map(['master', 'follower'].entries());
    routes.learnAddresses([{ cluster: 'C', brokerName: 'a', brokerAddrs } as never]);
    return choice.next();
  };
  t.is(afterRefresh(), 'master');
  for (const address of ['master', 'follower']) choice.failed(address);
  t.deepEqual([doubted, afterRefresh()], [['master'], 'follower']);
  connected.add('master');
  t.is(afterRefresh(), 'master');
  choice.failed('master');
  connected.clear();
  t.is(afterRefresh(), 'master');
});

test('the last forwarder comes first only while the route has no master', (t) => {
  const routes = new RouteCache({} as NameServers);
  const connections = { isSilent: () => false } as unknown as BrokerConnections;
  const orderWith = (addresses: Record<number, string>): readonly string[] => {
    const brokerAddrs = new Map(Object.entries(addresses).map(([id, address]) => [Number(id), address]));
    routes.learnAddresses([{ cluster: 'c', brokerName: 'a', brokerAddrs } as never]);
    return replicasInOrder(routes, connections, 'a');
  };
  routes.noteForwarder('a', 'n3');
  t.deepEqual(orderWith({ 2: 'n2', 3: 'n3' }), ['n3', 'n2']);
  t.deepEqual(orderWith({ 0: 'n1', 2: 'n2', 3: 'n3' }), ['n1', 'n2', 'n3']);
  routes.noteForwarder('a', 'n3');
  t.deepEqual(orderWith({ 1: 'n1', 2: 'n2', 3: 'n3' }), ['n1', 'n2', 'n3']);
});
