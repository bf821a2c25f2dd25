import test from 'ava';
import { Cluster, IDS } from '../driver-cluster.ts';

/** n1 leads. These members have its whole log, but apply nothing until `catchUp` is called. */
async function withLagging(...ids: string[]): Promise<{ cluster: Cluster; catchUp: () => void }> {
  const cluster = new Cluster(1, { preferredLeader: 'n1', caughtUpLagMax: 10, preferredReturnMs: 500 });
  await cluster.awaitLeader(2_000);
  await cluster.run(300);
  const held: (() => void)[] = [];
  for (const id of ids) {
    const { machine } = cluster.member(id);
    const apply = machine.apply.bind(machine);
    machine.apply = (entries) => void held.push(() => apply(entries));
  }
  for (let i = 0; i < 20; i++) cluster.propose('n1', `text ${i}`);
  await cluster.run(500);
  return { cluster, catchUp: () => held.splice(0).forEach((apply) => apply()) };
}

function preferN2(cluster: Cluster, drained: string[]): void {
  for (const id of IDS) cluster.driver(id).setPlacement({ preferredLeader: 'n2', drained });
}

test('leadership returns to the preferred leader only when that has applied its log', async (t) => {
  const { cluster, catchUp } = await withLagging('n2');
  preferN2(cluster, []);
  await cluster.run(4_000);
  t.is(cluster.leader(), 'n1');
  catchUp();
  await cluster.until('n2 leads', () => cluster.leader() === 'n2', 2_000);
});

test('a drained leader passes over a follower that is far behind in applying', async (t) => {
  const { cluster } = await withLagging('n2');
  preferN2(cluster, ['n1']);
  await cluster.run(4_000);
  t.is(cluster.leader(), 'n3');
});

test('a drained leader hands over although all followers are far behind in applying', async (t) => {
  const { cluster } = await withLagging('n2', 'n3');
  preferN2(cluster, ['n1']);
  await cluster.run(2_000);
  t.regex(cluster.leader() ?? '', /n2|n3/);
});

test('a follower that is far behind in applying obeys a leader that has no better successor', async (t) => {
  const { cluster } = await withLagging('n2', 'n3');
  t.like(cluster.status('n1').progress, { n2: { acceptsLeadership: false } });
  cluster.driver('n1').transferLeadership('n2');
  await cluster.until('n2 leads', () => cluster.leader() === 'n2', 200);
});
