import { newsFor, type RecordFeed, type UserRecord, type UserStore } from '@ledgermq/access';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';

const RETRY_MS = 500;

/** Stores in the table of a group what its master has learned elsewhere, and moves secrets to the first credential key. */
export class UserTableWriter implements Duty {
  readonly name: string = 'users';
  readonly #replica: GroupPort;
  readonly #store: UserStore;
  #feed: RecordFeed | null = null;

  constructor(replica: GroupPort, store: UserStore) {
    this.#replica = replica;
    this.#store = store;
  }

  *work(run: DutyRun): Steps {
    this.end();
    const feed = (this.#feed = this.#store.records.feed(() => run.wakeIn(0)));
    const resealed = new Set<string>();
    for (;;) {
      while (!feed.pending) yield Infinity;
      const page = feed.take();
      for (const record of page) this.#reseal(record, resealed);
      const stored = this.#replica.tables.users.records;
      const users = page.flatMap((record) => newsFor(stored.get(record.name), record) ?? []);
      while (users.length > 0 && !(yield* this.#propose(users, run))) yield* run.sleep(RETRY_MS);
      yield 0;
    }
  }

  end(): void {
    this.#feed?.close();
    this.#feed = null;
  }

  *#propose(users: readonly UserRecord[], run: DutyRun): Steps<boolean> {
    const { proposer } = this.#replica;
    const outcome = yield* run.wait<CommandOutcome>((done) =>
      proposer.propose({ type: 'mergeUsers', users }, done),
    );
    return outcome.type === 'applied';
  }

  /** Once in a term: while a key is being replaced, the masters differ in their first key, and would undo each other's work forever. */
  #reseal(record: UserRecord, resealed: Set<string>): void {
    const news = resealed.has(record.name) ? null : this.#store.resealed(record);
    if (news === null) return;
    resealed.add(record.name);
    this.#store.merge(news);
  }
}
