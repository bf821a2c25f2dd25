import test from 'ava';
import { fixedMaster } from '../../src/replica/membership/membership-policy.ts';
import { DIRECTORY, ReplicaCluster, type Member } from '../replica-cluster.ts';

function quarantinedText({ disk }: Member): string {
  const folder = `${DIRECTORY}/log/quarantine`;
  const names = disk.list(folder).filter((name) => name.includes('.surplus.'));
  const contents = names.map((name) => {
    const file = disk.open(`${folder}/${name}`, 'read');
    const content = Buffer.alloc(file.size());
    file.read(content, 0);
    file.close();
    return content;
  });
  return Buffer.concat(contents).toString('latin1');
}

for (const [where, count] of [
  ['after', 2],
  ['within', 40],
] as const) {
  test(`a replaced master quarantines and counts its messages if it gets a snapshot that ends ${where} its log`, async (t) => {
    const membership = fixedMaster('n1', ['n2', 'n3']);
    const cluster = await ReplicaCluster.start({ electionTimeoutTicks: 10 }, 16_384, { membership });
    const old = await cluster.leader();
    await cluster.createTopic('T');
    await cluster.send({ topic: 'T', body: 'common' });
    await cluster.level();
    const common = old.live.status().lastIndex;
    cluster.cut('n2');
    cluster.cut('n3');
    const bodies = Array.from({ length: count }, (_, i) => `surplus ${i}.`);
    for (const body of bodies) await cluster.send({ topic: 'T', body });
    const { lastIndex } = old.live.status();

    cluster.kill('n1', 'kill');
    cluster.heal('n2');
    const { live } = cluster.member('n2');
    await cluster.until('n2 may be promoted', () => live.administration.promote() === null);
    await cluster.until('n2 is master', () => live.leadership.current().leading);
    const { log, snapshots } = live.inspect();
    while (log.firstIndex() <= common + 5) {
      await cluster.send({ topic: 'T', body: 'x'.repeat(4_000) });
      await cluster.pass(1_000);
    }
    t.true(snapshots().every(({ position }) => position.index > lastIndex === (where === 'after')));

    // Until it restarts, the master has the deleted entries in memory.
    await cluster.stop('n2');
    await cluster.open('n2');
    const master = await cluster.leader();
    await cluster.open('n1');
    cluster.heal('n3');
    await cluster.reopen('n1');
    await cluster.level();
    t.is(old.live.storeCounters.surplus.value, count + 1, 'nothing shows which messages are common');
    const kept = quarantinedText(old);
    t.deepEqual(
      bodies.filter((body) => !kept.includes(body)),
      [],
    );
    t.is(old.live.queues.bounds('T', 0)?.maxOffset, master.live.queues.bounds('T', 0)?.maxOffset);
    t.is(old.surplusFrom, null, 'it finds no further surplus');
    t.is(cluster.member('n3').surplusFrom, null, 'a slave that is only behind reports none');
  });
}
