import type { Clock, TimerHandle } from '@ledgermq/platform';
import {
  RequestCode,
  asOneway,
  createRequest,
  encodeCommand,
  encodeConsumerGroupHeader,
} from '@ledgermq/protocol';
import type { ConsumerGroupView } from '../clients/client-registry.ts';
import type { AffectedMembers } from './affected-members.ts';

/** Members notified per event-loop iteration; each needs its own socket write. */
const NOTICES_PER_TURN = 256;
/** After looking at this many members to find the affected ones, an iteration starts no further group. */
const EXAMINED_PER_TURN = 512;
/** Delay between such iterations, so that requests are served while thousands of clients join or leave. */
const PAUSE_MS = 50;
/** Above this many combined changes of a group, all its members count as affected. */
const CHANGES_MAX = 1_000;

type NoticeClock = Pick<Clock, 'immediate' | 'setTimer' | 'clearTimer' | 'monotonic'>;

/** What the members of a group have yet to be told. */
interface Due {
  /** Monotonic time of the first change. */
  readonly since: number;
  /** The ids that have joined or left; null if they are unknown or too many. */
  changed: Set<string> | null;
  /** Members that get a notice whatever has changed. */
  readonly named: Set<string>;
}

/** A group whose members are being notified. */
interface Round {
  readonly group: ConsumerGroupView;
  /** See `Due`. */
  readonly since: number;
  readonly frame: Buffer;
  readonly ids: Iterator<string>;
}

/**
 * Sends the notices (40) that make members of a group rebalance at once. Changes are combined: each affected member is notified once,
 * and once more if the group changes meanwhile.
 */
export class MemberNotices {
  readonly #clock: NoticeClock;
  readonly #affected: Pick<AffectedMembers, 'of' | 'mayNotify'>;
  /** In the order of the changes. */
  readonly #due = new Map<ConsumerGroupView, Due>();
  #round: Round | null = null;
  #scheduled = false;
  #timer: TimerHandle | null = null;
  #stopped = false;

  constructor(clock: NoticeClock, affected: Pick<AffectedMembers, 'of' | 'mayNotify'>) {
    this.#clock = clock;
    this.#affected = affected;
  }

  /** The age of the oldest change whose notices are not all sent, ms; 0 if there is none. */
  get backlogMs(): number {
    const [oldest] = this.#due.values();
    const since = (this.#round ?? oldest)?.since;
    return since === undefined ? 0 : this.#clock.monotonic() - since;
  }

  /**
   * Notifies the members whose queues may change because this client has joined or left.
   *
   * @param clientId null if the list may differ in any way from the one that the members know
   */
  announce(group: ConsumerGroupView, clientId: string | null): void {
    const due = group.sharing === 0 ? null : this.#dueIn(group);
    if (due === null) return;
    if (clientId === null || due.changed?.size === CHANGES_MAX) due.changed = null;
    else due.changed?.add(clientId);
  }

  /** Notifies one member. */
  notify(group: ConsumerGroupView, clientId: string): void {
    if ((group.clients.get(clientId)?.allocation ?? 'none') !== 'none')
      this.#dueIn(group)?.named.add(clientId);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#due.clear();
    this.#round = null;
  }

  #dueIn(group: ConsumerGroupView): Due | null {
    if (this.#stopped || !this.#affected.mayNotify(group)) return null;
    const due = this.#due.get(group) ?? {
      since: this.#clock.monotonic(),
      changed: new Set(),
      named: new Set(),
    };
    this.#due.set(group, due);
    if (!this.#scheduled) this.#clock.immediate(() => this.#tell());
    this.#scheduled = true;
    return due;
  }

  #tell(): void {
    for (let told = 0, examined = 0; told < NOTICES_PER_TURN; told += 1) {
      if (this.#round === null) {
        if (examined >= EXAMINED_PER_TURN) break;
        const [next] = this.#due;
        if (next === undefined) {
          this.#scheduled = false;
          return;
        }
        this.#round = this.#begin(...next);
        examined += this.#round.group.clients.size;
      }
      const { group, frame, ids } = this.#round;
      const id = ids.next();
      if (id.done === true) this.#round = null;
      else group.clients.get(id.value)?.connection.write(frame);
    }
    this.#timer = this.#clock.setTimer(PAUSE_MS, () => {
      this.#timer = null;
      this.#tell();
    });
  }

  #begin(group: ConsumerGroupView, { since, changed, named }: Due): Round {
    this.#due.delete(group);
    if (changed?.size !== 0)
      for (const { clientId } of this.#affected.of(group, changed)) named.add(clientId);
    const header = encodeConsumerGroupHeader({ consumerGroup: group.groupName });
    const request = createRequest(RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, header);
    return { group, since, frame: encodeCommand(asOneway(request)), ids: named.values() };
  }
}
