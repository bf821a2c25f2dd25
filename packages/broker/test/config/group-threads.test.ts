import test from 'ava';
import { groupThreadsOf } from '../../src/config/group-threads.ts';
import { memoryPlanOf } from '../../src/config/memory-plan.ts';
import { brokerConfig } from '../broker-config.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

for (const [what, settings, cores, groups, threads] of [
  ['two cores', {}, 2, 3, 1],
  ['a quota of half a core', {}, 0.5, 3, 1],
  ['one group', {}, 16, 1, 1],
  ['more cores than groups', {}, 16, 3, 3],
  ['more groups than cores', {}, 4, 16, 3],
  ['many of both', {}, 64, 30, 8],
  ['a node that has no groups', {}, 16, 0, 1],
  ['the setting', { groupThreads: 5 }, 2, 1, 5],
  ['a small budget', { memoryBudgetBytes: 1.25 * GIB }, 16, 3, 1],
  ['the setting and a small budget', { groupThreads: 5, memoryBudgetBytes: 2.5 * GIB }, 16, 8, 2],
  ['little memory for clients', { limits: { memoryBytesMax: 100 * MIB } }, 16, 8, 2],
] as const) {
  test(`with ${what}, the groups run in ${threads} threads`, (t) => {
    t.is(groupThreadsOf(brokerConfig({ memoryBudgetBytes: 32 * GIB, ...settings }), cores, groups), threads);
  });
}

test('the threads together give clients and groups the memory that one would', (t) => {
  for (const limits of [{}, { memoryBytesMax: 300 * MIB }]) {
    const config = brokerConfig({ memoryBudgetBytes: 3 * GIB, limits });
    const [ofNode, ofThread] = [memoryPlanOf(config), memoryPlanOf(config, undefined, 3)];
    t.is(3 * ofThread.clientBytes, ofNode.clientBytes);
    t.deepEqual([ofThread.group, ofThread.windowMessages], [ofNode.group, ofNode.windowMessages]);
  }
});
