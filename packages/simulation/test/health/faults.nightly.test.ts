import { addBrokerGroup, execute } from '@ledgermq/admin';
import { Administration, Cluster, Users } from '@ledgermq/client/internal';
import { plainTopic } from '@ledgermq/protocol';
import test, { type ExecutionContext } from 'ava';
import { ADMINISTRATOR } from '../../src/workload/user-client.ts';
import type { Session } from '../../src/world/terminal.ts';
import { ALL, ASKING, Fleet, stateOf, TOPIC, type Member } from './fleet.ts';

/** A lease that does not outlast an outage has a warning of its own, because work is aborted or repeated. */
const LEASES_LOST = [
  'the lease of a running handler was lost',
  'leases could not be settled, so their messages may be delivered again',
];

/** Each member is in this state, and has logged one warning that matches, by this time. */
function told(
  t: ExecutionContext,
  members: readonly Member[],
  state: string,
  text: RegExp,
  by: number,
): void {
  for (const member of members) {
    const { kind, warnings, recoveries } = member;
    const note = `${kind}: ${JSON.stringify(warnings)}`;
    t.deepEqual(
      [stateOf(member), member.changes.at(-1), warnings.length, recoveries.length],
      [state, state, 1, 0],
      note,
    );
    t.regex(warnings[0]?.text ?? '', text, note);
    t.true((warnings[0]?.at ?? Infinity) <= by, `${note} is later than ${by}`);
  }
}

function recovered(t: ExecutionContext, members: readonly Member[], times: number = 1): void {
  for (const member of members) {
    const { kind, warnings, recoveries } = member;
    const note = `${kind}: ${JSON.stringify([warnings, recoveries])}`;
    t.deepEqual(
      [stateOf(member), member.changes.at(-1), warnings.length, recoveries.length],
      ['running', 'running', times, times],
      note,
    );
  }
}

function setPaused({ cluster }: Fleet, isPaused: boolean): Promise<unknown> {
  return cluster.command(({ admin }) =>
    Promise.all(
      ALL.map((group) => admin.groups.put(group, { consumeEnable: !isPaused }, cluster.world.groups)),
    ),
  );
}

test.serial('a consumer that reaches only the name server names the addresses, and is never ready', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const { world } = cluster;
    const at = world.now;
    const members = fleet.add(ALL, { prepare: (id) => world.network.separate([id], ['n1', 'n2', 'n3']) });
    await cluster.pass(120_000);
    told(
      t,
      members,
      'failing unreachable',
      /cannot reach broker-a at \d+\.\d+\.\d+\.\d+:\d+.*Docker.*brokerIP1/,
      at + 10_000,
    );
    for (const { changes } of members) t.deepEqual(changes, ['failing unreachable']);
    world.network.heal();
    await cluster.pass(8_000);
    recovered(t, members);
  }),
);

const OUTAGES = {
  'the cluster is down': {
    hosts: ['n1', 'n2', 'n3', 'ns1'],
    state: 'failing unreachable',
    text: /connection refused.*the cluster is down/,
  },
  'all nodes are down': {
    hosts: ['n1', 'n2', 'n3'],
    state: 'failing unreachable',
    text: /connection refused.*nodes are down/,
  },
  'a majority is down': {
    hosts: ['n1', 'n2'],
    state: 'failing unavailable',
    text: /no master of broker-a.*most of its nodes/,
  },
  'all nodes are frozen': {
    hosts: ['n1', 'n2', 'n3'],
    state: 'failing unreachable',
    text: /no response.*frozen/,
  },
};

for (const [name, { hosts: ids, state, text }] of Object.entries(OUTAGES)) {
  for (const isIdle of [true, false]) {
    test.serial(
      `one warning and one recovery when ${name} for 35 s (${isIdle ? 'idle' : 'with messages'})`,
      (t) =>
        Fleet.run(async (fleet) => {
          const { cluster } = fleet;
          const { world } = cluster;
          const hosts = world.hosts.filter(({ id }) => ids.includes(id));
          const isFrozen = name.includes('frozen');
          fleet.ignored.push(...LEASES_LOST);
          const members = fleet.add(ALL);
          if (!isIdle) fleet.produce();
          await cluster.pass(20_300);
          const at = world.now;
          for (const host of hosts) host[isFrozen ? 'pause' : 'kill']('kill');
          await cluster.pass(25_000);
          told(t, members, state, text, at + 10_000);
          await cluster.pass(10_000);
          for (const host of hosts) host[isFrozen ? 'resume' : 'start']();
          await cluster.pass(15_000);
          recovered(t, members);
        }),
    );
  }
}

