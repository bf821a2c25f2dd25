import { probesWith } from '@ledgermq/admin';
import { AccessDeniedException, asError } from '@ledgermq/client/internal';
import type { Credentials } from '@ledgermq/protocol';
import { parseCookie, stringifySetCookie } from 'cookie';
import type { Session } from '../api/schemas/session.ts';
import type { Caller } from '../callers/caller.ts';
import { Callers } from '../callers/callers.ts';
import { Problem } from '../errors.ts';
import { Attempts } from './attempts.ts';
import {
  allowsAnonymous,
  clientAddressOf,
  requireAnonymousAllowed,
  requireConfidential,
  usesHttps,
  type Arrival,
} from './guards.ts';
import type { ConsoleOptions } from './options.ts';
import { SESSION_MS, Sessions } from './sessions.ts';

const NAME_CHARS_MAX = 255;
const PROGRAM = 'ledgermq';
const now = (): number => performance.now();

/** Finds out who sends a request: by the cookie of a session, by HTTP Basic, or nobody if the cluster has no access control. */
export class Entrance {
  readonly #options: ConsoleOptions;
  readonly #callers: Callers;
  readonly #sessions: Sessions = new Sessions(now);
  readonly #attempts: Attempts = new Attempts(now);
  /** Browsers do not keep the cookies of different ports apart. */
  readonly cookieName: string;

  constructor(options: ConsoleOptions) {
    this.#options = options;
    this.#callers = new Callers({ ...options, probes: probesWith(options.ports.tls) });
    this.cookieName = `ledgermq_${options.listen.port}`;
  }

  /** The keys with which the request is to be executed. @throws Problem */
  async identify(arrival: Arrival): Promise<Credentials | null> {
    if (!(await this.#hasAccessControl(arrival))) return null;
    const credentials = await this.#presented(arrival);
    if (credentials !== null) return credentials;
    throw new Problem('sign-in-required', 'sign in, or send the keys of a user with HTTP Basic (curl -u)');
  }

  use<Result>(credentials: Credentials | null, work: (caller: Caller) => Promise<Result>): Promise<Result> {
    return this.#callers.use(credentials, work);
  }

  async describe(arrival: Arrival): Promise<Session> {
    if (!(await this.#hasAccessControl(arrival))) return this.#sessionOf(null);
    const credentials = await this.#presented(arrival);
    if (credentials === null) return this.#signedOut(true);
    return this.#sessionOf(credentials).catch((error: unknown) => {
      if (!(error instanceof AccessDeniedException)) throw error;
      this.#sessions.close(this.#tokenOf(arrival));
      return this.#signedOut(true);
    });
  }

  async signIn(arrival: Arrival, credentials: Credentials): Promise<{ session: Session; cookie: string }> {
    if (!(await this.#hasAccessControl(arrival)))
      throw new Problem('refused', 'the cluster has no access control, so there is nobody to sign in as');
    await this.#check(arrival, credentials);
    const session = await this.#sessionOf(credentials);
    this.#sessions.close(this.#tokenOf(arrival));
    return { session, cookie: this.#cookie(this.#sessions.open(credentials), SESSION_MS) };
  }

  async signOut(arrival: Arrival): Promise<{ session: Session; cookie: string }> {
    this.#sessions.close(this.#tokenOf(arrival));
    const isProtected = await this.#callers.hasAccessControl().catch(() => true);
    return { session: this.#signedOut(isProtected), cookie: this.#cookie('', 0) };
  }

  close(): Promise<void> {
    return this.#callers.close();
  }

  /** Where anonymous requests are allowed, they are tried even if no server responds, because the cluster checks them anyway. */
  async #hasAccessControl(arrival: Arrival): Promise<boolean> {
    const hasKeys = this.#sessions.find(this.#tokenOf(arrival)) !== null || basicKeys(arrival) !== null;
    const isProtected = await this.#callers.hasAccessControl().catch((error: unknown) => {
      if (hasKeys || allowsAnonymous(arrival, this.#options)) return hasKeys;
      throw new Problem('unavailable', `the console cannot reach the cluster: ${asError(error).message}`);
    });
    if (!isProtected) requireAnonymousAllowed(arrival, this.#options);
    return isProtected;
  }

  async #presented(arrival: Arrival): Promise<Credentials | null> {
    const credentials = basicKeys(arrival);
    if (credentials === null) return this.#sessions.find(this.#tokenOf(arrival));
    await this.#check(arrival, credentials);
    return credentials;
  }

  async #check(arrival: Arrival, credentials: Credentials): Promise<void> {
    requireConfidential(arrival, this.#options);
    // Also for keys that are in use, which would otherwise tell an address that is locked out which guess is right.
    const takeBack = this.#attempts.begin(
      `${clientAddressOf(arrival, this.#options)} ${credentials.accessKey.slice(0, NAME_CHARS_MAX)}`,
    );
    if (this.#callers.knows(credentials)) return takeBack();
    await this.#callers
      .use(credentials, async () => takeBack())
      .catch((error: unknown) => {
        if (!(error instanceof AccessDeniedException)) takeBack();
        throw error;
      });
  }

  #sessionOf(credentials: Credentials | null): Promise<Session> {
    return this.#callers.use(credentials, async (caller) => {
      const info = await caller.cluster.info().catch(() => null);
      return {
        ...this.#signedOut(credentials !== null),
        user: caller.user,
        commandPrefix: this.#options.commandPrefix ?? PROGRAM,
        mayReadCluster: await this.#callers.mayReadCluster(caller),
        clusterName: [...(info?.clusterAddrTable.keys() ?? [])].sort().join(', ') || null,
      };
    });
  }

  #signedOut(signInRequired: boolean): Session {
    const { readOnly = false, local } = this.#options;
    const about = { signInRequired, readOnly, local: local !== undefined, commandPrefix: PROGRAM };
    return { user: null, ...about, mayReadCluster: false, clusterName: null, missing: [], command: null };
  }

  #tokenOf({ headers }: Arrival): string | undefined {
    return parseCookie(headers.cookie ?? '')[this.cookieName];
  }

  #cookie(token: string, ms: number): string {
    const secure = usesHttps(this.#options);
    return stringifySetCookie({
      name: this.cookieName,
      value: token,
      path: '/',
      httpOnly: true,
      sameSite: 'strict',
      secure,
      maxAge: ms / 1_000,
    });
  }
}

function basicKeys({ headers }: Arrival): Credentials | null {
  const encoded = /^Basic +(\S+) *$/i.exec(headers.authorization ?? '')?.[1] ?? '';
  const [, accessKey, secretKey] = /^([^:]+):(.+)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? [];
  return accessKey === undefined || secretKey === undefined ? null : { accessKey, secretKey };
}
