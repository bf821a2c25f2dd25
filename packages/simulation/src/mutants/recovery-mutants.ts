import type { Mutant } from './mutant.ts';

/** Bugs that show only when a group is recovered without its majority, and the lost members return. */
export const recoveryMutants: readonly Mutant[] = [
  {
    name: 'lost-members-learn-the-term',
    breaks:
      'the survivor tells lost members its term like any deposed leader, and they elect a leader in the next',
    module: 'packages/raft/dist/src/core/raft.js',
    find: 'if (!this.#knowsPromotionAfter(term))',
    replace: 'if (true)',
    masters: 'recovered',
    expectedCheckers: ['survivor-deposed', 'lost-not-fenced'],
  },
  {
    name: 'fenced-members-vote',
    breaks: 'a fenced member steps down, but takes part in the next election',
    module: 'packages/raft/dist/src/core/raft.js',
    find: 'if (voters.length > 1 || voters.includes(this.id))',
    replace: 'if (false)',
    masters: 'recovered',
    expectedCheckers: ['survivor-deposed', 'lost-not-fenced'],
  },
  {
    name: 'name-server-does-not-fence',
    breaks: 'a lost master goes on acknowledging sends after a name server has told it of its successor',
    module: 'packages/broker/dist/src/remoting/registration/namesrv-link.js',
    find: 'const term = laterMasterTerm(response.remark);',
    replace: 'const term = null;',
    masters: 'recovered',
    expectedCheckers: ['lost-not-fenced'],
  },
  {
    name: 'recovery-begins-next-term',
    breaks: 'the survivor begins the next term, which the lost members reach too',
    module: 'packages/raft/dist/src/core/raft.js',
    find: 'const term = termOfPromotion(this.#term, id, this.configuration);',
    replace: 'const term = this.#term + 1;',
    masters: 'recovered',
    expectedCheckers: ['survivor-deposed', 'lost-not-fenced', 'convergence'],
  },
];
