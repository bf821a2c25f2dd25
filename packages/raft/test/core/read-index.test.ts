import test from 'ava';
import * as fc from 'fast-check';
import { ReadIndex } from '../../src/core/read-index.ts';
import { ledByN1, type Cluster } from '../cluster.ts';

test('every read completes once, and never because of a round that started before it', async (t) => {
  const act = fc.constantFrom('ask', 'round', 'answer', 'stale-answer', 'abandon', 'take');
  const property = fc.property(fc.array(act, { maxLength: 60 }), (acts) => {
    const reads = new ReadIndex(5);
    const askedIn = new Map<number, { round: number; commit: number }>();
    let round = 0;
    let commit = 0;
    let answered = 0;
    const take = (): boolean => {
      const { reads: confirmed, readsLost } = reads.take();
      for (const { id, index } of confirmed) {
        const asked = askedIn.get(id);
        if (asked === undefined || answered <= asked.round || index < asked.commit) return false;
        askedIn.delete(id);
      }
      return readsLost.every((id) => askedIn.delete(id));
    };
    for (const one of acts) {
      commit++;
      if (one === 'ask' && !reads.full) askedIn.set(reads.ask(), { round, commit });
      else if (one === 'round') reads.roundBegins(++round, commit);
      else if (one === 'answer' || one === 'stale-answer') {
        const upTo = one === 'answer' ? round : Math.max(0, round - 1);
        answered = Math.max(answered, upTo);
        reads.answered(upTo);
      } else if (one === 'abandon') reads.abandon();
      else if (!take()) return false;
    }
    reads.abandon();
    return take() && askedIn.size === 0 && reads.pendingCount === 0;
  });
  await fc.assert(property, { seed: 331, numRuns: 1_000 });
  t.pass();
});

const ids = ['n1', 'n2', 'n3'];

function led(config: ConstructorParameters<typeof Cluster>[0]['config'] = {}): Cluster {
  return ledByN1({ ids, config });
}

test('all reads of one iteration share one round of heartbeats', (t) => {
  const cluster = led();
  for (let i = 0; i < 10; i++) cluster.node('n1').readIndex();
  t.is(cluster.node('n1').status().pendingReads, 10);
  cluster.ready('n1');
  t.is(cluster.network.filter((message) => message.type === 'heartbeat-request').length, 2);
});

test('the number of waiting reads is limited', (t) => {
  const cluster = led({ pendingReadsMax: 2 });
  cluster.node('n1').readIndex();
  cluster.node('n1').readIndex();
  t.deepEqual(cluster.node('n1').readIndex(), { type: 'refused', reason: 'too-many-reads' });
  cluster.settle();
  t.is(cluster.node('n1').readIndex().type, 'asked');
});

test('a single voter confirms its own reads', (t) => {
  const cluster = ledByN1({ ids: ['n1'] });
  const asked = cluster.node('n1').readIndex();
  t.deepEqual(cluster.node('n1').ready().reads, [{ id: asked.type === 'asked' ? asked.id : 0, index: 1 }]);
});
