import test from 'ava';
import { claimOf, createRequest, signCommand, type Claim } from '@ledgermq/protocol';
import { responseTo } from '../src/guard/denial.ts';
import { Guard } from '../src/guard/guard.ts';
import { createUser } from '../src/policy/user.ts';

const USERS = [
  createUser({ name: 'one', secrets: ['first'] }),
  createUser({ name: 'two', secrets: ['first', 'second'] }),
  createUser({ name: 'unreadable', secrets: [] }),
];

function guardOf(ready: boolean): Guard {
  const find = (name: string) => USERS.find((user) => user.name === name);
  const directory = { ready, find, all: () => USERS, onChange: () => () => undefined };
  return new Guard({ authorizationEnabled: true }, directory, { clusters: () => ['c'], topicsOf: () => [] });
}

function claim(accessKey: string, secretKey: string): Claim {
  return claimOf(signCommand(createRequest(105, {}), { accessKey, secretKey })) as Claim;
}

test('a wrong signature costs the same and gets the same response whether or not its user exists', (t) => {
  // The empty secret is the one that stands in for those that are missing.
  for (const secret of ['wrong', '']) {
    const results = ['one', 'two', 'unreadable', 'nobody'].map((name) => {
      const real = claim(name, secret);
      let signatures = 0;
      const sender = guardOf(true).authenticate({
        accessKey: name,
        isSignedWith: (key) => ++signatures > 0 && real.isSignedWith(key),
      });
      return { signatures, response: 'reason' in sender ? responseTo(sender) : null };
    });
    for (const result of results)
      t.deepEqual(result, { signatures: 2, response: responseTo({ reason: 'anonymous', user: null }) });
  }
});

test('a server that does not know its users yet admits nobody, and tells clients to try again', (t) => {
  for (const sender of [guardOf(false).authenticate(claim('one', 'first')), guardOf(false).vouchedFor('one')])
    t.is('reason' in sender && responseTo(sender).code, 14);
});
