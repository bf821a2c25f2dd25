import test from 'ava';
import { upgradeWarnings } from '../../src/admin/replicas/upgrade-state.ts';

function warnings(inForce: number, ...supported: (number | null)[]): string[] {
  const members = supported.map((version, at) => ({
    nodeId: `n${at + 1}`,
    supportedClusterVersion: version,
  }));
  return upgradeWarnings(inForce, members);
}

test('status names the next step of an upgrade', (t) => {
  t.deepEqual(warnings(2, 2, 2, 2), []);
  t.deepEqual(warnings(2, 3, 2, null), ['cluster version 3 waits for the upgrade of n2, n3']);
  t.regex(warnings(2, 3, 3, 3).join(), /ledgermq upgrade finalize/);
  t.deepEqual(warnings(3, 3, 3, null), []);
  t.deepEqual(warnings(3, 3, 2, 3), ['upgrade n2: too old for cluster version 3']);
  t.regex(warnings(6, 7, 6, null).join(), /^the release of n2 is older than 0\.5\.0.*: stop all nodes/);
  t.deepEqual(warnings(7, 8, 7, 7), ['cluster version 8 waits for the upgrade of n2, n3']);
});
