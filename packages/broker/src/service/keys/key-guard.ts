import { isDeepStrictEqual } from 'node:util';
import {
  reserveTimeMs,
  type KeyAnswer,
  type KeyGuardStatus,
  type KeyLayout,
  type KeyQuestion,
  type KeyWait,
} from '@ledgermq/protocol';
import { isSwitching, type KeyEpochs } from '../../machine/tables/key-epochs.ts';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { Proposal } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import { resultOf } from '../common/operation.ts';
import { DONE, refused, type Done, type NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { copyDeduplicationKeys, deduplicationPage } from './deduplication-copy.ts';
import { consumersOf, keyAnswer, writableQueues } from './key-answer.ts';
import { askAll, type Answers, type OtherGroups } from './other-groups.ts';
import type { QueueKeys } from './queue-keys.ts';

/** A guard lasts this long after it was asked for, after the last epoch opened, and after an election. Clients renew routes every 30 s. */
export const GUARD_MS = 600_000;
/** Interval for comparing the writable queues of guarded topics with their shares. */
const LOOK_MS = 250;
/** Intervals for asking the partners: during a switch, under a guard, and afterwards. One that enters an epoch reports it by asking. */
const SWITCHING_MS = 20;
const GUARDED_MS = 30_000;
const UNGUARDED_MS = 600_000;
const TOPICS_AT_ONCE = 256;

/** What the master keeps for a topic. Times are monotonic. */
interface Watch {
  /** When the guard was asked for, or an epoch was entered or opened. */
  changedAt: number;
  dueAt: number;
  silent: readonly string[];
}

/**
 * Moves the keys of guarded topics together with the masters of the other broker groups, none of which leads. A group enters a new epoch
 * when its writable queues change or a partner has entered one, and opens it when all partners have. Each group has one share in an
 * epoch, so all arrive at the same layout. See decision 73.
 */
export class KeyGuard implements Duty {
  readonly name = 'key-guard';
  readonly #context: ServiceContext;
  readonly #others: OtherGroups;
  readonly #keys: QueueKeys;
  readonly #watches = new Map<string, Watch>();
  /** Topics with a step under way. */
  readonly #busy = new Set<string>();
  /** Topics with a proposed `enterKeyEpoch`. A send that followed it in the log could end up in the wrong epoch. */
  readonly #entering = new Set<string>();
  #run: DutyRun | null = null;

  constructor(context: ServiceContext, others: OtherGroups, keys: QueueKeys) {
    this.#keys = keys;
    this.#context = context;
    this.#others = others;
  }

  /** Begins or extends the guard. The partners must respond, because sends would otherwise wait for them after the next change. */
  async guard(topic: string, brokerNames: readonly string[]): Promise<Done | NotDone> {
    const { replica } = this.#context;
    if (replica.topics.get(topic) === undefined) return DONE;
    const named = new Set(brokerNames.filter((name) => name !== replica.brokerName));
    const known = this.#others.names();
    if ([...named].some((name) => !known.includes(name)))
      return refused('failed', `${replica.brokerName} does not know all of these broker groups`);
    const partners = [...new Set([...named, ...(replica.tables.keyEpochs.get(topic)?.partners ?? [])])];
    const { answers, silent } = await askAll(this.#others, partners, { topic, epoch: 0, group: null });
    if (silent.length > 0)
      return refused('failed', `${replica.brokerName} gets no response from ${silent.join(', ')}`);
    const all = [...answers.values()];
    if (all.some(({ switching }) => switching))
      return refused('failed', `the keys of ${topic} are still moving after an earlier change`);
    const epoch = Math.max(0, ...all.map((answer) => answer.epoch));
    const share = writableQueues(this.#context, topic);
    const layout = this.#layoutOf(share, answers);
    return resultOf(await this.#change({ type: 'guardKeys', topic, partners, epoch, share, layout }));
  }

  status(topic: string): Omit<KeyGuardStatus, 'unread' | 'lagging' | 'isLimited'> {
    const { tables, brokerName, clusterVersion } = this.#context.replica;
    const row = tables.keyEpochs.get(topic);
    return {
      partners: [brokerName, ...this.#others.names()],
      switching: row !== undefined && this.stopsSends(row),
      clusterVersion,
    };
  }

  answer(question: KeyQuestion): KeyAnswer {
    const answer = keyAnswer(this.#context, this.#keys, question);
    if (answer.guarded && question.epoch > answer.epoch) this.#lookSoon(question.topic);
    const { replica } = this.#context;
    const { topic, deduplicationFrom: from } = question;
    const hasTopic = replica.topics.get(topic) !== undefined;
    return {
      ...answer,
      // A question for filters comes for each consumer group of the topic, and needs none of this. Release 0.5.0 sets `isMoving` in it.
      ...(question.isMoving &&
        question.filtersOf === undefined && {
          consumers: hasTopic ? consumersOf(replica, topic) : null,
          takesSchedules: true,
          retentionMs: reserveTimeMs(replica.topics.get(topic)?.attributes ?? {}),
        }),
      ...(from !== undefined && { deduplication: deduplicationPage(replica, topic, from) }),
    };
  }

  /** Whether sends with a key have to wait for a new layout. */
  stopsSends(row: KeyEpochs): boolean {
    if (isSwitching(row) || this.#entering.has(row.topic)) return true;
    if (!this.#hasOtherShare(row)) return false;
    this.#run?.wakeIn(0);
    return true;
  }

  /** The time since the last change of a topic's guard or epoch, as far as this master knows. */
  #quietMs(topic: string): number {
    const watch = this.#watches.get(topic);
    return watch === undefined ? 0 : this.#context.clock.monotonic() - watch.changedAt;
  }

  *waits(): Generator<KeyWait> {
    for (const [topic, { silent }] of this.#watches) {
      const row = this.#context.replica.tables.keyEpochs.get(topic);
      if (row !== undefined && isSwitching(row))
        yield {
          topic,
          group: null,
          waitedMs: Math.round(this.#quietMs(topic)),
          behind: [],
          silent,
          keys: null,
        };
    }
  }

  *work(run: DutyRun): Steps {
    const { replica, clock } = this.#context;
    const { keyEpochs } = replica.tables;
    this.#run = run;
    for (;;) {
      const now = clock.monotonic();
      const due: [string, Watch][] = [];
      let pauseMs = Infinity;
      for (const row of keyEpochs.all()) {
        const watch = this.#watchOf(row.topic);
        if (this.#hasOtherShare(row)) watch.dueAt = Math.min(watch.dueAt, now);
        if (watch.dueAt > now) pauseMs = Math.min(pauseMs, watch.dueAt - now);
        else if (!this.#busy.has(row.topic)) due.push([row.topic, watch]);
        if (row.guarded) pauseMs = Math.min(pauseMs, LOOK_MS);
      }
      for (const topic of this.#watches.keys())
        if (keyEpochs.get(topic) === undefined) this.#watches.delete(topic);
      due.sort(([, a], [, b]) => a.dueAt - b.dueAt);
      for (const [topic, watch] of due.slice(0, TOPICS_AT_ONCE - this.#busy.size))
        void this.#attend(topic, watch);
      yield Math.ceil(pauseMs);
    }
  }

  end(): void {
    this.#run = null;
    this.#watches.clear();
  }

  /** Never rejects. */
  async #attend(topic: string, watch: Watch): Promise<void> {
    const { replica, clock } = this.#context;
    this.#busy.add(topic);
    watch.dueAt = Infinity;
    const pauseMs = await this.#step(replica.tables.keyEpochs.get(topic) as KeyEpochs, watch).catch(
      (error: unknown) => {
        replica.faults.report(this.name, 'cannot move the keys of a topic, retrying later', error);
        return LOOK_MS;
      },
    );
    watch.dueAt = Math.min(watch.dueAt, clock.monotonic() + pauseMs);
    this.#busy.delete(topic);
    this.#run?.wakeIn(SWITCHING_MS);
  }

  /** Returns the time until the next one. Its command names the revision, so it has no effect if the row has changed meanwhile. */
  async #step(row: KeyEpochs, watch: Watch): Promise<number> {
    const { topic, revision, epoch } = row;
    if (this.#hasOtherShare(row)) return this.#enter(row, epoch + 1);
    const { answers, silent } = await askAll(this.#others, row.partners, { topic, epoch, group: null });
    if (this.#watches.get(topic) !== watch) return 0;
    watch.silent = silent;
    const all = [...answers.values()];
    if (!row.guarded) {
      const own = keyAnswer(this.#context, this.#keys, { topic, group: null });
      if (silent.length === 0 && [own, ...all].every((one) => !one.keepsEarlier && !one.guarded))
        await this.#change({ type: 'endKeyGuard', topic, revision, forget: true });
      return UNGUARDED_MS;
    }
    const latest = Math.max(epoch, ...all.map((answer) => answer.epoch));
    if (latest > epoch) return this.#enter(row, latest);
    const agree = silent.length === 0 && all.every((answer) => !answer.guarded || answer.epoch === epoch);
    const layout = this.#layoutOf(row.share, answers);
    if (isSwitching(row)) {
      if (agree && (await copyDeduplicationKeys(this.#context.replica, this.#others, row)))
        await this.#change({ type: 'openKeyEpoch', topic, revision, layout });
      return silent.length > 0 ? LOOK_MS : SWITCHING_MS;
    }
    // A partner was removed, or has changed its queues without a guard.
    if (agree && !isDeepStrictEqual(layout, row.layout)) return this.#enter(row, epoch + 1);
    if (this.#quietMs(topic) >= GUARD_MS)
      await this.#change({ type: 'endKeyGuard', topic, revision, forget: false });
    return GUARDED_MS;
  }

  async #enter({ topic, revision }: KeyEpochs, epoch: number): Promise<number> {
    const share = writableQueues(this.#context, topic);
    this.#entering.add(topic);
    try {
      await this.#change({ type: 'enterKeyEpoch', topic, revision, epoch, share });
      return 0;
    } finally {
      this.#entering.delete(topic);
    }
  }

  #change(command: Proposal & { readonly topic: string }): Promise<CommandOutcome> {
    const { replica, clock } = this.#context;
    return new Promise((resolve) => {
      replica.proposer.propose(command, (outcome) => {
        if (outcome.type === 'applied' && this.#run !== null) {
          this.#watchOf(command.topic).changedAt = clock.monotonic();
          this.#lookSoon(command.topic);
        }
        resolve(outcome);
      });
    });
  }

  #hasOtherShare({ topic, guarded, share }: KeyEpochs): boolean {
    return guarded && writableQueues(this.#context, topic) !== share;
  }

  #layoutOf(share: number, answers: Answers['answers']): KeyLayout {
    return [...answers, [this.#context.replica.brokerName, { share }] as const]
      .map(([brokerName, answer]) => ({ brokerName, writeQueues: answer.share }))
      .filter(({ writeQueues }) => writeQueues > 0)
      .sort((a, b) => (a.brokerName < b.brokerName ? -1 : 1));
  }

  #lookSoon(topic: string): void {
    const watch = this.#watches.get(topic);
    if (watch !== undefined) watch.dueAt = Math.min(watch.dueAt, this.#context.clock.monotonic());
    this.#run?.wakeIn(1);
  }

  #watchOf(topic: string): Watch {
    let watch = this.#watches.get(topic);
    if (watch === undefined) {
      const now = this.#context.clock.monotonic();
      this.#watches.set(topic, (watch = { changedAt: now, dueAt: now, silent: [] }));
    }
    return watch;
  }
}
