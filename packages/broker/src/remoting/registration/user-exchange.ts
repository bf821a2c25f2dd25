import type { TimerHandle } from '@ledgermq/platform';
import type { Hearing, UserSpreading } from '../../service/users/node-users.ts';
import { UserLink, type UserLinkPorts } from './user-link.ts';

export const SPREAD_MS_MAX = 1_000;

interface Waiter {
  readonly number: number;
  readonly timer: TimerHandle;
  readonly done: () => void;
}

/** Exchanges the users of a node with all name servers, through which they reach the other nodes. */
export class UserExchange implements UserSpreading {
  readonly #ports: UserLinkPorts;
  readonly #links: readonly UserLink[];
  readonly #waiters = new Set<Waiter>();
  #number = 0;

  /** @param onHearing `hearing` may have changed */
  constructor(addresses: readonly string[], ports: UserLinkPorts, onHearing: () => void) {
    const onProgress = (): void => {
      onHearing();
      this.#releaseUpTo(Math.min(...this.#links.map(({ confirmed }) => confirmed)));
    };
    this.#ports = ports;
    this.#links = addresses.map((address) => new UserLink(address, ports, onProgress));
  }

  get hearing(): Hearing {
    const heard = (hearing: Hearing): boolean => this.#links.some((link) => link.hearing === hearing);
    if (heard('users')) return 'users';
    if (heard('waiting')) return 'waiting';
    return heard('no-users') || this.#links.length === 0 ? 'no-users' : 'nothing';
  }

  start(): void {
    for (const link of this.#links) void link.run();
  }

  stop(): void {
    for (const link of this.#links) link.stop();
    this.#releaseUpTo(Infinity);
  }

  spread(done: () => void): void {
    if (this.#links.every(({ confirmed }) => confirmed === Infinity)) {
      done();
      return;
    }
    const number = (this.#number += 1);
    const timer = this.#ports.clock.setTimer(SPREAD_MS_MAX, () => this.#releaseUpTo(number));
    this.#waiters.add({ number, timer, done });
    for (const link of this.#links) link.want(number);
  }

  #releaseUpTo(number: number): void {
    for (const waiter of this.#waiters) {
      if (waiter.number > number) return;
      this.#waiters.delete(waiter);
      this.#ports.clock.clearTimer(waiter.timer);
      waiter.done();
    }
  }
}