test.serial('without name servers a consumer is degraded, and goes on', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const members = fleet.add(ALL);
    fleet.produce();
    await cluster.pass(5_000);
    const at = cluster.world.now;
    for (const host of cluster.world.nameServers) host.kill('kill');
    await cluster.pass(20_000);
    told(t, members, 'degraded no-name-server', /no name server responded \(\d/, at + 15_000);
    for (const member of members) member.handled = 0;
    await cluster.pass(2_000);
    for (const { kind, handled } of members) t.is(handled > 0, ASKING.includes(kind), kind);
    for (const host of cluster.world.nameServers) host.start();
    await cluster.pass(10_000);
    recovered(t, members);
  }),
);

test.serial('one broker group that is down leaves a consumer degraded, also one that starts meanwhile', (t) =>
  Fleet.run(
    async (fleet) => {
      const { cluster } = fleet;
      await cluster.start('n2');
      await cluster.pass(3_000);
      await cluster.command(({ admin, ports }) =>
        execute(
          addBrokerGroup({ admin, ports, graceMs: 1_000 }, 'broker-b', { nodes: ['n2'], topics: [TOPIC] }),
        ),
      );
      fleet.ignored.push(...LEASES_LOST);
      const early = fleet.add(ALL);
      fleet.produce();
      await cluster.pass(10_000);
      const at = cluster.world.now;
      cluster.world.node('n2').kill('kill');
      await cluster.pass(15_000);
      told(t, early, 'degraded unavailable', /broker-b/, at + 10_000);
      const late = fleet.add(['worker', 'broadcasting']);
      await cluster.pass(10_000);
      told(t, late, 'degraded unavailable', /broker-b is down/, at + 25_000);
      await cluster.start('n2');
      await cluster.pass(10_000);
      recovered(t, fleet.members);
    },
    { founders: 1, groups: 1 },
  ),
);

test.serial('a fault that comes and goes gets two warnings, while the state follows it', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const { network } = cluster.world;
    const members = fleet.add(['worker', 'push']);
    await cluster.pass(3_000);
    for (let i = 0; i < 6; i += 1) {
      network.separate(
        members.map(({ terminal }) => terminal.host.id),
        ['n1', 'n2', 'n3'],
      );
      await cluster.pass(12_000);
      for (const member of members) t.regex(stateOf(member), /^failing/);
      network.heal();
      await cluster.pass(10_000);
      for (const member of members) t.is(stateOf(member), 'running');
    }
    await cluster.pass(60_000);
    recovered(t, members, 2);
  }),
);

test.serial('a consumer whose event loop is mostly blocked still reports an outage', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const members = fleet.add(['worker', 'push']);
    await cluster.pass(3_000);
    for (const node of cluster.world.usedNodes) node.kill('kill');
    for (let i = 0; i < 15; i += 1) {
      for (const { terminal } of members) terminal.host.pause();
      await cluster.pass(3_000);
      for (const { terminal } of members) terminal.host.resume();
      await cluster.pass(10);
    }
    told(t, members, 'failing unreachable', /connection refused/, cluster.world.now);
  }),
);

test.serial('a consumer starts while its group is paused, says so, and goes on afterwards', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    await setPaused(fleet, true);
    fleet.produce();
    const at = cluster.world.now;
    const members = fleet.add(ALL);
    await cluster.pass(60_000);
    told(t, members, 'waiting paused', /^the consumer group is paused/, at + 3_000);
    for (const { startError, handled } of members) t.deepEqual([startError, handled], [null, 0]);
    await setPaused(fleet, false);
    await cluster.pass(5_000);
    recovered(t, members);
    for (const { kind, handled } of members) t.is(handled > 0, ASKING.includes(kind), kind);
  }),
);

test.serial('an idle consumer learns that its group is paused, and that it is resumed', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const members = fleet.add(ASKING);
    await cluster.pass(3_000);
    await setPaused(fleet, true);
    await cluster.pass(20_000);
    told(t, members, 'waiting paused', /paused/, cluster.world.now);
    await setPaused(fleet, false);
    await cluster.pass(7_000);
    recovered(t, members);
  }),
);

