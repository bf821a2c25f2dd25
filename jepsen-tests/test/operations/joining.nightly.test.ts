import { text } from 'node:stream/consumers';
import { adminRequest } from '@ledgermq/cluster';
import { until } from '@ledgermq/harness';
import { clientOptions, startCluster } from '@ledgermq/harness/cluster';
import { decodeClusterView, type ClusterView } from '@ledgermq/protocol';
import test from 'ava';
import { CheckedLoad } from './checked-load.ts';

const TOKEN = 'the-token-of-this-cluster';

test('with TLS and access control, a node joins, takes the place of another and gets a new group, under load', async (t) => {
  const cluster = await startCluster(
    { nodes: 3, groups: 1, secured: true, broker: { adminToken: TOKEN } },
    t,
  );
  const load = await CheckedLoad.start(t, clientOptions(cluster));
  const nodes = [...cluster.layout.nodes, await cluster.addNode('n4')];
  const ask = async (id: string, route: string, body?: object): Promise<{ code: number; text: string }> => {
    const [method, path = ''] = route.split(' ');
    const response = await adminRequest(nodes.find((node) => node.id === id)?.adminAddress ?? '', path, {
      ...{ method, timeoutMs: 10_000, tls: cluster.clientTls },
      headers: { authorization: `Bearer ${TOKEN}`, ...(body && { 'content-type': 'application/json' }) },
      ...(body && { body: JSON.stringify(body) }),
    });
    return { code: response.statusCode ?? 0, text: await text(response) };
  };
  const answers = (code: number, ...request: Parameters<typeof ask>): Promise<boolean> =>
    until(async () => (await ask(...request)).code === code, `${code} for ${request[1]} at ${request[0]}`);
  const membersAt = async (id: string, group: number): Promise<ClusterView['groups'][number]['members']> =>
    decodeClusterView((await ask(id, 'GET /cluster')).text)?.groups[group]?.members ?? [];
  const opened = (group: number, ids: string): Promise<boolean> =>
    until(async () => {
      const members = await membersAt('n2', group);
      return members.map(({ id, listenAddress }) => listenAddress && id).join() === ids;
    }, `${ids} have their replicas`);

  t.is((await ask('n4', 'GET /readyz')).code, 200);
  const addresses = new RegExp(nodes.flatMap((node) => [node.peerAddress, node.adminAddress]).join('|'));
  t.regex((await ask('n1', 'GET /cluster')).text, addresses);
  const anonymous = { timeoutMs: 10_000, tls: cluster.clientTls };
  const shown = await text(await adminRequest(nodes[0]?.adminAddress ?? '', '/cluster', anonymous));
  t.is(decodeClusterView(shown)?.groups.length, 1);
  t.notRegex(shown, addresses);
  await answers(202, 'n1', 'POST /groups/broker-a/members', { voters: ['n1', 'n2', 'n3'], learners: ['n4'] });
  await opened(0, 'n1,n2,n3,n4');
  await answers(200, 'n4', 'GET /readyz');
  await answers(202, 'n1', 'POST /groups/broker-a/members', { voters: ['n1', 'n2', 'n4'] });
  await answers(202, 'n2', 'DELETE /nodes/n3');
  await answers(503, 'n3', 'GET /readyz');
  t.regex((await ask('n3', 'GET /readyz')).text, /n3 was removed/);
  await load.progress();

  await answers(202, 'n4', 'POST /groups', { brokerName: 'broker-b', members: ['n1', 'n2', 'n4'] });
  await opened(1, 'n1,n2,n4');
  t.is(new Set((await membersAt('n2', 1)).map(({ listenAddress }) => listenAddress)).size, 3);
  await cluster.killNode('n4');
  await cluster.startNode('n4');
  await answers(200, 'n4', 'GET /readyz');
  await answers(202, 'n1', 'POST /groups/broker-a/leader', { to: 'n4' });
  await answers(200, 'n4', 'GET /leader?group=broker-a');
  await load.progress();

  await load.finish();
  t.is((await ask('n1', 'DELETE /groups/broker-b')).code, 202);
  await answers(404, 'n4', 'GET /leader?group=broker-b');
  t.is((await ask('n1', 'DELETE /groups/broker-c')).code, 404);
});
