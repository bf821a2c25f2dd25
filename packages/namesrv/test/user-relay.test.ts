import { CredentialKeys, encodeRecordPage, UserStore } from '@ledgermq/access';
import test from 'ava';
import { UserRelay, type NodeOrigin } from '../src/processors/user-relay.ts';

const PORTS = { keys: new CredentialKeys('a secret of the cluster'), random: { nextInt: () => 7 } };
const ORIGINAL = { restoreId: undefined, isFirstStart: false };
const RESTORED = { restoreId: 'a', isFirstStart: false };

/** The users that a name server knows after two nodes have each brought one. */
function usersAfter(first: NodeOrigin, second: NodeOrigin, { firstStays = false } = {}): string[] {
  const relay = new UserRelay({ ...PORTS, clock: { monotonic: () => 0 }, onUnreadable: () => undefined });
  for (const [name, origin] of Object.entries({ first, second })) {
    const store = new UserStore(PORTS);
    store.seed({ name, secret: 'a secret of the user', type: 'Normal' }, 1);
    const page = { records: [...store.records.all()], more: false, ready: true, othersBehind: false };
    const node = { write: () => undefined };
    relay.exchange(encodeRecordPage(page), node, origin);
    if (!firstStays) relay.connectionClosed(node);
  }
  return [...relay.directory.all()].map(({ name }) => name);
}

test('a name server forgets the users of nodes that a restore has replaced', (t) => {
  t.deepEqual(usersAfter(ORIGINAL, RESTORED), ['second']);
  t.deepEqual(usersAfter(RESTORED, ORIGINAL), ['second'], 'the old directories have returned');
  t.deepEqual(usersAfter(RESTORED, { ...RESTORED, isFirstStart: true }), ['second'], 'restored twice');
  t.deepEqual(
    usersAfter(ORIGINAL, { ...ORIGINAL, isFirstStart: true }),
    ['second'],
    'an empty node is first',
  );
});

test('it keeps them for a node that only restarts or joins, also in a cluster that was once restored', (t) => {
  for (const origin of [ORIGINAL, RESTORED]) {
    t.deepEqual(usersAfter(origin, origin), ['first', 'second']);
    t.deepEqual(usersAfter(origin, { ...origin, isFirstStart: true }, { firstStays: true }), [
      'first',
      'second',
    ]);
  }
});
