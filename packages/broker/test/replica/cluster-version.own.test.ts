// This release has no version above the one that a master serves. So these tests let the process support one more, as the next release will.
import test from 'ava';
import { needsUpgrade } from '../../src/service/common/refusal.ts';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { fixedMaster } from '../../src/replica/membership/membership-policy.ts';
import {
  clusterConfig,
  Member,
  ReplicaCluster,
  type ClusterOptions,
  type ClusterShape,
} from '../replica-cluster.ts';

const { SERVED } = ClusterVersion;
const NEXT = ClusterVersion.CURRENT + 1;

/** All replicas of this process support the version from now on. */
function runRelease(version: number): void {
  Object.assign(ClusterVersion, { CURRENT: version });
}

test.beforeEach(() => runRelease(NEXT));

/** A group that this release has founded, and whose members have all been upgraded to the next one. */
async function upgradedGroup(retained = 0, shape: ClusterShape = {}): Promise<ReplicaCluster> {
  runRelease(SERVED);
  const cluster = await ReplicaCluster.start({}, retained, shape);
  await cluster.createTopic('T');
  runRelease(NEXT);
  return cluster;
}

const shapes: Record<string, ClusterShape> = {
  'an elected master': {},
  'a single member': { members: 1 },
  'a fixed master': { membership: fixedMaster('n1', ['n2', 'n3']) },
};

for (const [name, shape] of Object.entries(shapes)) {
  test.serial(`a new group with ${name} has the current version before it serves clients`, async (t) => {
    const cluster = await ReplicaCluster.start({}, 0, shape);
    const { live } = await cluster.leader();
    await cluster.until('the first topics exist', () => [...live.topics.all()].length > 0);
    t.is(live.clusterVersion, NEXT);
  });

  test.serial(
    `a group with ${name} keeps its version until the upgrade is finalized, and after a restart`,
    async (t) => {
      const cluster = await upgradedGroup(0, shape);
      await cluster.pass(1_000);
      t.is(cluster.member('n1').live.clusterVersion, SERVED);
      const { live } = await cluster.leader();
      t.is(live.administration.finalizeUpgrade(), null);
      await cluster.until('all have the version', () =>
        cluster.members.every((one) => one.live.clusterVersion === NEXT),
      );
      await cluster.stop('n1');
      await cluster.finish(cluster.open('n1'));
      t.is(cluster.member('n1').live.clusterVersion, NEXT);
    },
  );
}

const SETTLE_MS = 2_000;
/** In the report of a member. */
const VERSION_AT = 32;

/** A group in which the members in `old` report as the earlier release does. */
async function mixedGroup(old: Set<string>, options: ClusterOptions = {}): Promise<ReplicaCluster> {
  const members = ['n1', 'n2', 'n3'].map((id) => new Member(id));
  const config = { ...clusterConfig({}), upgrade: { settleMs: SETTLE_MS } };
  const cluster = new ReplicaCluster(members, config, options);
  cluster.watch = (message) => {
    if (!old.has(message.from) || message.note === undefined) return;
    const note = Buffer.from(message.note);
    note.writeUInt16BE(SERVED, VERSION_AT);
    Object.assign(message, { note });
  };
  for (const { id } of members) await cluster.open(id);
  await cluster.createTopic('T');
  return cluster;
}

const FIXED = { membership: fixedMaster('n1', ['n2', 'n3']) };

test.serial('a learner of the earlier release holds the version back, and a refusal names it', async (t) => {
  const cluster = await mixedGroup(new Set(['n3']), FIXED);
  await cluster.pass(2 * SETTLE_MS);
  const { live } = cluster.member('n1');
  t.is(live.administration.finalizeUpgrade(), 'needs-upgrade');
  t.is(live.clusterVersion, SERVED);
  t.deepEqual(live.monitor.memberVersions(), { n2: NEXT, n3: SERVED });
  t.is(
    needsUpgrade('A feature', NEXT, live).remark,
    `A feature needs cluster version ${NEXT}, and broker-a has version ${SERVED}: upgrade or start n3, then run "ledgermq upgrade finalize"`,
  );
});

test.serial('the version rises when all members have supported it for the whole settling time', async (t) => {
  const old = new Set(['n3']);
  const cluster = await mixedGroup(old, FIXED);
  const { live } = cluster.member('n1');
  old.clear();
  await cluster.pass(SETTLE_MS - 500);
  old.add('n3');
  await cluster.pass(500);
  old.clear();
  await cluster.pass(SETTLE_MS - 500);
  t.is(live.clusterVersion, SERVED);
  // An idle group hears of the release, and looks at the time, only every 500 ms.
  await cluster.pass(2_000);
  t.deepEqual(
    cluster.members.map((member) => member.live.clusterVersion),
    Array(3).fill(NEXT),
  );
});

test.serial(
  'a group that is founded during an upgrade starts with the version of the earlier release',
  async (t) => {
    const old = new Set(['n3']);
    const cluster = await mixedGroup(old, FIXED);
    const { live } = cluster.member('n1');
    await cluster.pass(500);
    t.is(live.clusterVersion, SERVED);
    await cluster.pass(2 * SETTLE_MS);
    t.is(live.administration.finalizeUpgrade(), 'needs-upgrade');
    old.clear();
    await cluster.pass(SETTLE_MS - 500);
    t.is(live.clusterVersion, SERVED);
    await cluster.pass(2_000);
    t.is(live.clusterVersion, NEXT);
  },
);

test.serial(
  'a stopped or silent member holds the version back, because it may return with the earlier release',
  async (t) => {
    const old = new Set(['n3']);
    const cluster = await mixedGroup(old, FIXED);
    const { live } = cluster.member('n1');
    old.clear();
    await cluster.pass(500);
    await cluster.stop('n3');
    t.is(live.administration.finalizeUpgrade(), 'needs-upgrade');
    cluster.cut('n2');
    await cluster.pass(6_000);
    t.deepEqual(live.nodesToUpgrade(NEXT), ['n2', 'n3']);
    t.is(live.clusterVersion, SERVED);
  },
);

test.serial('a node that is too old for its group does not become a voter', async (t) => {
  const old = new Set<string>();
  const cluster = await mixedGroup(old, { founders: ['n1', 'n2'] });
  const { live } = await cluster.leader();
  t.is(live.administration.changeMembers({ voters: ['n1', 'n2'], learners: ['n3'] }), null);
  old.add('n3');
  await cluster.pass(500);
  t.is(live.administration.changeMembers({ voters: ['n1', 'n2', 'n3'], learners: [] }), 'node-outdated');
  t.is(live.administration.changeMembers({ voters: ['n1', 'n2'], learners: [] }), null);
});

test.serial('a member that catches up from a snapshot gets the version with it', async (t) => {
  const cluster = await upgradedGroup(16_384);
  const master = await cluster.leader();
  const behind = cluster.members.find((member) => member !== master) ?? master;
  await cluster.level();
  await cluster.pass(500);
  const { end } = behind.live.logRange();
  cluster.cut(behind.id);
  t.is(master.live.administration.finalizeUpgrade(), null);
  for (let sent = 0; sent < 60; sent += 1)
    await cluster.send({ topic: 'T', uniqKey: `k${sent}`, body: 'x'.repeat(1_000) });
  await cluster.until('the entry is deleted', () => master.live.logRange().start > end + 1_000);
  t.is(behind.live.clusterVersion, SERVED);
  cluster.heal(behind.id);
  await cluster.level();
  t.is(behind.live.clusterVersion, NEXT);
});
