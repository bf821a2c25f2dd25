import type { Mutant } from './mutant.ts';

const broker = (file: string): string => `packages/broker/dist/src/${file}.js`;

/** Bugs of delayed messages. */
export const delayMutants: readonly Mutant[] = [
  {
    name: 'delayed-messages-early',
    breaks: 'messages are delivered a minute before they are due',
    module: broker('service/delay/timer-delivery'),
    find: 'this.#due(run, after, now)',
    replace: 'this.#due(run, after, now + 60_000)',
    expectedCheckers: ['early-delivery'],
  },
  {
    name: 'delivery-by-wall-clock',
    breaks: 'a wall clock that jumps makes messages early',
    module: broker('replica/group-clock'),
    find: 'return Math.floor((this.#reading?.base ?? this.#baseByWallClocks()) + this.#ports.clock.monotonic());',
    replace: 'return this.#ports.clock.now();',
    expectedCheckers: ['early-delivery'],
  },
  {
    name: 'restarted-master-trusts-its-wall-clock',
    breaks: 'a master that was restarted does not listen to the members that know the time',
    module: broker('replica/group-clock'),
    find: 'if (deliveryTime === null || timeTerm === null)',
    replace: 'if (true)',
    expectedCheckers: ['delay-clock'],
  },
  {
    name: 'waiting-messages-deleted',
    breaks: 'log retention deletes messages that are still to be delivered',
    module: broker('replica/retention/log-retention'),
    find: 'position.address <= neededFrom;',
    replace: 'true;',
    expectedCheckers: ['lost-timer', 'delay-forgotten', 'convergence'],
  },
  {
    name: 'delivered-messages-keep-waiting',
    breaks: 'a delivered message is not removed from those that wait',
    module: broker('machine/tables/waiting-records'),
    find: 'if (this.#stores.timers.remove(due, address))',
    replace: 'if (this.#stores.timers.has(due, address))',
    expectedCheckers: ['duplicate', 'aborted-read', 'delay-forgotten', 'convergence'],
  },
  {
    name: 'recall-without-effect',
    breaks: 'a recall is confirmed, but the message is delivered',
    module: broker('service/delay/recall-message'),
    find: 'yield* this.#remove(candidate, [...keys])',
    replace: "{ type: 'applied', changed: true }",
    expectedCheckers: ['aborted-read'],
  },
];
