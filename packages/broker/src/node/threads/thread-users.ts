import { UserStore, type CredentialKeys, type UserDirectory, type UserRecord } from '@ledgermq/access';
import type { Random } from '@ledgermq/platform';
import type { BirpcReturn } from 'birpc';
import type { GroupUsers } from '../../service/users/node-users.ts';
import type { MainThreadCalls } from './thread-calls.ts';
import { UserFeed } from './user-feed.ts';

type Main = Pick<BirpcReturn<MainThreadCalls>, 'mergeUsers' | 'tableIsCurrent' | 'spreadUsers'>;

/** A group thread's copy of the users of its node. The main thread seeds them, and decides when they are ready. */
export class ThreadUsers implements GroupUsers {
  readonly store: UserStore;
  readonly #main: Main;
  readonly #feed: UserFeed;
  #awaitsTable: boolean;

  constructor(keys: CredentialKeys | null, random: Random, main: Main) {
    this.store = new UserStore({ keys, random });
    this.#main = main;
    this.#feed = new UserFeed(this.store, (records) => main.mergeUsers(records));
    this.#awaitsTable = keys !== null;
  }

  get directory(): UserDirectory {
    return this.store;
  }

  get awaitsTable(): boolean {
    return this.#awaitsTable;
  }

  merge(records: readonly UserRecord[], ready: boolean): void {
    for (const record of records) this.store.merge(record);
    if (ready) this.store.becomeReady();
  }

  spread(done: () => void): void {
    void this.#feed
      .delivered()
      .then(() => this.#main.spreadUsers())
      .then(done);
  }

  tableIsCurrent(maySeed: boolean): void {
    void this.#feed.delivered().then(async () => {
      this.#awaitsTable = await this.#main.tableIsCurrent(maySeed);
    });
  }
}
