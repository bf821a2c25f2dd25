import { AccessError, type User, type UserChange, type UserDirectory } from '@ledgermq/access';
import { addressList } from '@ledgermq/settings';
import type { Caller } from '../common/caller.ts';
import { clientAddressOf } from '../common/client-address.ts';
import { proposed, waitFor, type Operation } from '../common/operation.ts';
import { notDone, refused, type NotDone, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { GroupUsers } from './node-users.ts';

/** A change that was requested here and is stored. Both users contain secrets. */
export interface UserChanged {
  readonly type: 'changed';
  readonly before: User | undefined;
  readonly after: User | undefined;
}

const WAITING_CHANGES_MAX = 1_000;
const READY_CHECK_MS = 50;
const READY_WAIT_MS_MAX = 2_000;
const REASONS = { invalid: 'parameter-illegal', conflict: 'forbidden', limit: 'limit' } as const;

/** The rejection for an AccessError. Throws every other error. */
export function accessRefusal(error: unknown): Refusal {
  if (error instanceof AccessError) return refused(REASONS[error.code], error.message);
  throw error;
}

/** Changes users and their policies at the master of one group. */
export class UserOperations {
  readonly node: GroupUsers;
  readonly #context: ServiceContext;
  readonly #isAdministrator: (host: string) => boolean;
  /** Each change is checked against the result of the one before. Null while none runs. */
  #waiting: (() => void)[] | null = null;

  constructor(context: ServiceContext, node: GroupUsers) {
    this.node = node;
    this.#context = context;
    this.#isAdministrator = addressList(context.config.adminFrom);
  }

  get directory(): UserDirectory {
    return this.node.directory;
  }

  /**
   * The descriptors of the requests say what a user needs. This concerns callers without one, as with access control off: otherwise
   * anyone could leave a Super user behind for the day on which it is switched on.
   */
  refusalOfAnonymous(caller: Caller): Refusal | null {
    const address = clientAddressOf(caller);
    if (this.#isAdministrator(address)) return null;
    return refused('forbidden', `${address} is not authenticated as a user and is not listed in adminFrom`);
  }

  /** Null as soon as the directory is ready. */
  *whenReady(): Operation<Refusal | null> {
    for (let waited = 0; !this.directory.ready; waited += READY_CHECK_MS) {
      if (waited >= READY_WAIT_MS_MAX)
        return refused('starting', 'service not available now: this node has not learned the users yet');
      yield* waitFor((done) => this.#context.clock.setTimer(READY_CHECK_MS, done));
    }
    return null;
  }

  /** Every requested change of a user passes here. It ends when the connected nodes and name servers have the change. */
  *change(change: UserChange): Operation<UserChanged | NotDone> {
    const { clock } = this.#context;
    const unready = yield* this.whenReady();
    if (unready !== null) return unready;
    const waiting = this.#waiting;
    if (waiting === null) this.#waiting = [];
    else if (waiting.length < WAITING_CHANGES_MAX) yield* waitFor((done) => waiting.push(done));
    else return refused('overloaded', '[OVERLOAD]too many changes of users are waiting');
    let result: UserChanged | NotDone;
    try {
      result = yield* this.#store(change);
    } finally {
      const next = this.#waiting?.shift();
      if (next === undefined) this.#waiting = null;
      else clock.immediate(next);
    }
    if (result.type === 'changed') yield* waitFor((done) => this.node.spread(done));
    return result;
  }

  *#store(change: UserChange): Operation<UserChanged | NotDone> {
    const { replica, clock } = this.#context;
    const { store } = this.node;
    const before = store.find(change.name);
    let record;
    try {
      record = store.plan(change, clock.now());
    } catch (error) {
      return accessRefusal(error);
    }
    // A repetition must not be acknowledged from memory: the user may be stored only in another group so far.
    record ??= store.records.get(change.name) ?? null;
    const outcome = yield* proposed(replica, { type: 'mergeUsers', users: record === null ? [] : [record] });
    if (outcome.type !== 'applied') return notDone(outcome);
    if (record !== null) store.merge(record);
    return { type: 'changed', before, after: store.find(change.name) };
  }
}
