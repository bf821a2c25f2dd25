import test from 'ava';
import { nodesToUpgrade } from '../../src/nodes/upgrade-plan.ts';

const group = { voters: ['n1', 'n2', 'n3'], learners: ['n4'], memberVersions: {} };

function nodes(...versions: readonly number[]): Parameters<typeof nodesToUpgrade>[1] {
  return versions.map((version, at) => ({
    nodeId: `n${at + 1}`,
    supportedClusterVersion: version,
  }));
}

test('all old members are named, whichever of them is master', (t) => {
  t.deepEqual(nodesToUpgrade(group, nodes(2, 3, 2, 2)), ['n1', 'n3', 'n4']);
  t.deepEqual(nodesToUpgrade(group, nodes(3, 4, 3, 4)), ['n1', 'n3']);
  t.deepEqual(nodesToUpgrade(group, nodes(3, 3, 3, 3)), []);
});

test('the master speaks only for members that do not respond, and other nodes do not count', (t) => {
  t.deepEqual(nodesToUpgrade({ ...group, memberVersions: { n2: 2, n3: 2 } }, nodes(3, 3)), ['n3']);
  t.deepEqual(nodesToUpgrade(group, nodes(3, 3, 3, 3, 2, 4)), []);
});