test.serial(
  'a consumer waits for a topic that does not exist, and tells when it is deleted or unreadable',
  (t) =>
    Fleet.run(async (fleet) => {
      const { cluster } = fleet;
      const { world } = cluster;
      const at = world.now;
      const members = fleet.add(ASKING, { topic: 'later' });
      await cluster.pass(20_000);
      told(t, members, 'waiting no-topic', /^topics do not exist yet.*later does not exist/, at + 1_000);
      await fleet.createTopic('later');
      await cluster.pass(3_000);
      recovered(t, members);
      const unreadable = world.groups.map((brokerName) => ({
        brokerName,
        config: plainTopic('later', 2, 2),
      }));
      const faults = [
        [({ admin }: Session) => admin.topics.put(unreadable), 'failing refused', /may be read/],
        [
          ({ admin }: Session) => admin.topics.delete('later', world.groups),
          'waiting no-topic',
          /later does not exist/,
        ],
      ] as const;
      for (const [fault, state, text] of faults) {
        await cluster.pass(61_000);
        for (const { warnings, recoveries } of members) warnings.length = recoveries.length = 0;
        await cluster.command(fault);
        await cluster.pass(30_000);
        told(t, members, state, text, world.now);
        await fleet.createTopic('later');
        await cluster.pass(10_000);
        recovered(t, members);
      }
    }),
);

test.serial('a consumer whose subscription is refused gives the reason of the broker', (t) =>
  Fleet.run(async (fleet) => {
    const { cluster } = fleet;
    const at = cluster.world.now;
    const selector = Array.from({ length: 20_000 }, (_, i) => `tag-${i}`).join('||');
    const members = fleet.add(['push', 'orderly', 'broadcasting', 'lite'], { selector });
    const leasing = fleet.add(['worker', 'simple'], { selector });
    await cluster.pass(40_000);
    told(
      t,
      members,
      'failing refused',
      /^a broker refuses the consumer.*cannot register.*(expression|too large|TOO_LARGE)/,
      at + 10_000,
    );
    for (const { startError } of leasing) t.regex(String(startError), /expression/);
    for (const { consumer } of leasing) t.regex(consumer?.health().reason ?? '', /expression/);
  }),
);

test.serial(
  'a missing permission rejects the start, also of a paused group, and one that is withdrawn is told once',
  (t) =>
    Fleet.run(
      async (fleet) => {
        const { cluster } = fleet;
        const { world } = cluster;
        const administer = (
          work: (admin: Administration, users: Users) => Promise<unknown>,
        ): Promise<unknown> =>
          cluster.command(({ options, client }) => {
            const secured = new Cluster(options.namesrvAddr, client, ADMINISTRATOR);
            return work(new Administration(secured), new Users(secured));
          });
        const allow = (decision: string): Promise<unknown> =>
          administer((_, users) =>
            users.putEntries('shop', {
              policyType: 'Custom',
              entries: ['Topic:*', 'Group:*'].map((resource) => ({ resource, actions: ['Sub'], decision })),
            }),
          );
        await cluster.pass(3_000);
        await administer(async (admin, users) => {
          await admin.topics.put(
            world.groups.map((brokerName) => ({ brokerName, config: plainTopic(TOPIC, 2, 6) })),
          );
          await admin.groups.put('worker', { consumeEnable: false }, world.groups);
          await users.create('shop', { password: 'a password of the shop', userType: 'Normal' });
        });
        await cluster.pass(3_000);
        const options = { credentials: { accessKey: 'shop', secretKey: 'a password of the shop' } };
        const denied = fleet.add(['worker', 'push'], { options });
        await cluster.pass(3_000);
        for (const { startError } of denied) t.like(startError, { code: 'ERR_MQ_ACCESS_DENIED' });
        await administer((admin) => admin.groups.put('worker', { consumeEnable: true }, world.groups));
        await allow('Allow');
        await cluster.pass(3_000);
        const members = fleet.add(ASKING, { options });
        await cluster.pass(3_000);
        await allow('Deny');
        await cluster.pass(25_000);
        told(t, members, 'failing access-denied', /user shop lacks the permission/, world.now);
        await allow('Allow');
        await cluster.pass(8_000);
        recovered(t, members);
      },
      { secured: true },
    ),
);

test.serial('a consumer behind a gateway tells when the nodes behind it are down', (t) =>
  Fleet.run(
    async (fleet) => {
      const { cluster } = fleet;
      const { world } = cluster;
      const members = fleet.add(ASKING);
      await cluster.pass(10_000);
      const at = world.now;
      for (const node of world.usedNodes) node.kill('kill');
      await cluster.pass(35_000);
      told(t, members, 'failing unavailable', /broker-a/, at + 10_000);
      for (const node of world.usedNodes) node.start();
      await cluster.pass(15_000);
      recovered(t, members);
    },
    { gateway: true },
  ),
);
