import type { Cluster } from '@ledgermq/client/internal';
import type { Credentials } from '@ledgermq/protocol';
import { createHash } from 'node:crypto';
import { Problem } from '../errors.ts';
import { AccessProbe, type Verdict } from './access-probe.ts';
import { Caller, type ClusterAddress } from './caller.ts';
import { Kept } from './kept.ts';

interface Entry {
  readonly caller: Caller;
  /** Rejects unless the cluster accepts the keys. */
  readonly identity: Kept<void>;
  accepted: boolean;
  uses: number;
  idleTimer: NodeJS.Timeout | null;
}

const CALLERS_MAX = 64;
/** A quarter of all requests in progress. */
const USES_MAX = 64;
const IDLE_MS = 60_000;
const IDENTITY_MS = 1_000;
/** A cluster with access control records each question as a refusal, so it is asked seldom. */
const PROTECTED_MS = 600_000;
const OPEN_MS = 5_000;

/** The connections of the users. Those of one who has been idle for a minute are closed, and then nothing runs. */
export class Callers {
  readonly #address: ClusterAddress;
  readonly #probe: AccessProbe = new AccessProbe();
  readonly #entries: Map<string, Entry> = new Map();
  /** What the cluster does with a request without keys. */
  readonly #anonymous: Kept<Verdict>;

  constructor(address: ClusterAddress) {
    this.#address = address;
    this.#anonymous = new Kept(
      () => this.use(null, ({ cluster }) => this.#probe.ask(cluster, 'user')),
      // A name server stands in only until a broker responds.
      ({ denial, by }) => (denial !== null && by !== 'name-server' ? PROTECTED_MS : OPEN_MS),
    );
  }

  /** Whether the cluster refuses requests without keys. Rejects if none of its servers responds. */
  async hasAccessControl(): Promise<boolean> {
    return (await this.#anonymous.get(OPEN_MS)).denial !== null;
  }

  /** Whether these keys are being checked, or were accepted in the last minute. */
  knows(credentials: Credentials): boolean {
    return this.#entries.has(keyOf(credentials));
  }

  /** @throws AccessDeniedException if the cluster does not accept the keys. */
  async use<Result>(
    credentials: Credentials | null,
    work: (caller: Caller) => Promise<Result>,
  ): Promise<Result> {
    const key = keyOf(credentials);
    const entry = this.#entries.get(key) ?? this.#open(key, credentials);
    if (credentials !== null && entry.uses >= USES_MAX)
      throw new Problem('too-many-requests', `this user has ${USES_MAX} requests in progress`);
    entry.uses += 1;
    clearTimeout(entry.idleTimer ?? undefined);
    try {
      if (credentials !== null) await entry.identity.get();
      entry.accepted = true;
      return await work(entry.caller);
    } finally {
      entry.uses -= 1;
      if (entry.uses === 0)
        entry.idleTimer = setTimeout(() => void this.#close(key), entry.accepted ? IDLE_MS : 0).unref();
    }
  }

  async mayReadCluster({ cluster }: Caller): Promise<boolean> {
    return cluster.credentials === null || (await this.#probe.ask(cluster, 'get-cluster')).denial === null;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#entries.keys()].map((key) => this.#close(key)));
  }

  #open(key: string, credentials: Credentials | null): Entry {
    if (this.#entries.size >= CALLERS_MAX && credentials !== null) {
      const [idle] = [...this.#entries].find(([, { uses }]) => uses === 0) ?? [];
      if (idle === undefined)
        throw new Problem('too-many-requests', `${CALLERS_MAX} users have requests in progress; try again`);
      void this.#close(idle);
    }
    const caller = new Caller(this.#address, credentials, (cluster) => this.#requireClusterGet(cluster));
    const identity = new Kept(
      () => this.#requireUser(caller.cluster),
      () => IDENTITY_MS,
    );
    const entry = { caller, identity, accepted: false, uses: 0, idleTimer: null };
    this.#entries.set(key, entry);
    return entry;
  }

  async #requireUser(cluster: Cluster): Promise<void> {
    const { denial, by } = await this.#probe.ask(cluster, 'user');
    if (denial !== null) throw denial;
    if (by === 'broker') return;
    // A name server without access control accepts any keys.
    if ((await this.use(null, (nobody) => this.#probe.askNameServer(nobody.cluster))) === null)
      throw new Problem('unavailable', 'no node responds, so the keys cannot be checked');
  }

  async #requireClusterGet(cluster: Cluster): Promise<void> {
    if (cluster.credentials === null) return;
    const { denial } = await this.#probe.ask(cluster, 'get-cluster');
    if (denial !== null) throw denial;
  }

  async #close(key: string): Promise<void> {
    const entry = this.#entries.get(key);
    this.#entries.delete(key);
    clearTimeout(entry?.idleTimer ?? undefined);
    await entry?.caller.close();
  }
}

/** A hash, so that the time of a lookup tells nothing about a secret. */
function keyOf(credentials: Credentials | null): string {
  if (credentials === null) return '';
  return createHash('sha256')
    .update(JSON.stringify([credentials.accessKey, credentials.secretKey]))
    .digest('base64');
}
