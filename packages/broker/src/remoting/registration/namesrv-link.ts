import type { Clock, Logger, TimerHandle } from '@ledgermq/platform';
import {
  ACCEPTS_PAGES,
  ALL_TOPICS_NEEDED,
  isOtherClusterRefusal,
  laterMasterTerm,
  MASTER_NODE_ID,
  ResponseCode,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { NamesrvKind, RegisteredState, Registration } from './registration-command.ts';

/** The functions of a name server connection that registration needs. */
export interface NamesrvConnection {
  request(command: RemotingCommand, timeoutMs: number): Promise<RemotingCommand>;
  close(): void;
  /** Whether the server has proved the cluster secret. Otherwise any client can register there, with any term. */
  readonly proven?: boolean;
}

/** Opens a connection to "host:port"; `onClose` is called once if it closes unexpectedly. */
export type NamesrvConnector = (address: string, onClose: () => void) => Promise<NamesrvConnection>;

export interface NamesrvLinkOptions {
  readonly requestTimeoutMs: number;
  /** Delay before reconnecting after a failure, in milliseconds. */
  readonly reconnectMs: number;
}

export interface NamesrvLinkPorts {
  readonly connect: NamesrvConnector;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Creates the registration for the current state. `known`: see `RegistrationCommand.of`. */
  registration(known: RegisteredState | null, kind: NamesrvKind): Promise<Registration>;
  /** A name server returned the `haServerAddr` of a slave's master, and the node id of the master if it is known. */
  onMaster(address: string, nodeId: string | null): void;
  /** The `proven` name server at `address` has refused this master, because one of this later term is registered. */
  onLaterMaster(term: number, address: string): void;
  /** The confirmed number or the connection state changed. */
  onProgress(): void;
}

/** How often one registration begins again because the name server asks for all topics. Then it waits for the periodic one. */
const RESTARTS_MAX = 2;

type State =
  | { readonly type: 'disconnected' }
  | { readonly type: 'connecting' }
  | { readonly type: 'connected'; readonly connection: NamesrvConnection };

/**
 * Registers with one name server over a persistent connection. When it closes, the server removes this broker.
 *
 * Each requested registration has a number. At most one request is in progress; the next one covers everything requested
 * meanwhile, in several pages if that is much.
 */
export class NamesrvLink {
  readonly address: string;
  readonly #ports: NamesrvLinkPorts;
  readonly #options: NamesrvLinkOptions;
  #state: State = { type: 'disconnected' };
  #wanted = 0;
  #confirmed = -1;
  #sending = false;
  /** What the server knows about this replica, as far as it was confirmed on this connection. */
  #registered: Registration | null = null;
  /** Null if the server needs all topics: initially, or if it does not support incremental registration. */
  #known: RegisteredState | null = null;
  #kind: NamesrvKind = 'unknown';
  /** How often the server has asked for all topics since it last confirmed a registration. */
  #restarts = 0;
  #timer: TimerHandle | null = null;
  #stopped = false;
  /** Whether this server has ever accepted a registration, also on an earlier connection. */
  #wasAccepted = false;
  /** Whether the current failure was logged: an unreachable server causes one log line, not one per attempt. */
  #reported = false;

  constructor(address: string, ports: NamesrvLinkPorts, options: NamesrvLinkOptions) {
    this.address = address;
    this.#ports = ports;
    this.#options = options;
  }

  get connected(): boolean {
    return this.#state.type === 'connected';
  }

  /** Number of the last confirmed registration; -1 on a new connection. */
  get confirmed(): number {
    return this.#confirmed;
  }

  /** Requests a registration that includes all changes up to this call. */
  want(number: number): void {
    this.#wanted = number;
    switch (this.#state.type) {
      case 'connected':
        this.#send(this.#state.connection);
        return;
      case 'connecting':
        return;
      case 'disconnected':
        if (this.#timer === null) {
          this.#connect();
        }
        return;
    }
  }

  /** Sends another request over the connection. Null if there is no response. */
  async ask(command: RemotingCommand, timeoutMs: number): Promise<RemotingCommand | null> {
    if (this.#state.type !== 'connected') return null;
    return this.#state.connection.request(command, timeoutMs).catch(() => null);
  }

  /** Unregisters if the server is reachable, then closes the connection. */
  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#timer !== null) {
      this.#ports.clock.clearTimer(this.#timer);
      this.#timer = null;
    }
    if (this.#state.type === 'connected') {
      const { connection } = this.#state;
      this.#state = { type: 'disconnected' };
      const withdrawal = this.#registered?.withdrawal ?? null;
      if (withdrawal !== null) {
        await connection.request(withdrawal, this.#options.requestTimeoutMs).catch(() => null);
      }
      connection.close();
    }
  }

  #connect(): void {
    if (this.#stopped) {
      return;
    }
    this.#state = { type: 'connecting' };
    let closed = false;
    const onClose = (): void => {
      closed = true;
      this.#lost('the connection closed');
    };
    this.#ports.connect(this.address, onClose).then(
      (connection) => {
        if (this.#stopped || closed) {
          connection.close();
          return;
        }
        this.#state = { type: 'connected', connection };
        this.#reported = false;
        this.#registered = null;
        this.#known = null;
        this.#kind = 'unknown';
        this.#restarts = 0;
        this.#confirmed = -1;
        this.#send(connection);
      },
      (error: unknown) => {
        this.#lost(error instanceof Error ? error.message : String(error));
      },
    );
  }

  #send(connection: NamesrvConnection): void {
    if (this.#sending || this.#confirmed >= this.#wanted) {
      return;
    }
    const number = this.#wanted;
    this.#sending = true;
    const answered = this.#ports.registration(this.#known, this.#kind).then(async (registration) => {
      const response = await connection.request(registration.command, this.#options.requestTimeoutMs);
      if (response.code === ResponseCode.SUCCESS) {
        this.#replace(registration, connection);
        const master = response.extFields['haServerAddr'] ?? '';
        if (master !== '') this.#ports.onMaster(master, response.extFields[MASTER_NODE_ID] ?? null);
      }
      if (this.#isCurrent(connection)) {
        this.#known = kindOf(response) === 'pages' ? registration.result : null;
        if (response.code === ResponseCode.SUCCESS) this.#kind = kindOf(response);
      }
      return { response, complete: registration.complete };
    });
    answered.then(
      ({ response, complete }) => {
        this.#sending = false;
        if (!this.#isCurrent(connection)) {
          return;
        }
        if (response.code === ResponseCode.SUCCESS) {
          this.#wasAccepted = true;
          if (complete) {
            this.#confirmed = number;
            this.#restarts = 0;
            this.#ports.onProgress();
          }
          this.#send(connection);
        } else if (response.extFields[ALL_TOPICS_NEEDED] !== undefined && this.#restarts < RESTARTS_MAX) {
          this.#restarts += 1;
          this.#send(connection);
        } else if (!this.#wasAccepted && isOtherClusterRefusal(response.remark)) {
          this.#standAside(response.remark);
        } else {
          // The next periodic registration repeats the request; a new connection would not help.
          this.#ports.logger.warn('name server rejected the registration', {
            namesrv: this.address,
            code: response.code,
            remark: response.remark,
          });
          const term = laterMasterTerm(response.remark);
          if (term !== null && connection.proven === true) this.#ports.onLaterMaster(term, this.address);
        }
      },
      (error: unknown) => {
        this.#sending = false;
        if (this.#isCurrent(connection)) {
          connection.close();
          this.#lost(error instanceof Error ? error.message : String(error));
        }
      },
    );
  }

  /**
   * For good: a later attempt would take the clients of the other cluster as soon as that or the name server restarts. A replica
   * that was here first keeps trying instead.
   */
  #standAside(reason: string | null): void {
    this.#ports.logger.error(
      'another cluster has this broker name; no longer registering at this name server',
      {
        namesrv: this.address,
        reason,
        cure: 'stop one of the clusters or give it other name servers, then restart this node',
      },
    );
    // The address may be registered by the other cluster now. Closing removes only what this connection has registered.
    this.#registered = null;
    void this.stop();
    this.#ports.onProgress();
  }

  /** If the replica registers a different address after a role change, unregisters its previous address. */
  #replace(registration: Registration, connection: NamesrvConnection): void {
    if (!this.#isCurrent(connection)) return;
    const previous = this.#registered;
    this.#registered = registration;
    if (previous === null || previous.withdrawal === null) return;
    if (previous.brokerAddr === registration.brokerAddr) return;
    // If this request fails, the connection fails too, and the server removes the address.
    connection.request(previous.withdrawal, this.#options.requestTimeoutMs).catch(() => null);
  }

  #isCurrent(connection: NamesrvConnection): boolean {
    return this.#state.type === 'connected' && this.#state.connection === connection;
  }

  #lost(reason: string): void {
    if (this.#stopped || this.#state.type === 'disconnected') {
      return;
    }
    this.#state = { type: 'disconnected' };
    this.#confirmed = -1;
    this.#sending = false;
    if (!this.#reported) {
      this.#reported = true;
      this.#ports.logger.warn('cannot reach a name server', { namesrv: this.address, reason });
    }
    this.#timer = this.#ports.clock.setTimer(this.#options.reconnectMs, () => {
      this.#timer = null;
      this.#connect();
    });
    this.#ports.onProgress();
  }
}

function kindOf({ extFields }: RemotingCommand): NamesrvKind {
  return extFields[ACCEPTS_PAGES] === undefined ? 'lists' : 'pages';
}
