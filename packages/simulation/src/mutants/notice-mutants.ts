import type { Mutant } from './mutant.ts';

const SESSIONS = 'packages/broker/dist/src/service/sessions';

/** Bugs in the notices to members of consumer groups. The periodic rebalances hide them from seeds, so each has a directed test. */
export const noticeMutants: readonly Mutant[] = [
  {
    name: 'followers-never-notify',
    breaks: 'a change of a group that its master did not announce before it failed is never announced',
    module: `${SESSIONS}/member-lists.js`,
    find: "verdict === 'notify' ||",
    replace: '',
    expectedCheckers: ['late-delivery'],
  },
  {
    name: 'new-master-lists-only-arrivals',
    breaks: 'a new master gives out lists without the members that are still on their way',
    module: `${SESSIONS}/member-lists.js`,
    find: '[...borrowed, ...',
    replace: '[...',
    expectedCheckers: ['late-delivery'],
  },
  {
    name: 'last-owner-is-not-notified',
    breaks: 'the member that gains or loses the last queue of a topic gets no notice',
    module: `${SESSIONS}/affected-members.js`,
    find: 'member.clientId <= lastOwner',
    replace: 'member.clientId < lastOwner',
    expectedCheckers: ['late-delivery'],
  },
];
