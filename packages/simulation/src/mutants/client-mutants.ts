import type { Mutant } from './mutant.ts';

/** Bugs of the client that only have an effect when masters change. */
export const clientMutants: readonly Mutant[] = [
  {
    name: 'lost-answer-told-as-not-stored',
    breaks: 'a send whose response was lost is reported as not stored',
    module: 'packages/client/dist/src/producer/send-history.js',
    find: "const outcome = this.maybeStored ? 'unknown' : refused ? 'rejected' : 'unavailable';",
    replace: "const outcome = refused ? 'rejected' : 'unavailable';",
    expectedCheckers: ['aborted-read'],
  },
  {
    name: 'new-id-for-each-attempt',
    breaks: 'a retry has another UNIQ_KEY than the first attempt',
    module: 'packages/client/dist/src/producer/send-frame.js',
    find: 'const { sysFlag, flag, body } = message;',
    replace:
      "const { sysFlag, flag, body, uniqKey } = message; message.attempts = (message.attempts ?? -1) + 1; if (message.attempts > 0) message = { ...message, properties: message.properties.replace(uniqKey, uniqKey.slice(0, -2) + String(message.attempts % 100).padStart(2, '0')) };",
    expectedCheckers: ['duplicate'],
  },
  {
    name: 'queue-lock-outlives-its-renewals',
    breaks: 'an orderly consumer without contact to the broker relies on its locks forever',
    module: 'packages/client/dist/src/consumer/queue-locks.js',
    find: 'return sentAt + this.#ports.config.rebalanceLockMaxLiveTime;',
    replace: 'return Infinity;',
    expectedCheckers: ['consumed-at-once'],
  },
  {
    name: 'queue-released-before-its-last-message',
    breaks: 'a queue is unlocked while an orderly listener still consumes it',
    module: 'packages/client/dist/src/consumer/rebalance.js',
    find: 'await ownership?.close(loop);',
    replace: '',
    expectedCheckers: ['consumed-at-once'],
  },
  {
    name: 'suspended-message-skipped',
    breaks: 'a suspended queue continues with the message after the one that failed',
    module: 'packages/client/dist/src/consumer/ordered-messages.js',
    find: "this.#state = 'suspended';",
    replace: "this.#state = 'suspended'; this.#items.shift();",
    expectedCheckers: ['consumed-past'],
  },
];
