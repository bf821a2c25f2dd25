import test from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { shareInDigest, type TopicConfig } from '@ledgermq/protocol';
import { TopicsReporter, type TopicsReporterPorts } from '../../src/cluster/topics-reporter.ts';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';

/** A master in a cluster with two broker groups. */
class Master {
  readonly clock = new ManualClock();
  /** How often the reporter has listed the topics. */
  listings = 0;
  digest: string | null = null;
  readonly #topics: Pick<TopicConfig, 'topicName' | 'writeQueueNums' | 'perm' | 'attributes'>[] = [];
  readonly #table = {
    dataVersion: {},
    all: () => {
      this.listings += 1;
      return this.#topics;
    },
  };
  readonly #reporter = new TopicsReporter({
    state: {
      topology: { groups: ['a', 'b'], group: () => ({ incarnation: 1 }), topicDigest: () => this.digest },
      state: ([fact]: [{ digest: string | null }]) => (this.digest = fact.digest),
    },
    replica: {
      brokerName: 'a',
      clusterVersion: ClusterVersion.CURRENT,
      leadership: { current: () => ({ leading: true }) },
      topics: this.#table,
    },
    incarnation: 1,
    brokerPermission: () => 6,
    clock: this.clock,
  } as unknown as TopicsReporterPorts);

  create(topicName: string): void {
    this.#topics.push({ topicName, writeQueueNums: 4, perm: 6, attributes: {} });
    this.#table.dataVersion = {};
    this.#reporter.look();
  }
}

test('changes that leave the digest as it is do not each read all topics, and hide no other change', (t) => {
  const master = new Master();
  master.create('first');
  t.is(shareInDigest(master.digest ?? '', 'first')?.writeQueues, 4);
  for (let i = 0; i < 1_000; i += 1) master.create(`%RETRY%g${i}`);
  master.create('last');
  master.clock.advance(1_000);
  t.is(master.listings, 11);
  t.is(shareInDigest(master.digest ?? '', 'last')?.writeQueues, 4);
});
