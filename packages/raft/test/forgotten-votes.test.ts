import test from 'ava';
import type { Message } from '../src/index.ts';
import { Cluster } from './cluster.ts';

const ids = ['a', 'b', 'c', 'd', 'l'];

for (const isDelayed of [false, true]) {
  test(`a vote does not count after its voter may have lost its files${isDelayed ? ', although it has only just arrived' : ''}`, (t) => {
    const cluster = new Cluster({ ids });
    const late: Message[] = [];
    /** Delivers the messages within each of these sets of members. */
    const run = (sets: readonly string[], ticks: number, isLate = (_: Message): boolean => false): void => {
      for (let left = ticks, more = true; more || left-- > 0;) {
        if (!more) for (const id of ids) cluster.node(id).tick();
        more = false;
        for (const id of ids) while (cluster.ready(id) || cluster.completeWrite(id)) more = true;
        for (const message of cluster.network.splice(0)) {
          more = true;
          if (isLate(message)) late.push(message);
          else if (
            message.type === 'timeout-now' ||
            sets.some((set) => set.includes(message.from) && set.includes(message.to))
          )
            cluster.receive(message);
        }
      }
    };
    cluster.node('l').campaign();
    run(['abcdl'], 3);
    cluster.node('l').transferLeadership('a');
    run(
      ['ab', 'cdl'],
      0,
      ({ type, from, to }) =>
        (type === 'vote-request' && to === 'd') || (isDelayed && type === 'vote-response' && from === 'b'),
    );
    cluster.crash('b');
    cluster.lose('b');
    cluster.restart('b');
    run(['bcdl'], 70);
    t.like(cluster.node('b').status(), { memberState: 'full', term: 1 });
    cluster.propose('l', 'committed without a and d');
    run(['bcl'], 1);
    const { commitIndex } = cluster.node('l').status();
    t.true(commitIndex > cluster.node('a').status().lastIndex);

    for (const message of late) cluster.receive(message);
    for (let tick = 0; tick < 15; tick++) {
      run(['ad'], 1);
      t.not(cluster.node('a').status().role, 'leader');
    }
  });
}
