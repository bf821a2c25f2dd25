import { crc32 } from 'node:zlib';
import { BACKUP_HOLD_MS } from '@ledgermq/broker';
import type { AdminPorts } from '../admin-ports/admin-ports.ts';
import type { HeldLock, Lock } from '../task/execute.ts';

const RENEW_MS = BACKUP_HOLD_MS / 4;

interface Replica {
  readonly address: string;
  readonly brokerName: string;
}

/**
 * Asks all replicas to keep their logs until their group is copied. A node may refuse or forget that, so the copy does not rely on it:
 * it checks what it reads.
 */
export class LogHolds implements Lock {
  readonly #ports: AdminPorts;
  readonly #holder: string;
  #held: readonly Replica[] = [];

  constructor(ports: AdminPorts, directory: string) {
    this.#ports = ports;
    this.#holder = `${crc32(directory)}-${ports.clock.now()}`;
  }

  async take(): Promise<HeldLock> {
    const { clock } = this.#ports;
    const nodes = await this.#ports.statuses();
    this.#held = nodes.flatMap(({ address, groups }) =>
      groups.map(({ brokerName }) => ({ address, brokerName })),
    );
    await this.#ask(this.#held, false);
    const renew = (): void => {
      timer = clock.setTimer(RENEW_MS, renew);
      void this.#ask(this.#held, false);
    };
    let timer = clock.setTimer(RENEW_MS, renew);
    return {
      check: () => undefined,
      release: () => {
        clock.clearTimer(timer);
        return this.releaseExcept([]);
      },
    };
  }

  /** Never rejects. */
  releaseExcept(brokerNames: readonly string[]): Promise<void> {
    const held = this.#held;
    this.#held = held.filter(({ brokerName }) => brokerNames.includes(brokerName));
    return this.#ask(
      held.filter(({ brokerName }) => !brokerNames.includes(brokerName)),
      true,
    );
  }

  async #ask(replicas: readonly Replica[], release: boolean): Promise<void> {
    const body = { holder: this.#holder, release };
    await Promise.allSettled(
      replicas.map(({ address, brokerName }) =>
        this.#ports.request(address, 'PUT', `/groups/${encodeURIComponent(brokerName)}/backup/hold`, body),
      ),
    );
  }
}
