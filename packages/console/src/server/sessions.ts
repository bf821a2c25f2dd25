import type { Credentials } from '@ledgermq/protocol';
import { randomBytes } from 'node:crypto';

interface Session {
  readonly credentials: Credentials;
  readonly endsAt: number;
}

export const SESSION_MS = 12 * 3_600_000;
const SESSIONS_MAX = 4_096;
/** One user cannot push out the others. */
const OF_USER_MAX = 16;

/** The keys of those who have signed in. They are only in memory: a restart signs everyone out. */
export class Sessions {
  readonly #now: () => number;
  /** The oldest first. */
  readonly #sessions: Map<string, Session> = new Map();

  /** @param now monotonic, ms */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns the token. */
  open(credentials: Credentials): string {
    for (const token of this.#sessions.keys()) this.find(token);
    const own = [...this.#sessions].filter(([, one]) => one.credentials.accessKey === credentials.accessKey);
    if (own.length >= OF_USER_MAX) this.close(own[0]?.[0]);
    if (this.#sessions.size >= SESSIONS_MAX) this.close(this.#sessions.keys().next().value);
    const token = randomBytes(32).toString('base64url');
    this.#sessions.set(token, { credentials, endsAt: this.#now() + SESSION_MS });
    return token;
  }

  find(token: string = ''): Credentials | null {
    const session = this.#sessions.get(token);
    if (session !== undefined && this.#now() < session.endsAt) return session.credentials;
    this.close(token);
    return null;
  }

  close(token: string = ''): void {
    this.#sessions.delete(token);
  }
}
