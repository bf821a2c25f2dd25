import type { Mutant } from './mutant.ts';

/** Bugs in how users and policies spread, which only runs with access control can show. */
export const userMutants: readonly Mutant[] = [
  {
    name: 'node-ignores-users-of-name-servers',
    breaks: 'a node that is cut off from its groups does not learn of revocations',
    module: 'packages/broker/dist/src/remoting/registration/user-link.js',
    find: 'store.merge(record);',
    replace: '{ }',
    masters: 'secured',
    expectedCheckers: ['revoked-served'],
  },
  {
    name: 'master-keeps-users-in-memory',
    breaks:
      'a master does not store the changes that were made elsewhere, so a promoted slave never regains what it lacked',
    module: 'packages/broker/dist/src/service/users/table-writer.js',
    find: 'while (users.length > 0 &&',
    replace: 'while (false &&',
    masters: 'secured',
    expectedCheckers: ['user-tables-differ', 'revoked-served'],
  },
  {
    name: 'restarted-node-trusts-its-checkpoint',
    breaks: 'a node that has just started serves the users of its last checkpoint',
    module: 'packages/broker/dist/src/service/users/node-users.js',
    find: "if (hearing === 'users' || (this.#hasCurrentTable",
    replace: 'if (true || (this.#hasCurrentTable',
    masters: 'secured',
    expectedCheckers: ['revoked-served'],
  },
  {
    name: 'last-merged-user-wins',
    breaks: 'an outdated copy of a user, such as that of a replaced master, undoes a revocation',
    module: 'packages/access/dist/src/directory/user-record.js',
    find: 'return cell.stamp > rival.stamp;',
    replace: 'return true;',
    masters: 'secured',
    expectedCheckers: ['revoked-served', 'users-differ', 'user-tables-differ', 'liveness'],
  },
];
