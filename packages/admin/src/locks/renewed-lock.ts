import type { Cluster } from '@ledgermq/client/internal';
import { sleep } from '@ledgermq/platform';
import { TASK_LOCK_MS, type TaskLockAnswer } from '@ledgermq/protocol';
import { RepeatingTimer } from '@ledgermq/protocol/net';
import { BusyError, IncompleteError } from '../errors.ts';
import type { HeldLock } from '../task/execute.ts';
import type { Progress } from '../task/task.ts';

/** Asks one broker group or node. Null means that it takes no part, as a broker of RocketMQ does. */
export type LockServer = (
  holder: string,
  action: 'take' | 'renew' | 'release',
) => Promise<TaskLockAnswer | null>;

const RENEW_MS = TASK_LOCK_MS / 5;
/** The holder gives up before the servers do, which leaves time for a request that is on its way. */
const VALID_MS = TASK_LOCK_MS - RENEW_MS;
/** An election starts the time of a lock again, also just before that of a killed task would have ended. */
const WAIT_MS_MAX = 2 * TASK_LOCK_MS + RENEW_MS;
const RETRY_MS = 250;

/** A lock that all its servers must grant. So no other task can get it for as long as any one of them keeps it. */
export class RenewedLock implements HeldLock {
  readonly #ports: Cluster['ports'];
  readonly #holder: string;
  readonly #isShared: boolean;
  /** When each server was found without the lock, as after a restart. It counts again once another has kept the lock past that time. */
  readonly #gaps: Map<LockServer, number> = new Map();
  #granted: LockServer[] = [];
  #timer: RepeatingTimer | null = null;
  #validUntil = 0;
  #released = false;

  /** @param sharedAs names a lock that several commands hold together. None of them releases it, so it ends by expiry. */
  constructor(ports: Cluster['ports'], task: string, sharedAs?: string) {
    const { process } = ports;
    const id = Buffer.alloc(4);
    process.fillUnique(id);
    this.#ports = ports;
    this.#isShared = sharedAs !== undefined;
    this.#holder = `${sharedAs ?? `\`${task}\` (${id.toString('hex')}, process ${process.pid})`} on ${process.hostName()}`;
  }

  /** @param serversOf called for each attempt, because the task that holds the lock may add or remove servers */
  async take(serversOf: () => Promise<readonly LockServer[]>, onWait: Progress): Promise<this> {
    const { clock, random } = this.#ports;
    for (const deadline = clock.monotonic() + WAIT_MS_MAX; ;) {
      const other = await this.#attempt(await serversOf());
      if (other === null) break;
      if (clock.monotonic() >= deadline)
        throw new BusyError(`${other} is running; wait until it has ended, or stop it`);
      onWait(`waiting for ${other}`);
      // Two tasks that each got a part must not collide again.
      await sleep(clock, RETRY_MS + random.nextInt(RETRY_MS));
    }
    this.#timer = new RepeatingTimer(clock, RENEW_MS, () => {
      for (const server of this.#granted) void this.#renew(server);
    });
    return this;
  }

  check(): void {
    if (this.#released || this.#ports.clock.monotonic() < this.#validUntil) return;
    throw new IncompleteError(
      'the task has stopped, because it could not renew its lock; run it again to continue',
    );
  }

  async release(): Promise<void> {
    this.#released = true;
    this.#timer?.stop();
    if (!this.#isShared) await this.#giveBack();
  }

  /** Returns the task that is in the way; null if the lock is taken. */
  async #attempt(servers: readonly LockServer[]): Promise<string | null> {
    const askedAt = this.#ports.clock.monotonic();
    const results = await Promise.allSettled(servers.map((server) => server(this.#holder, 'take')));
    const answers = results.map((result) => (result.status === 'fulfilled' ? result.value : null));
    this.#granted = servers.filter((_, i) => answers[i] && answers[i].state !== 'busy');
    this.#validUntil = this.#granted.length === 0 ? Infinity : askedAt + VALID_MS;
    const failure = results.find((result) => result.status === 'rejected');
    const other = answers.find((answer) => answer?.state === 'busy')?.holder ?? null;
    if (failure !== undefined || other !== null) await this.#giveBack();
    if (failure !== undefined && other === null) throw failure.reason;
    return other;
  }

  async #renew(server: LockServer): Promise<void> {
    const askedAt = this.#ports.clock.monotonic();
    if (askedAt >= this.#validUntil) return;
    const answer = await server(this.#holder, 'renew').catch(() => null);
    if (answer === null) return;
    if (answer.state !== 'kept') {
      this.#gaps.set(server, this.#ports.clock.monotonic());
      if (this.#gaps.size === this.#granted.length) this.#validUntil = -Infinity;
    } else if (!this.#gaps.has(server)) {
      this.#validUntil = Math.max(this.#validUntil, askedAt + VALID_MS);
      for (const [other, at] of this.#gaps) if (at < askedAt) this.#gaps.delete(other);
    }
  }

  async #giveBack(): Promise<void> {
    await Promise.allSettled(this.#granted.splice(0).map((server) => server(this.#holder, 'release')));
  }
}
