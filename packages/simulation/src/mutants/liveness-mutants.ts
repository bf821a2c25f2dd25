import type { Mutant } from './mutant.ts';

/** Bugs that only show while a fault lasts. */
export const livenessMutants: readonly Mutant[] = [
  {
    name: 'master-waits-for-its-hung-disk',
    breaks: 'a master whose disk hangs applies nothing and stays master',
    module: 'packages/raft/dist/src/leadership/leader-placement.js',
    find: "return 'hanging-sync';",
    replace: 'return null;',
    also: [
      { module: 'packages/broker/dist/src/replica/replica.js', find: 'appliesUnsynced: true,', replace: '' },
    ],
    masters: 'lasting',
    expectedCheckers: ['sick-master', 'service-resumes'],
  },
  {
    name: 'slow-votes-come-too-late',
    breaks: 'an election ends after the usual timeout, however long its votes take to save',
    module: 'packages/raft/dist/src/core/election-backoff.js',
    find: 'return this.#hasLeader ? 1 : this.#factor;',
    replace: 'return 1;',
    also: [
      {
        module: 'packages/raft/dist/src/core/raft.js',
        find: 'new PreCandidate(this, this.#candidacy)',
        replace: 'new PreCandidate(this, null)',
      },
    ],
    masters: 'lasting',
    expectedCheckers: ['slow-disks-serve'],
  },
  {
    name: 'slow-commits-are-never-confirmed',
    breaks: 'a proposal times out after 10 s, however long commits take',
    module: 'packages/broker/dist/src/replica/propose/proposer.js',
    find: 'const SLOW_COMMIT_FACTOR = 3;',
    replace: 'const SLOW_COMMIT_FACTOR = 0;',
    masters: 'lasting',
    expectedCheckers: ['slow-disks-serve'],
  },
  {
    name: 'new-connection-vouches-for-a-dead-one',
    breaks: 'a silent connection is kept as long as its peer answers on new ones',
    module: 'packages/protocol/dist/src/net/liveness.js',
    find: 'this.#answers += 1;',
    replace: '',
    masters: 'lasting',
    expectedCheckers: ['send-failed', 'service-resumes'],
  },
  {
    name: 'sends-wait-inside-the-log',
    breaks: 'a master appends every send at once, however far its disk is behind',
    module: 'packages/broker/dist/src/remoting/overload/send-queue.js',
    find: '#hasRoom(now) {',
    replace: '#hasRoom(now) { return true;',
    masters: 'overload',
    expectedCheckers: ['overload-lasts', 'overload-unknown', 'overload-bystander', 'overload-election'],
  },
];
