import test from 'ava';
import type { BrokerConnections } from '../../src/network/broker-connections.ts';
import type { NameServers } from '../../src/network/name-servers.ts';
import { ReplicaChoice } from '../../src/network/replica-choice.ts';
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
