import type { RecordFeed } from '@ledgermq/access';
import type { TimerHandle } from '@ledgermq/platform';
import type { ServiceContext } from '../common/service-context.ts';
import type { GroupUsers } from './node-users.ts';

const CATCH_UP_CHECK_MS = 50;

/** Merges the user table of one replica into the users of its node, and reports when the replica has caught up. */
export class UserTableReader {
  readonly #context: ServiceContext;
  readonly #node: GroupUsers;
  readonly #feed: RecordFeed;
  #timer: TimerHandle | null = null;
  /** The end of the log when a master was first known. */
  #wanted = Infinity;
  #scheduled = false;
  #stopped = false;

  constructor(context: ServiceContext, node: GroupUsers) {
    this.#context = context;
    this.#node = node;
    this.#feed = context.replica.tables.users.records.feed(() => this.#readSoon());
    if (this.#feed.pending || node.awaitsTable) this.#readSoon();
  }

  stop(): void {
    this.#stopped = true;
    this.#feed.close();
    if (this.#timer !== null) this.#context.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** Not at once: an entry is being applied, and the listeners of the directory are no part of the state machine. */
  #readSoon(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#context.clock.immediate(() => {
      this.#scheduled = false;
      if (this.#stopped) return;
      for (const record of this.#feed.take()) this.#node.store.merge(record);
      if (this.#feed.pending) this.#readSoon();
      else this.#report();
    });
  }

  #report(): void {
    if (!this.#node.awaitsTable) return;
    const { leadership, clock } = this.#context;
    const { leading } = leadership.current();
    if (leading ? leadership.readsAreCurrent() : this.#followsClosely()) this.#node.tableIsCurrent(leading);
    this.#timer ??= clock.setTimer(CATCH_UP_CHECK_MS, () => {
      this.#timer = null;
      this.#readSoon();
    });
  }

  /** After a start, a replica has applied only its last checkpoint until a master tells it what is committed. */
  #followsClosely(): boolean {
    const { replica, leadership } = this.#context;
    const { appliedIndex, commitIndex, lastIndex } = replica.status();
    if (!replica.tables.configuration.bootstrapped) return false;
    if (leadership.masterAway()) return appliedIndex >= commitIndex;
    if (leadership.current().leader === null) return false;
    this.#wanted = Math.min(this.#wanted, lastIndex);
    return appliedIndex >= this.#wanted;
  }
}
